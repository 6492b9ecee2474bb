// SPDX-License-Identifier: Apache-2.0
#include "common/security/security_directory.h"

#include "common/security/crypto.h"
#include "common/security/key_files.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/programs/ballastd/test_authority.h"

namespace ballast::security {
namespace {

using ::ballast::testing::MemFileSystem;
using ::ballast::testing::StatusIs;

StoredSecurity SampleSecurity() {
  StoredSecurity value;
  value.credentials = TestAuthority().Issue(Role::kNode);
  value.sealing_key = std::string(32, 'k');
  value.cluster_id = "cluster";
  value.mode = 3;
  value.revoked = {"gone"};
  value.controllers = {"a:7400", "b:7400"};
  value.node_id = 2;
  value.shard_count = 256;
  value.formats_pending = true;
  value.name = "b";
  value.address = "b:7400";
  value.zone = "rack1";
  value.evict = {1, 3};
  return value;
}

absl::Status Save(FileSystem& fs, std::vector<std::string> directories,
                  const StoredSecurity& value) {
  return (*SecurityStore::Open(fs, std::move(directories)))->Update([&](StoredSecurity& stored) {
    stored = value;
  });
}

absl::StatusOr<StoredSecurity> Load(FileSystem& fs, std::vector<std::string> directories) {
  const auto store = SecurityStore::Open(fs, std::move(directories));
  if (!store.ok()) return store.status();
  return (*store)->Get();
}

TEST(SecurityStoreTest, WritesFormatOne) {
  MemFileSystem fs;
  ASSERT_OK(Save(fs, {"/a"}, SampleSecurity()));
  EXPECT_THAT(*ReadFile(fs, "/a/state"),
              ::testing::StartsWith(
                  "ballast security state, format 1\nsequence 1\ncluster cluster\nmode 3\n"
                  "joining yes\nnode 2\nshards 256\nname b\naddress b:7400\nzone rack1\n"
                  "controller a:7400\ncontroller b:7400\nrevoked gone\nevict 1\nevict 3\ncrc32c "));
  EXPECT_THAT(*ReadFile(fs, "/a/sealing.key"),
              ::testing::MatchesRegex("ballast sealing key, format 1\n(6b){32}\ncrc32c .{8}\n"));
}

TEST(SecurityStoreTest, AWrappedSealingKeyNeedsItsKeyAndStaysWrapped) {
  constexpr char kKey[] = "main-key:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
  MemFileSystem fs;
  StoredSecurity value = SampleSecurity();
  SetWrappingKey(kKey);
  StartWrapping();
  EXPECT_OK(Save(fs, {"/a"}, value));
  SetWrappingKey(kKey);  // as in a new process
  const std::string earlier = std::exchange(value.sealing_key, std::string(32, 'n'));
  EXPECT_OK(Save(fs, {"/a", "/b"}, value));
  EXPECT_EQ(ReadFile(fs, "/b/" + SealingKeyFileName(SealingKeyId(earlier))).value_or(""),
            "ballast sealing key, format 2\n"
            "HGuhu9dZ13/uMRDq1MGCAGjUWezTAduFutjd6iAQezN/p302Cxu5iSc0f/7ufICaok1DyBw8r29OLIef\n"
            "crc32c cb00e48b\n");
  for (const std::string& other : {"main-key:" + std::string(43, 'A') + "=", std::string()}) {
    SetWrappingKey(other);
    EXPECT_TRUE(absl::IsFailedPrecondition(Load(fs, {"/b"}).status()));
  }
}

TEST(SecurityStoreTest, AfterACrashACertificateIsNeverThereWithoutTheRest) {
  const StoredSecurity value = SampleSecurity();
  for (uint64_t step = 1;; ++step) {
    MemFileSystem fs;
    fs.FailAfter(step);
    const bool saved = Save(fs, {"/a", "/b"}, value).ok();
    const bool finished = !fs.failed();
    Rng rng(step);
    fs.Crash(&rng);
    ASSERT_OK_AND_ASSIGN(const StoredSecurity found, Load(fs, {"/a", "/b"}));
    EXPECT_TRUE(found == value || (!saved && !found.has_certificate())) << step;
    if (finished) break;
  }
}

TEST(SecurityStoreTest, WhatAKilledProcessLeftIsDurableAfterTheNextUpdate) {
  StoredSecurity before;
  before.cluster_id = "cluster";
  StoredSecurity with_sealing_key = before;
  with_sealing_key.sealing_key.assign(kSealingKeyBytes, 'k');
  for (const StoredSecurity& after : {with_sealing_key, SampleSecurity()}) {
    bool saved = false;
    for (uint64_t step = 1; !saved; ++step) {
      MemFileSystem fs;
      ASSERT_OK(Save(fs, {"/a"}, before));
      fs.FailAfter(step);
      saved = Save(fs, {"/a"}, after).ok();
      fs.EndProcess();
      ASSERT_OK_AND_ASSIGN(const StoredSecurity used, Load(fs, {"/a"}));
      ASSERT_OK(Save(fs, {"/a"}, used));
      fs.Crash(nullptr);
      ASSERT_OK_AND_ASSIGN(const StoredSecurity found, Load(fs, {"/a"}));
      EXPECT_TRUE(found == used) << step;
    }
  }
}

TEST(SecurityStoreTest, ADamagedCopyIsIgnoredAndRewritten) {
  const StoredSecurity value = SampleSecurity();
  for (const std::string file : {"state", "sealing.key", "key.pem", "cert.pem", "ca.pem"}) {
    MemFileSystem fs;
    ASSERT_OK(Save(fs, {"/a", "/b"}, value));
    ASSERT_OK(WriteFileAtomically(fs, "/a/" + file, "garbage"));
    EXPECT_THAT(Load(fs, {"/a"}), StatusIs(absl::StatusCode::kDataLoss)) << file;
    EXPECT_EQ(*Load(fs, {"/a", "/b"}), value) << file;
    ASSERT_OK(Save(fs, {"/a", "/b"}, value));
    EXPECT_EQ(*Load(fs, {"/a"}), value) << file;
  }
}

TEST(SecurityStoreTest, ADiskThatWasAwayDoesNotUndoARevocation) {
  MemFileSystem fs;
  StoredSecurity value = SampleSecurity();
  ASSERT_OK(Save(fs, {"/a", "/b"}, value));
  value.revoked.insert("later");
  ASSERT_OK(Save(fs, {"/b"}, value));
  EXPECT_EQ(*Load(fs, {"/a", "/b"}), value);
}

TEST(SecurityStoreTest, DifferentSealingKeysAreNeverOverwritten) {
  MemFileSystem fs;
  StoredSecurity value;
  value.sealing_key = std::string(32, 'a');
  ASSERT_OK(Save(fs, {"/a"}, value));
  value.sealing_key = std::string(32, 'b');
  ASSERT_OK(Save(fs, {"/b"}, value));
  EXPECT_THAT(Load(fs, {"/a", "/b"}), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST(SecurityStoreTest, AKeyThatCouldNotBeStoredIsNotUsed) {
  MemFileSystem fs;
  ASSERT_OK_AND_ASSIGN(const auto store, SecurityStore::Open(fs, {"/missing/a"}));
  EXPECT_FALSE(store->Update([](StoredSecurity& s) { s.sealing_key.assign(32, 'k'); }).ok());
  EXPECT_EQ(store->Get().sealing_key, "");
}

TEST(SecurityStoreTest, ADiskThatMissesAKeyIsNotCurrentUntilItIsRefreshed) {
  MemFileSystem fs;
  ASSERT_OK_AND_ASSIGN(const auto store, SecurityStore::Open(fs, {"/a", "/b"}));
  ASSERT_OK(store->Update([](StoredSecurity& s) { s = SampleSecurity(); }));
  const StoredSecurity before = store->Get();
  std::string away = "/b";
  bool required = true;
  const auto check_present = [&](const std::string& directory) {
    return directory == away ? absl::NotFoundError("unmounted") : absl::OkStatus();
  };
  store->SetDisks(
      SecurityStore::Disks{&fs, check_present, [&](const std::string&) { return required; }});
  ASSERT_OK(store->Update([](StoredSecurity& s) { s.sealing_key.assign(32, 'n'); }));
  EXPECT_TRUE(store->IsCurrent("/a", SecurityPart::kSealingKeys));
  EXPECT_FALSE(store->IsCurrent("/b", SecurityPart::kSealingKeys));
  EXPECT_TRUE(store->IsCurrent("/b", SecurityPart::kCredentials));
  EXPECT_THAT(store->CheckRequiredCopies(), StatusIs(absl::StatusCode::kFailedPrecondition));
  required = false;
  EXPECT_TRUE(store->CheckRequiredCopies().ok());
  EXPECT_FALSE(store->Refresh(fs, "/b", SecurityPart::kSealingKeys).ok());
  EXPECT_EQ(*Load(fs, {"/b"}), before);
  away.clear();
  ASSERT_OK(store->Refresh(fs, "/b", SecurityPart::kSealingKeys));
  EXPECT_TRUE(store->IsCurrent("/b", SecurityPart::kSealingKeys));
  EXPECT_EQ(*Load(fs, {"/b"}), store->Get());
}

TEST(SecurityStoreTest, ARefreshKeepsAnUnknownSealingKeyUnderItsName) {
  MemFileSystem fs;
  ASSERT_OK_AND_ASSIGN(const auto store, SecurityStore::Open(fs, {"/a"}));
  ASSERT_OK(store->Update([](StoredSecurity& s) { s = SampleSecurity(); }));
  const std::string unknown(kSealingKeyBytes, 'u');
  ASSERT_OK(WriteFileAtomically(fs, "/a/sealing.key", EncodeSealingKey(unknown)));
  ASSERT_OK(store->Refresh(fs, "/a", SecurityPart::kSealingKeys));
  EXPECT_EQ(Load(fs, {"/a"})->sealing_key, store->Get().sealing_key);
  EXPECT_THAT(Load(fs, {"/a"})->OtherSealingKeys(), ::testing::ElementsAre(unknown));
}

}  // namespace
}  // namespace ballast::security
