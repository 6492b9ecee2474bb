// SPDX-License-Identifier: Apache-2.0
#include "common/security/key_files.h"

#include "common/base/status_macros.h"
#include "common/security/security_directory.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/programs/ballastd/test_authority.h"

namespace ballast::security {
namespace {

class KeyFilesTest : public ::testing::Test {
 protected:
  using Disks = ::ballast::testing::MemFileSystem;

  KeyFilesTest() {
    value_.credentials = TestAuthority().Issue(Role::kNode);
    value_.next_key = GenerateKey();
    value_.sealing_key = std::string(32, 'k');
    value_.named_sealing_keys = {std::string(32, 'e')};
    value_.cluster_id = "cluster";
  }
  ~KeyFilesTest() override { SetWrappingKey(""); }

  static void Restart(const WrappingKey& chosen, const WrappingKey& former = {}) {
    SetWrappingKey("");
    ChooseWrappingKey(chosen);
    AddUnwrappingKey(former);
  }
  absl::Status Write(Disks& fs, const std::vector<std::string>& directories = {"/a", "/b"}) {
    ASSIGN_OR_RETURN(const auto store, SecurityStore::Open(fs, directories));
    return store->Update([this](StoredSecurity& stored) { stored = value_; });
  }
  bool Opens(Disks& fs, const std::string& directory) {
    const auto store = SecurityStore::Open(fs, {directory});
    return store.ok() && (*store)->Get() == value_;
  }

  const WrappingKey secret_ = ParseSecretKey("k:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=");
  const WrappingKey first_ = {"vault one vault:v1:AA==", std::string(32, '1')};
  const WrappingKey second_ = {"vault two vault:v1:AQ==", std::string(32, '2')};
  StoredSecurity value_;
};

TEST_F(KeyFilesTest, TheFormatsAreFrozen) {
  Restart({first_.origin, secret_.key});
  EXPECT_EQ(WrappedSealingKeyText(value_.sealing_key),
            "ballast sealing key, format 3\n"
            "vault one vault:v1:AA==\n"
            "b1683acb66e62882\n"
            "HGuhu9dZ13/uMRDq1MGCAGjUWezTAduFutjd6iAQezN/p302Cxu5iSc0f/7ufICaok1DyBw8r29OLIef\n"
            "crc32c 7df9ff9a\n");
  EXPECT_EQ(WrappedPrivateKeyText(value_.sealing_key),
            "ballast private key, format 1\n"
            "vault one vault:v1:AA==\n"
            "HGuhu9dZ13/uMRDq1MGCAGjUWezTAduFutjd6iAQezN/p302Cxu5iSc0f/7ufICaok1DyBw8r29OLIef\n"
            "crc32c a6c44822\n");
}

TEST_F(KeyFilesTest, EveryChangeOfTheWrappingKeySurvivesACrashAtEveryStep) {
  const std::vector<WrappingKey> keys = {{}, first_, second_, secret_, first_, {}};
  for (size_t next = 1; next < keys.size(); ++next) {
    bool finished = false;
    for (uint64_t step = 1; !finished; ++step) {
      Disks fs;
      Restart(keys[next - 1]);
      ASSERT_OK(Write(fs, {"/a"}));
      Restart(keys[next], keys[next - 1]);
      fs.FailAfter(step);
      Write(fs, {"/a"}).IgnoreError();
      finished = !fs.failed();
      Rng rng(step);
      fs.Crash(&rng);
      ASSERT_TRUE(Opens(fs, "/a")) << next << " " << step;
      ASSERT_OK(Write(fs, {"/a"}));
      Restart(keys[next]);
      ASSERT_TRUE(Opens(fs, "/a")) << next << " " << step;
      ASSERT_EQ(ListWrappedFiles(fs, "/a").size(), keys[next].key.empty() ? 0U : 4U);
    }
  }
}

TEST_F(KeyFilesTest, ADiskThatMissedAChangeNeedsNoFormerKey) {
  Disks fs;
  Restart(first_);
  ASSERT_OK(Write(fs));
  Restart(second_, first_);
  value_.zone = "changed";
  ASSERT_OK(Write(fs, {"/a"}));
  Restart(second_);
  EXPECT_FALSE(Opens(fs, "/b"));
  EXPECT_OK((*SecurityStore::Open(fs, {"/a"}))->CheckDirectoryIsFree("/b"));
  ASSERT_OK(Write(fs));
  EXPECT_TRUE(Opens(fs, "/b"));
}

TEST_F(KeyFilesTest, AStaleCopyInClearDoesNotReplaceLockedOnes) {
  Disks fs;
  ASSERT_OK(Write(fs));
  Restart(first_);
  ASSERT_OK(Write(fs, {"/a"}));
  SetWrappingKey("");
  EXPECT_TRUE(IsLockedFileError(Write(fs)));
  Restart(first_);
  value_.next_key = GenerateKey();
  ASSERT_OK(Write(fs, {"/a"}));
  Restart({});
  EXPECT_TRUE(IsLockedFileError(Write(fs)));
}

TEST_F(KeyFilesTest, AKeyUnderTheOperatorsOwnNameIsWrappedToo) {
  Disks fs;
  Restart(first_);
  ASSERT_OK(Write(fs));
  ASSERT_OK(WriteFileAtomically(fs, "/a/sealing-old.key", EncodeSealingKey(value_.sealing_key)));
  ASSERT_OK(Write(fs));
  EXPECT_EQ(*ReadFile(fs, "/a/sealing-old.key"), WrappedSealingKeyText(value_.sealing_key));
}

}  // namespace
}  // namespace ballast::security
