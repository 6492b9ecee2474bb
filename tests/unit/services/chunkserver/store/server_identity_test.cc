// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/server_identity.h"

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/services/chunkserver/store/store_fixture.h"

namespace ballast::chunkserver {
namespace {

using ::ballast::testing::HasReason;
using ::ballast::testing::MemFileSystem;
using ::ballast::testing::StatusIs;

class ServerIdentityTest : public ::testing::Test {
 protected:
  MemFileSystem fs_;
};

TEST_F(ServerIdentityTest, CountsEveryStartDurably) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  for (uint64_t epoch = 1; epoch <= 3; ++epoch) {
    {
      ASSERT_OK_AND_ASSIGN(const auto identity, ServerIdentity::Open(fs_, kFolder));
      EXPECT_EQ(identity->boot_epoch(), epoch);
      EXPECT_EQ(identity->server_id(), kServer);
      EXPECT_EQ(identity->cluster_id(), kCluster);
    }
    fs_.Crash(nullptr);
  }
}

TEST_F(ServerIdentityTest, TheDocumentShowsTheIdentityFile) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  EXPECT_EQ(*ReadFile(fs_, "/cs/identity"),
            testing::MarkedBlock("services/chunkserver/FORMATS.md", "text", "identity"));
}

TEST_F(ServerIdentityTest, OneProcessPerFolder) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  ASSERT_OK_AND_ASSIGN(auto first, ServerIdentity::Open(fs_, kFolder));
  EXPECT_THAT(ServerIdentity::Open(fs_, kFolder), StatusIs(absl::StatusCode::kFailedPrecondition));
  first.reset();
  ASSERT_OK_AND_ASSIGN(first, ServerIdentity::Open(fs_, kFolder));
  EXPECT_EQ(first->boot_epoch(), 2u) << "the refused start counted nothing";
}

TEST_F(ServerIdentityTest, AnUnformattedFolderIsRefused) {
  EXPECT_THAT(ServerIdentity::Open(fs_, kFolder), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(fs_.CreateDir(kFolder));
  EXPECT_THAT(ServerIdentity::Open(fs_, kFolder), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(ServerIdentityTest, FormatsOnlyEmptyFolders) {
  ASSERT_OK(fs_.CreateDir(kFolder));
  ASSERT_OK(WriteFileAtomically(fs_, "/cs/thesis.tex", "precious"));
  EXPECT_THAT(FormatFolder(fs_, kFolder, kCluster, kServer),
              StatusIs(absl::StatusCode::kFailedPrecondition));
  ASSERT_OK(fs_.Remove("/cs/thesis.tex"));
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  EXPECT_THAT(FormatFolder(fs_, kFolder, kCluster, kServer),
              StatusIs(absl::StatusCode::kAlreadyExists));
  EXPECT_THAT(FormatFolder(fs_, "/other", "not a uuid", kServer),
              HasReason(v1::REASON_INVALID_ARGUMENT));
}

TEST_F(ServerIdentityTest, AFormatCanBeRepeatedAfterACrashAtEveryStep) {
  for (uint64_t n = 1;; n += 5) {
    MemFileSystem fs;
    fs.FailAfter(n);
    const bool done = FormatFolder(fs, kFolder, kCluster, kServer).ok();
    if (done && !fs.failed()) {
      return;
    }
    Rng rng(n);
    fs.Crash(&rng);
    if (!ServerIdentity::Open(fs, kFolder).ok()) {
      ASSERT_OK(FormatFolder(fs, kFolder, kCluster, kServer)) << "crash at operation " << n;
      ASSERT_OK(ServerIdentity::Open(fs, kFolder));
    }
    ASSERT_OK(OpenStore(fs));
  }
}

TEST_F(ServerIdentityTest, DamagedFilesAreRefused) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  for (const char* name : {"/cs/identity", "/cs/boot_epoch"}) {
    for (uint64_t byte = 0; byte < *fs_.FileSize(name); byte += 3) {
      ASSERT_OK(fs_.FlipBit(name, byte, 2));
      EXPECT_THAT(ServerIdentity::Open(fs_, kFolder), StatusIs(absl::StatusCode::kDataLoss))
          << name << " byte " << byte;
      ASSERT_OK(fs_.FlipBit(name, byte, 2));
    }
  }
}

TEST_F(ServerIdentityTest, NoticesWhenItsFolderIsGoneOrAnothers) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  ASSERT_OK_AND_ASSIGN(const auto identity, ServerIdentity::Open(fs_, kFolder));
  EXPECT_OK(identity->CheckFolder());
  for (const bool unmounted : {false, true}) {
    fs_.Vanish(kFolder, unmounted);
    EXPECT_THAT(identity->CheckFolder(), StatusIs(absl::StatusCode::kNotFound));
    EXPECT_THAT(identity->StoreFences(FenceTable().Encode()), StatusIs(absl::StatusCode::kNotFound))
        << "not into what lies there now";
    fs_.Return();
    EXPECT_OK(identity->CheckFolder());
  }
  const std::string identity_file = *ReadFile(fs_, "/cs/identity");
  ASSERT_OK(WriteFileAtomically(fs_, "/cs/identity",
                                SealText(absl::StrCat("ballast chunk server, format 1\nserver_id ",
                                                      kCluster, "\ncluster_id ", kCluster, "\n"))));
  EXPECT_THAT(identity->CheckFolder(), StatusIs(absl::StatusCode::kFailedPrecondition));
  ASSERT_OK(WriteFileAtomically(fs_, "/cs/identity", identity_file));
  EXPECT_OK(identity->CheckFolder());
  ASSERT_OK(WriteFileAtomically(fs_, "/cs/boot_epoch",
                                SealText("ballast boot epoch, format 1\nboot_epoch 2\n")));
  EXPECT_THAT(identity->CheckFolder(), StatusIs(absl::StatusCode::kAborted));
}

TEST_F(ServerIdentityTest, TakesAnEpochAboveThatOfACopyDurably) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  ASSERT_OK_AND_ASSIGN(auto identity, ServerIdentity::Open(fs_, kFolder));
  ASSERT_OK(identity->RaiseBootEpoch(7));
  EXPECT_EQ(identity->boot_epoch(), 8u);
  EXPECT_OK(identity->CheckFolder());
  identity.reset();
  fs_.Crash(nullptr);
  ASSERT_OK_AND_ASSIGN(identity, ServerIdentity::Open(fs_, kFolder));
  EXPECT_EQ(identity->boot_epoch(), 9u);
}

TEST_F(ServerIdentityTest, FencesSurviveACrash) {
  ASSERT_OK(FormatFolder(fs_, kFolder, kCluster, kServer));
  ASSERT_OK_AND_ASSIGN(auto identity, ServerIdentity::Open(fs_, kFolder));
  ASSERT_OK_AND_ASSIGN(FenceTable fences, identity->LoadFences());
  fences.Admit(ShardId(4), FencePair{ConfigVersion(2), RaftTerm(3)});
  ASSERT_OK(identity->StoreFences(fences.Encode()));
  fs_.Crash(nullptr);
  identity.reset();
  ASSERT_OK_AND_ASSIGN(identity, ServerIdentity::Open(fs_, kFolder));
  ASSERT_OK_AND_ASSIGN(const FenceTable reread, identity->LoadFences());
  EXPECT_EQ(reread.Highest(ShardId(4)), (FencePair{ConfigVersion(2), RaftTerm(3)}));
}

}  // namespace
}  // namespace ballast::chunkserver
