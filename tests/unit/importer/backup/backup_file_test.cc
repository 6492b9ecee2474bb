// SPDX-License-Identifier: Apache-2.0
#include "client/backup/backup_file.h"

#include "importer/backup/restore_keys.h"
#include "tests/support/hex_example.h"
#include "tests/unit/importer/backup/sample_backup.h"

namespace ballast::backup {
namespace {

using absl::StatusCode;
using testing::MemFileSystem;
using testing::StatusIs;

absl::Status VerifyBytes(absl::string_view bytes) {
  MemFileSystem fs;
  ASSIGN_OR_RETURN(const auto file, fs.Open("/b", OpenMode::kCreate));
  RETURN_IF_ERROR(file->WriteAt(0, bytes));
  return VerifyBackup(*file, [](const master::Shard&) {}).status();
}

std::string SampleBytes(const std::string& omitted_image = "") {
  MemFileSystem fs;
  EXPECT_OK(WriteSampleBackup(fs, "/b", omitted_image));
  return ReadFile(fs, "/b").value();
}

std::string OneImageBytes(const format::Group& group, absl::string_view image) {
  MemFileSystem fs;
  EXPECT_OK(WriteBackupFile(fs, "/b", SampleHeader(), [&](BackupWriter& writer) -> absl::Status {
    RETURN_IF_ERROR(writer.AddGroup(group));
    return writer.AddPiece("controller", image);
  }));
  return ReadFile(fs, "/b").value();
}

TEST(BackupFileTest, MatchesTheDocumentedExample) {
  EXPECT_EQ(testing::HexDump(OneImageBytes(SampleGroup(0, 2), "{}")),
            testing::HexExample("client/backup/FORMATS.md", "backup"));
}

TEST(BackupFileTest, ReassemblesAnImageOfManyPieces) {
  const std::string image = std::string(MiB(1), 'a') + std::string(MiB(1), 'b') + "c";
  MemFileSystem fs;
  ASSERT_OK_AND_ASSIGN(const auto file, fs.Open("/b", OpenMode::kCreate));
  ASSERT_OK(file->WriteAt(0, OneImageBytes(SampleGroup(0, 2), image)));
  ASSERT_OK_AND_ASSIGN(BackupReader reader, BackupReader::Open(*file));
  ASSERT_OK(reader.NextGroup());
  std::string read;
  ASSERT_OK(reader.ReadImages([&](const std::string&, absl::string_view bytes) {
    read = std::string(bytes);
    return absl::OkStatus();
  }));
  EXPECT_TRUE(read == image);
}

TEST(BackupFileTest, DetectsDamageAndTruncationAtEveryByte) {
  const std::string bytes = SampleBytes();
  ASSERT_OK(VerifyBytes(bytes));
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string flipped = bytes;
    flipped[at] ^= static_cast<char>(1 << at % 8);
    EXPECT_FALSE(VerifyBytes(flipped).ok()) << at;
    EXPECT_FALSE(VerifyBytes(bytes.substr(0, at)).ok()) << at;
  }
  EXPECT_THAT(VerifyBytes(bytes + "x"), StatusIs(StatusCode::kDataLoss));
}

TEST(BackupFileTest, RejectsMissingAndInvalidImagesDespiteValidChecksums) {
  EXPECT_THAT(VerifyBytes(SampleBytes("group")), StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(VerifyBytes(SampleBytes("shard-00000")), StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(VerifyBytes(OneImageBytes(SampleGroup(0, 2), "{}")), StatusIs(StatusCode::kDataLoss));
  EXPECT_THAT(VerifyBytes(OneImageBytes(SampleGroup(1, 2), "{}")), StatusIs(StatusCode::kDataLoss));
}

TEST(BackupFileTest, RejectsWhatANewerReleaseWrote) {
  std::string bytes = SampleBytes();
  ++bytes[8];
  EXPECT_THAT(VerifyBytes(bytes), StatusIs(StatusCode::kFailedPrecondition));
  format::Group group = SampleGroup(0, 2);
  group.set_feature_level(kFeatureLevelSupported + 1);
  EXPECT_THAT(VerifyBytes(OneImageBytes(group, "{}")), StatusIs(StatusCode::kFailedPrecondition));
}

TEST(BackupFileTest, LeavesOtherFilesAndNoTemporaryFile) {
  MemFileSystem fs;
  ASSERT_OK(WriteFileAtomically(fs, "/photo", "not a backup"));
  EXPECT_THAT(WriteSampleBackup(fs, "/photo"), StatusIs(StatusCode::kAlreadyExists));
  fs.SetSpace(200);
  EXPECT_THAT(WriteSampleBackup(fs, "/b"), StatusIs(StatusCode::kResourceExhausted));
  EXPECT_THAT(fs.Files(), ::testing::ElementsAre("/photo"));
  EXPECT_EQ(fs.DurableContent("/photo"), "not a backup");
}

TEST(BackupFileTest, APowerLossLeavesTheOldOrTheNewFile) {
  const std::string previous = OneImageBytes(SampleGroup(0, 2), "{}");
  bool done = false;
  for (uint64_t step = 1; !done; ++step) {
    MemFileSystem fs;
    ASSERT_OK(WriteFileAtomically(fs, "/b", previous));
    fs.FailAfter(step);
    done = WriteSampleBackup(fs, "/b").ok();
    ASSERT_TRUE(done || fs.failed());
    Rng rng(step);
    fs.Crash(done ? nullptr : &rng);
    ASSERT_OK_AND_ASSIGN(const std::string bytes, ReadFile(fs, "/b"));
    EXPECT_TRUE(bytes == SampleBytes() || (!done && bytes == previous)) << step;
  }
}

TEST(BackupFileTest, AMissingDirectoryIsNamed) {
  MemFileSystem fs;
  EXPECT_EQ(WriteSampleBackup(fs, "/missing/b").message(), "the directory /missing does not exist");
}

}  // namespace
}  // namespace ballast::backup
