// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/container_format.h"

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "services/chunkserver/core/compaction_plan.h"
#include "tests/support/hex_example.h"

namespace ballast::chunkserver {
namespace {

using ::testing::ElementsAre;

constexpr ContainerKey kKey{"6f1c0c52-7b0e-4d0a-9a53-0d2b1f7c8e11", 0x8899aabbccddeeff};

struct ContainerBytes {
  void Add(uint64_t sequence, absl::string_view data) {
    records.push_back({ChunkHandle(ShardId(3), sequence), static_cast<uint32_t>(file.size()),
                       static_cast<uint32_t>(data.size()), ComputeCrc32c(data)});
    AppendRecord(kKey, records.back(), data, file);
  }
  void Commit() { file += EncodeCommitRecord(kKey, static_cast<uint32_t>(file.size())); }

  std::string file = EncodeContainerPrefix(kKey);
  std::vector<ContainerRecord> records;
};

ContainerScan ScanFile(const ContainerKey& key, absl::string_view file) {
  return ScanContainer(key, absl::ClippedSubstr(file, kContainerPrefixBytes),
                       kContainerPrefixBytes);
}

// The sequence of each record, negative if it is damaged.
std::vector<int> Scanned(absl::string_view file, const ContainerKey& key = kKey) {
  std::vector<int> found;
  for (const auto& [record, damaged] : ScanFile(key, file).records) {
    found.push_back(static_cast<int>(record.handle.sequence()) * (damaged ? -1 : 1));
  }
  return found;
}

TEST(ContainerFormatTest, TheDocumentsExampleIsWhatIsWritten) {
  ContainerBytes bytes;
  bytes.Add(17, "Ballast keeps itself level.\n");
  bytes.Add(18, "deleted\n");
  bytes.Commit();
  bytes.file += EncodeContainerIndex(kKey, bytes.records);
  bytes.file.replace(MarkOffset(bytes.records[1]), kMarkBytes, EncodeMark(kKey, bytes.records[1]));
  std::string dump;
  for (const absl::string_view row :
       absl::StrSplit(testing::HexDump(bytes.file), '\n', absl::SkipEmpty())) {
    if (row.find_first_not_of(" 0", 8) != absl::string_view::npos) {
      absl::StrAppend(&dump, row, "\n");
    }
  }
  EXPECT_EQ(dump, testing::HexExample("services/chunkserver/FORMATS.md", "container"));
}

TEST(ContainerFormatTest, DamageBeforeACommitRecordIsNotATornTail) {
  ContainerBytes bytes;
  bytes.Add(1, "first");
  bytes.Add(2, "second");
  bytes.Commit();
  bytes.Add(3, "third");
  bytes.Add(4, "fourth");
  bytes.file[bytes.records[1].offset_bytes + kRecordHeaderBytes] ^= 1;
  bytes.file[bytes.records[2].offset_bytes + kRecordHeaderBytes] ^= 1;
  EXPECT_THAT(Scanned(bytes.file), ElementsAre(1, -2, 4));
  bytes.Commit();
  EXPECT_THAT(Scanned(bytes.file), ElementsAre(1, -2, -3, 4));
  EXPECT_EQ(ScanFile(kKey, bytes.file).unidentified_bytes, 0u);
}

TEST(ContainerFormatTest, AnyDamagedHeaderByteLosesOnlyItsRecord) {
  ContainerBytes bytes;
  for (const int sequence : {1, 2, 3}) bytes.Add(sequence, std::string(3000, 'x'));
  bytes.Commit();
  for (size_t at = 0; at < kRecordHeaderBytes; ++at) {
    std::string file = bytes.file;
    file[bytes.records[1].offset_bytes + at] ^= 0x10;
    EXPECT_THAT(Scanned(file), ElementsAre(1, 3)) << at;
    EXPECT_EQ(ScanFile(kKey, file).unidentified_bytes, RecordBytes(3000));
  }
}

TEST(ContainerFormatTest, RecordsInsideAChunkOrOfAnotherClusterAreNotFound) {
  ContainerBytes inner;
  inner.Add(9, "inner");
  ContainerBytes bytes;
  bytes.Add(1, inner.file);
  bytes.Add(2, "second");
  EXPECT_THAT(Scanned(bytes.file, {"00000000-7b0e-4d0a-9a53-0d2b1f7c8e11", kKey.id}),
              ElementsAre());
  bytes.file[bytes.records[0].offset_bytes] ^= 1;
  EXPECT_THAT(Scanned(bytes.file), ElementsAre(2));
}

TEST(ContainerFormatTest, EveryFlippedBitOfAnIndexIsDetected) {
  ContainerBytes bytes;
  bytes.Add(1, "first");
  bytes.Add(2, "second");
  const std::string index = EncodeContainerIndex(kKey, bytes.records);
  EXPECT_EQ(DecodeContainerIndex(kKey, index), bytes.records);
  for (size_t bit = 0; bit < 8 * index.size(); ++bit) {
    std::string damaged = index;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    EXPECT_EQ(DecodeContainerIndex(kKey, damaged), std::nullopt) << bit;
  }
  bytes.records[1].length_bytes = kLargeChunkBytesMax + 1;
  EXPECT_EQ(DecodeContainerIndex(kKey, EncodeContainerIndex(kKey, bytes.records)), std::nullopt);
}

TEST(ContainerFormatTest, NoFlippedBitDeletesAChunk) {
  ContainerBytes bytes;
  bytes.Add(1, "first");
  for (size_t bit = 0; bit < 8 * kMarkBytes; ++bit) {
    std::string file = bytes.file;
    file[MarkOffset(bytes.records[0]) + bit / 8] = static_cast<char>(1 << bit % 8);
    EXPECT_FALSE(IsMarkedDeleted(kKey, bytes.records[0], file));
  }
}

ContainerUsage Sealed(uint32_t number, uint64_t live_percent) {
  return {.number = number,
          .file_bytes = MiB(8),
          .live_bytes = MiB(8) * live_percent / 100,
          .indexed = true};
}

uint32_t Chosen(const std::vector<ContainerUsage>& containers, bool short_of_space = false,
                uint64_t room_bytes = GiB(1)) {
  return PlanCompaction(containers, {MiB(8), room_bytes, short_of_space})
      .value_or(ContainerUsage())
      .number;
}

TEST(CompactionPlanTest, ABusyDiskWithHeadroomWaitsForAnEighthOfGarbage) {
  CompactionLimits limits{MiB(8), GiB(1), /*short_of_space=*/true};
  limits.has_headroom = true;
  EXPECT_FALSE(PlanCompaction({Sealed(1, 92)}, limits).has_value());
  EXPECT_TRUE(PlanCompaction({Sealed(1, 86)}, limits).has_value());
  limits.idle = true;
  EXPECT_TRUE(PlanCompaction({Sealed(1, 92)}, limits).has_value());
}

TEST(CompactionPlanTest, ACrowdedDiskReportsTheGarbageThatItFreesWhenIdle) {
  CompactionLimits limits{MiB(8), GiB(1)};
  EXPECT_EQ(CompactingBytes({Sealed(1, 92)}, limits), 0u);
  limits.crowded = true;
  EXPECT_GT(CompactingBytes({Sealed(1, 92)}, limits), KiB(600));
  EXPECT_EQ(CompactingBytes({Sealed(1, 98)}, limits), 0u);
  limits.credit_bytes = MiB(8);
  EXPECT_GT(CompactingBytes({Sealed(1, 98)}, limits), KiB(128));
  limits.room_bytes = 0;
  EXPECT_EQ(CompactingBytes({Sealed(1, 50)}, limits), 0u);
  EXPECT_GT(CompactingBytes({Sealed(1, 0)}, limits), MiB(7));
}

TEST(CompactionPlanTest, ABusyDiskWithHeadroomWaitsForHalfOfAnActiveContainer) {
  std::vector<ContainerUsage> containers = {Sealed(1, 60), Sealed(2, 99), Sealed(3, 99),
                                            Sealed(4, 99)};
  containers[0].active = true;
  CompactionLimits limits{MiB(8), GiB(1), /*short_of_space=*/true};
  EXPECT_TRUE(PlanCompaction(containers, limits).has_value());
  limits.has_headroom = true;
  EXPECT_FALSE(PlanCompaction(containers, limits).has_value());
  containers[0].live_bytes = MiB(8) * 45 / 100;
  EXPECT_TRUE(PlanCompaction(containers, limits).has_value());
}

TEST(CompactionPlanTest, ChoosesTheMostGarbageOnceItIsWorthCopying) {
  EXPECT_EQ(Chosen({Sealed(1, 99), Sealed(2, 75)}), 0u);
  EXPECT_EQ(Chosen({Sealed(1, 99), Sealed(2, 75)}, /*short_of_space=*/true), 2u);
  EXPECT_EQ(Chosen({Sealed(1, 98)}, /*short_of_space=*/true), 0u);
  EXPECT_EQ(Chosen({Sealed(1, 80), Sealed(2, 75)}), 2u);
  EXPECT_EQ(Chosen({Sealed(1, 99), Sealed(2, 99), Sealed(3, 99), Sealed(4, 45)}), 4u);
}

TEST(CompactionPlanTest, AnIdleOrCrowdedDiskToleratesLessGarbage) {
  const auto copies = [](uint64_t live_percent, bool crowded, bool idle, uint64_t credit_bytes) {
    return PlanCompaction({Sealed(1, live_percent)},
                          {MiB(8), GiB(1), false, crowded, idle, credit_bytes})
        .has_value();
  };
  EXPECT_FALSE(copies(86, false, false, GiB(1)));
  EXPECT_TRUE(copies(86, true, false, 0));
  EXPECT_TRUE(copies(86, false, true, 0));
  EXPECT_FALSE(copies(95, true, false, 0));
  EXPECT_TRUE(copies(95, true, true, 0));
  EXPECT_FALSE(copies(99, true, true, MiB(7)));
  EXPECT_TRUE(copies(99, false, true, MiB(8)));
}

TEST(CompactionPlanTest, WithoutRoomOnlyEmptyContainersAreChosen) {
  EXPECT_EQ(Chosen({Sealed(1, 10)}, true, /*room_bytes=*/0), 0u);
  EXPECT_EQ(Chosen({Sealed(1, 10), Sealed(2, 0)}, true, /*room_bytes=*/0), 2u);
}

}  // namespace
}  // namespace ballast::chunkserver
