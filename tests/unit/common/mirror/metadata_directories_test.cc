// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/metadata_directories.h"

#include "common/mirror/layout.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"
#include "tests/unit/common/mirror/mirrored_store.h"

namespace ballast::mirror {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

// The data disks are /a and /b, and the metadata is on /c and /d.
class MetadataDirectoriesTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_OK(Boot(Paths{"/c", "/d"})); }

  absl::Status Boot(const std::optional<Paths>& named, bool degraded = false) {
    RETURN_IF_ERROR(store_.StartWithMetadata({"/a", "/b"}, named, degraded));
    store_.Maintain(2);
    return store_.Write(2) ? absl::OkStatus() : absl::InternalError("a write has failed");
  }
  std::string Refusal(const std::optional<Paths>& named, bool degraded = false) {
    return std::string(Boot(named, degraded).message());
  }
  Paths Entries(const std::string& directory) { return store_.fs.List(directory).value(); }
  Use UseOnDisk(const std::string& path) {
    return ReadRecord(store_.fs, "/a").value().record.UseOf(path);
  }

  MirroredStore store_;
};

TEST_F(MetadataDirectoriesTest, AStartWithoutTheFlagKeepsThem) {
  ASSERT_OK(Boot(std::nullopt));
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/c", "/d"));
  EXPECT_THAT(Entries("/a"), UnorderedElementsAre(kRecordName));
}

TEST_F(MetadataDirectoriesTest, MovingBackEmptiesAndForgetsThem) {
  ASSERT_OK(Boot(Paths()));
  for (int round = 0; round < 5; ++round) store_.Maintain(2);
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/a", "/b"));
  EXPECT_THAT(Entries("/c"), IsEmpty());
  EXPECT_THAT(Entries("/d"), IsEmpty());
  EXPECT_EQ(store_.mirror->places().size(), 2U);
  EXPECT_EQ(UseOnDisk("/c"), Use::kData);
  EXPECT_OK(store_.Start({"/b"}));
}

TEST_F(MetadataDirectoriesTest, AMoveThatWasBegunIsFinishedWithoutTheFlag) {
  ASSERT_OK(store_.StartWithMetadata({"/a", "/b"}, Paths{"/d", "/e"}));
  EXPECT_EQ(UseOnDisk("/c"), Use::kLeaving);
  ASSERT_OK(Boot(std::nullopt));
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/d", "/e"));
  EXPECT_THAT(Entries("/c"), IsEmpty());
}

TEST_F(MetadataDirectoriesTest, ADataDiskStandsInForAMissingOneUntilItReturns) {
  store_.Kill();
  store_.fs.Vanish("/c", /*leaves_mount_point=*/false);
  EXPECT_THAT(Refusal(std::nullopt), HasSubstr("/c was a metadata directory"));
  EXPECT_THAT(Refusal(Paths{"/d"}), HasSubstr("/c was a metadata directory"));
  ASSERT_OK(Boot(std::nullopt, /*degraded=*/true));
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/a", "/d"));
  store_.Kill();
  store_.fs.Return();
  ASSERT_OK(Boot(std::nullopt));
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/c", "/d"));
}

TEST_F(MetadataDirectoriesTest, TheDataDisksRefuseTheOneThatFailedFirst) {
  store_.fs.FailSyncs("/c/");
  ASSERT_TRUE(store_.Write());
  store_.Kill();
  store_.fs.Crash(nullptr);
  store_.fs.Vanish("/d", /*leaves_mount_point=*/false);
  EXPECT_THAT(Refusal(std::nullopt, /*degraded=*/true), HasSubstr("/c is out of date"));
}

TEST_F(MetadataDirectoriesTest, WithoutAnyOfThemTheMetadataIsLost) {
  ASSERT_OK(Boot(Paths{"/c"}));
  store_.Kill();
  store_.fs.Vanish("/c", /*leaves_mount_point=*/false);
  EXPECT_THAT(LossOf(Boot(Paths(), /*degraded=*/true)).value_or(""),
              HasSubstr("last stored on /c"));
  store_.fs.Return();
  EXPECT_OK(Boot(std::nullopt));
}

TEST_F(MetadataDirectoriesTest, ACopyAtAnotherPathLeavesTheOriginalAlone) {
  store_.Kill();
  ASSERT_OK(EnsureDirectory(store_.fs, "/e"));
  const std::atomic<bool> stop{false};
  ASSERT_OK(RunCopyPass(store_.fs, {.from = "/c", .to = "/e", .changes = {}, .last = true}, stop)
                .status());
  ASSERT_OK(WriteRecord(store_.fs, "/e", ReadRecord(store_.fs, "/c").value().record));
  ASSERT_OK(Boot(Paths{"/d", "/e"}));
  EXPECT_THAT(store_.Members(), UnorderedElementsAre("/d", "/e"));
  EXPECT_THAT(Entries("/c"), UnorderedElementsAre(kRecordName, "master", "shardctl"));
}

TEST_F(MetadataDirectoriesTest, ACopyOfTheStoreUsesOnlyTheDirectoriesThatItNames) {
  store_.Kill();
  for (const char* path : {"/disk", "/ssd"}) ASSERT_OK(EnsureDirectory(store_.fs, path));
  ASSERT_OK(WriteRecord(store_.fs, "/disk", ReadRecord(store_.fs, "/a").value().record));
  ASSERT_OK(WriteRecord(store_.fs, "/ssd", ReadRecord(store_.fs, "/c").value().record));
  ASSERT_OK(Boot(std::nullopt));
  store_.Kill();
  const auto choose = [&](const std::optional<Paths>& named) {
    return ChooseMetadataDirectories(store_.fs, {"/disk"}, named, /*degraded=*/false);
  };
  const auto chosen = choose(Paths{"/ssd"});
  ASSERT_OK(chosen);
  ASSERT_EQ(chosen->size(), 1U);
  EXPECT_EQ(chosen->front().place.path, "/ssd");
  EXPECT_TRUE(choose(Paths()).value().empty());
  EXPECT_THAT(std::string(choose(std::nullopt).status().message()),
              ::testing::ContainsRegex("a copy of the store on /[ab];"));

  // Without the original's data disks, the store has only moved.
  for (const char* path : {"/a", "/b"}) ASSERT_OK(store_.fs.Remove(JoinPath(path, kRecordName)));
  EXPECT_EQ(choose(std::nullopt).value().size(), 2U);
}

TEST_F(MetadataDirectoriesTest, WrongDirectoriesAreRefusedBeforeAnythingChanges) {
  store_.Kill();
  for (const char* path : {"/chunks", "/chunks/chunkserver", "/other", "/new"}) {
    ASSERT_OK(EnsureDirectory(store_.fs, path));
  }
  ASSERT_OK(WriteRecord(store_.fs, "/other", {.epoch = 2, .history = {{.id = 2}}, .places = {}}));
  const uint64_t operations = store_.fs.operations();
  EXPECT_THAT(Refusal(Paths{"/c", "/c"}), HasSubstr("given twice"));
  EXPECT_THAT(Refusal(Paths{"/b"}), HasSubstr("both a data disk and"));
  EXPECT_THAT(Refusal(Paths{"/chunks"}), HasSubstr("it is a data disk"));
  EXPECT_THAT(Refusal(Paths{"/other"}, /*degraded=*/true), HasSubstr("different store"));
  EXPECT_THAT(Refusal(Paths(kMetadataDirectoriesMax + 1, "/c")), HasSubstr("at most"));
  EXPECT_THAT(store_.StartWithMetadata({"/new"}, Paths{"/c"}).message(),
              HasSubstr("different store"));
  EXPECT_EQ(store_.fs.operations(), operations);
}

}  // namespace
}  // namespace ballast::mirror
