// SPDX-License-Identifier: Apache-2.0
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/replication_rules.h"
#include "gtest/gtest.h"
#include "replication/recovery/format.h"

namespace ballast::recovery {
namespace {

using Names = std::vector<std::string>;

BucketCopy CopyAt(uint64_t round) {
  BucketCopy copy;
  copy.set_target(7);
  copy.mutable_inventory()->set_round(round);
  copy.mutable_inventory()->set_pages(1);
  return copy;
}

v1::PendingKey NullVersion(uint64_t generation) {
  v1::PendingKey change;
  change.add_entries()->mutable_object()->set_generation(generation);
  return change;
}

TEST(RecoveryTest, AFileOpensOnlyUnchangedWithItsKeyAndName) {
  const std::string key(32, 'k');
  Description written;
  written.set_cluster_id("cluster");
  const std::string file = SealFile(key, "name", written).value();
  Description read;
  ASSERT_TRUE(OpenFile(key, "name", file, read).ok());
  EXPECT_EQ(read.cluster_id(), "cluster");
  EXPECT_TRUE(absl::IsPermissionDenied(OpenFile(std::string(32, 'x'), "name", file, read)));
  EXPECT_TRUE(absl::IsDataLoss(OpenFile(key, "other", file, read)));
  for (size_t i = 0; i < file.size(); ++i) {
    std::string changed = file;
    changed[i] ^= 1;
    EXPECT_FALSE(OpenFile(key, "name", changed, read).ok()) << i;
    EXPECT_FALSE(OpenFile(key, "name", file.substr(0, i), read).ok()) << i;
  }
  written.add_records()->set_text(std::string(size_t{11} << 20, 'x'));
  ASSERT_TRUE(OpenFile(key, "name", SealFile(key, "name", written).value(), read).ok());
  EXPECT_TRUE(read.records(0).text() == written.records(0).text());
}

TEST(RecoveryTest, GenerationsAdvanceWhenTheClockDoesNot) {
  EXPECT_EQ(NextGeneration(1'798'761'600'123, ""), "20270101T000000.123Z");
  EXPECT_EQ(NextGeneration(5, "20270101T000000.999Z"), "20270101T000001.000Z");
  EXPECT_FALSE(IsGeneration("infinite-future"));
}

TEST(RecoveryTest, KeepsTheNewestGenerationsAndOneADay) {
  std::set<std::string> kept;
  for (int day = 1; day <= 9; ++day) {
    for (int hour = 1; hour <= 5; ++hour) {
      kept.insert(absl::StrCat("2027010", day, "T", hour));
      for (const std::string& one : ExpiredGenerations(kept)) kept.erase(one);
    }
  }
  EXPECT_EQ(kept.size(), 10u);
  EXPECT_EQ(*kept.begin(), "20270103T1");
  EXPECT_TRUE(kept.contains("20270109T3"));
}

TEST(RecoveryTest, ALaterJournalFileDoesNotHideALostOne) {
  BucketCopy copy = CopyAt(5);
  copy.set_journal_files(2);
  copy.set_journal_last(JournalName(7, 6, 20));
  const FileSizes needed = {
      {InventoryName(7, 5, 0), 1}, {JournalName(7, 5, 10), 1}, {JournalName(7, 6, 20), 1}};
  EXPECT_TRUE(HasAllFiles(copy, needed));
  for (const auto& lost : needed) {
    FileSizes files = needed;
    files.erase(lost.first);
    files[JournalName(7, 4, 1)] = files[JournalName(7, 6, 30)] = files[JournalName(8, 5, 1)] = 1;
    EXPECT_FALSE(HasAllFiles(copy, files)) << lost.first;
  }
}

TEST(RecoveryTest, OnlyABucketThatChangesGetsANewInventory) {
  const uint64_t next_day = 90'000'000;
  EXPECT_FALSE(NeedsInventory(CopyAt(5), {}, false, next_day));
  EXPECT_TRUE(NeedsInventory(CopyAt(5), {}, true, next_day));
  EXPECT_TRUE(NeedsInventory(CopyAt(5), {{JournalName(7, 5, 1), 1}}, false, next_day));
  EXPECT_FALSE(NeedsInventory(CopyAt(5), {{JournalName(7, 5, 1), 1}}, true, 6));
  EXPECT_TRUE(NeedsInventory(CopyAt(5), {{JournalName(7, 5, 1), 5'000'000}}, false, 6));
}

TEST(RecoveryTest, KeepsTheFilesOfThePreviousDescription) {
  Catalog previous;
  Catalog current;
  *previous.add_copies() = CopyAt(5);
  *current.add_copies() = CopyAt(9);
  const FileSizes files = {{"descriptions/x", 1},
                           {JournalName(7, 4, 1), 1},
                           {InventoryName(7, 5, 0), 1},
                           {InventoryName(7, 9, 0), 1},
                           {JournalName(8, 9, 1), 1}};
  EXPECT_EQ(UnusedFiles(previous, current, files),
            (Names{JournalName(7, 4, 1), JournalName(8, 9, 1)}));
}

TEST(RecoveryTest, KeepsTheFilesOfADeletedBucketForAWeek) {
  Catalog previous;
  *previous.add_copies() = CopyAt(5);
  for (uint64_t day = 1; day <= 8; ++day) {
    Catalog current;
    RetireCopies(previous, day * 86'400'000, current);
    EXPECT_EQ(UnusedFiles(previous, current, {{InventoryName(7, 5, 0), 1}}).empty(), day < 8);
    previous = current;
  }
}

TEST(RecoveryTest, ReplayingChangesThatTheInventoryHasGivesItsState) {
  KeyState state;
  state.Apply(NullVersion(2));
  state.Apply(NullVersion(1));
  EXPECT_FALSE(state.live.contains(1));
  v1::PendingKey deletion;
  deletion.set_deleted_unix_ms(1);
  state.Apply(deletion);
  EXPECT_TRUE(state.live.empty());
  state.Apply(NullVersion(2));
  EXPECT_TRUE(state.live.contains(2));
  EXPECT_TRUE(state.deleted.empty());
}

TEST(RecoveryTest, LongRemoteNamesStayValidAndDistinct) {
  const s3::StoreRule rule{.destination = "offsite", .remote_prefix = "acme-"};
  const std::string name(62, 'a');
  EXPECT_TRUE(s3::CheckBucketName(rule.RemoteName(name + "1")).ok());
  EXPECT_NE(rule.RemoteName(name + "1"), rule.RemoteName(name + "2"));
  EXPECT_TRUE(s3::ParseStoreRules(s3::EncodeStoreRules({rule})).value().at(0) == rule);
}

}  // namespace
}  // namespace ballast::recovery
