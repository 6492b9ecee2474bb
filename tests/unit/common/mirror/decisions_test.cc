// SPDX-License-Identifier: Apache-2.0
// The pure parts of the mirror.
#include "common/base/byte_units.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/mirrored_file_system.h"
#include "common/mirror/record.h"
#include "gtest/gtest.h"
#include "tests/support/hex_example.h"

namespace ballast::mirror {
namespace {

Record ExampleRecord() {
  return {.holds_copy = true,
          .epoch = 0xb3,
          .history = {{0xa1, 7}, {0xb3, 0}},
          .places = {{"/d1", "/d1", true}, {"/d2", "/", false}}};
}

TEST(MirrorRecordTest, TheDocumentsExampleIsWhatIsWritten) {
  const std::string bytes = EncodeRecord(ExampleRecord());
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("common/mirror/FORMATS.md", "mirror"));
  EXPECT_TRUE(DecodeRecord(bytes).value() == ExampleRecord());
}

TEST(MirrorRecordTest, AMetadataDirectoryMakesItVersionTwo) {
  Record record = ExampleRecord();
  record.places[0].use = Use::kMetadata;
  const std::string bytes = EncodeRecord(record);
  EXPECT_EQ(testing::HexDump(bytes), testing::HexExample("common/mirror/FORMATS.md", "mirror2"));
  EXPECT_TRUE(DecodeRecord(bytes).value() == record);
  record.places[0].use = static_cast<Use>(3);
  EXPECT_TRUE(absl::IsDataLoss(DecodeRecord(EncodeRecord(record)).status()));
}

TEST(MirrorRecordTest, DetectsEveryChangedByteAndEveryCut) {
  const std::string bytes = EncodeRecord(ExampleRecord());
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string changed = bytes;
    changed[i] ^= 4;
    EXPECT_TRUE(absl::IsDataLoss(DecodeRecord(changed).status())) << i;
    EXPECT_TRUE(absl::IsDataLoss(DecodeRecord(bytes.substr(0, i)).status())) << i;
  }
}

TEST(MirrorRecordTest, AlwaysFitsItsSlotAndKeepsItsEpoch) {
  Record record = ExampleRecord();
  for (uint64_t id = 1000; id < 3000; ++id) ExtendHistory(record, {.id = id}, {0xa1});
  EXPECT_NE(record.Find(0xa1), nullptr);
  record.places.resize(500, {std::string(200, 'p'), "/", false});
  EXPECT_LE(EncodeRecord(record).size(), kSlotBytes);
  EXPECT_EQ(DecodeRecord(EncodeRecord(record)).value().history.size(), kHistoryMax);
}

// One letter per disk, upper case for members: (u)se, (a)void, (v)acate, (f)ull, x: failed.
// The last `dedicated` are metadata directories. Returns all steps until the plan is stable.
std::string Steps(const std::string& letters, uint32_t replicas, const std::string& devices = "",
                  size_t dedicated = 0) {
  std::vector<Candidate> disks;
  for (size_t i = 0; i < letters.size(); ++i) {
    const int kind = std::tolower(letters[i]);
    disks.push_back({.member = kind != letters[i],
                     .usable = kind != 'x',
                     .intent = kind == 'a'   ? Intent::kAvoid
                               : kind == 'v' ? Intent::kVacate
                                             : Intent::kUse,
                     .space = {GiB(10), kind == 'f' ? 0 : GiB(1),
                               devices.empty() ? i : static_cast<uint8_t>(devices[i])},
                     .dedicated = i + dedicated >= letters.size()});
  }
  std::string steps;
  while (const std::optional<Step> step = PlanStep(disks, replicas, MiB(100), dedicated)) {
    disks[step->disk].member = step->add;
    steps += (step->add ? "+" : "-") + std::to_string(step->disk);
    if (steps.size() > 20) break;
  }
  return steps;
}

TEST(MirrorPlacementTest, KeepsAsManyCopiesAsObjectsHaveAndAtLeastTwo) {
  EXPECT_EQ(Steps("Uuuu", 3), "+1+2");
  EXPECT_EQ(Steps("Uuuu", 1), "+1");
  EXPECT_EQ(Steps("UUU", 2), "-2");
  EXPECT_EQ(Steps("xUfu", 2), "+3");
  EXPECT_EQ(Steps("uUU", 2), "");
}

TEST(MirrorPlacementTest, SpreadsOverDevices) {
  EXPECT_EQ(Steps("Uuuu", 2, "1122"), "+2");
  EXPECT_EQ(Steps("UUu", 2, "112"), "+2-1");
}

TEST(MirrorPlacementTest, ADrainNeverReducesRedundancy) {
  EXPECT_EQ(Steps("AUu", 2), "+2-0");
  EXPECT_EQ(Steps("AU", 2), "");
  EXPECT_EQ(Steps("AU", 1), "-0");
  EXPECT_EQ(Steps("VU", 2), "-0");
  EXPECT_EQ(Steps("Vx", 2), "");
}

TEST(MirrorPlacementTest, LeavesAFullDiskOnlyIfThatLetsWritesContinue) {
  EXPECT_EQ(Steps("FUu", 2), "+2-0");
  EXPECT_EQ(Steps("FU", 2), "-0");
  EXPECT_EQ(Steps("FF", 2), "");
  EXPECT_EQ(Steps("FFU", 3), "");
  EXPECT_EQ(Steps("FUx", 3), "");
}

TEST(MirrorPlacementTest, DataDisksHoldCopiesOnlyInPlaceOfMetadataDirectories) {
  EXPECT_EQ(Steps("UUUuu", 3, "", 2), "+3+4-0-1-2");
  EXPECT_EQ(Steps("UUu", 2, "", 1), "+2-0-1");
  EXPECT_EQ(Steps("Uuuu", 2, "", 3), "+1+2-0");
  EXPECT_EQ(Steps("UUuu", 2, "1233", 2), "+2+3-0-1");
  EXPECT_EQ(Steps("uuuUx", 3, "", 2), "+0+1");
  EXPECT_EQ(Steps("uuuUF", 2, "", 2), "+0-4");
  EXPECT_EQ(Steps("UUUx", 3, "", 1), "");
}

TEST(MirrorVerdictTest, DropsOnlyCopiesThatFailWhereAnotherWorks) {
  const absl::Status ok;
  const absl::Status broken = absl::DataLossError("");
  const absl::Status full = absl::ResourceExhaustedError("");
  const absl::Status absent = absl::NotFoundError("");
  const std::tuple<std::vector<absl::Status>, Agreement, Verdict> cases[] = {
      {{broken, ok}, Agreement::kIfPresent, {ok, {0}}},
      {{broken, broken}, Agreement::kStrict, {broken, {}}},
      {{ok, full}, Agreement::kStrict, {ok, {1}}},
      {{ok, full}, Agreement::kRetryable, {full, {}}},
      {{broken, full}, Agreement::kRetryable, {full, {0}}},
      {{ok, absent}, Agreement::kRetryable, {ok, {1}}},
      {{ok, absent}, Agreement::kIfPresent, {ok, {}}},
      {{broken, absent}, Agreement::kIfPresent, {absent, {}}},
  };
  for (const auto& [results, agreement, expected] : cases) {
    const Verdict verdict = Judge(results, agreement);
    EXPECT_EQ(verdict.status, expected.status);
    EXPECT_EQ(verdict.dropped, expected.dropped);
  }
}

}  // namespace
}  // namespace ballast::mirror
