// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/stored_key.h"

#include <list>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace ballast::s3::importer::minio {
namespace {

Record ObjectRecord(const std::string& id, int64_t time, const std::string& directory = "data") {
  Record record;
  record.id = id;
  record.modified_unix_ns = time;
  record.coding = {directory, 3, 2, 1024, {{1, 10}}, 10};
  return record;
}

Record MarkerRecord(const std::string& id, int64_t time) {
  Record record;
  record.id = id;
  record.modified_unix_ns = time;
  record.is_marker = true;
  return record;
}

// Of a set of five disks.
class QuorumTest : public testing::Test {
 protected:
  void AddDisks(size_t count, std::vector<Record> newest_first) {
    for (size_t i = 0; i < count; ++i) {
      DiskCopy copy;
      for (Record& record : newest_first) {
        record.shard = disks_.size();
        copy.subdirectories.insert(record.coding.data_directory);
      }
      copy.records = newest_first;
      disks_.push_back(copy);
    }
  }

  Versions Resolve(size_t absent = 0) {
    std::vector<const DiskCopy*> copies;
    for (const DiskCopy& copy : disks_) copies.push_back(&copy);
    Versions found = ResolveSet(copies, 5, absent);
    disks_.clear();
    return found;
  }

  // ID@TIME, with "!" for a problem and "?" for a stale id.
  static std::string Text(const Versions& found) {
    std::string text;
    for (const Version& version : found.versions) {
      absl::StrAppend(&text, version.record.id, "@", version.record.modified_unix_ns,
                      version.problem.ok() ? " " : "! ");
    }
    for (const std::string& id : found.stale_ids) absl::StrAppend(&text, id, "? ");
    return text;
  }

  std::list<DiskCopy> disks_;
};

TEST_F(QuorumTest, NeverMixesTheShardsOfTwoWrites) {
  AddDisks(2, {ObjectRecord("null", 2, "unfinished")});
  AddDisks(3, {ObjectRecord("null", 1, "whole")});
  const Versions found = Resolve();
  ASSERT_EQ(Text(found), "null@1 ");
  ASSERT_EQ(found.versions[0].shards.size(), 3);
  for (const ShardSource& shard : found.versions[0].shards) EXPECT_EQ(shard.directory, "/whole");

  AddDisks(2, {ObjectRecord("null", 1, "one")});
  AddDisks(2, {ObjectRecord("null", 1, "other")});
  EXPECT_EQ(Text(Resolve()), "null@1! ");
}

TEST_F(QuorumTest, AVersionIsStaleOnlyIfEnoughDisksContradictIt) {
  AddDisks(2, {MarkerRecord("m", 3), ObjectRecord("b", 2), ObjectRecord("a", 1)});
  AddDisks(3, {ObjectRecord("a", 1)});
  EXPECT_EQ(Text(Resolve()), "a@1 b? m? ");

  AddDisks(2, {MarkerRecord("m", 3), ObjectRecord("b", 2), ObjectRecord("a", 1)});
  AddDisks(2, {ObjectRecord("a", 1)});
  EXPECT_EQ(Text(Resolve()), "a@1 b@2! m@3! ");
}

TEST_F(QuorumTest, TellsTheRemainsOfADeletionFromLostDisks) {
  for (const size_t absent : {2, 3}) {
    AddDisks(2, {ObjectRecord("null", 1)});
    const Version version = Resolve(absent).versions.at(0);
    EXPECT_TRUE(absl::IsDataLoss(version.problem));
    EXPECT_EQ(version.is_dangling, absent == 3);
  }
}

TEST_F(QuorumTest, ADiskHasOneVote) {
  AddDisks(1, {MarkerRecord("m", 1), MarkerRecord("m", 1), MarkerRecord("m", 1)});
  EXPECT_EQ(Text(Resolve()), "m@1! ");
}

TEST_F(QuorumTest, TakesTheLockThatMostDisksHave) {
  Record held = ObjectRecord("a", 1);
  held.user["x-amz-object-lock-legal-hold"] = "ON";
  AddDisks(2, {ObjectRecord("a", 1)});
  AddDisks(3, {held});
  EXPECT_EQ(Resolve().versions.at(0).record.user, held.user);
}

TEST_F(QuorumTest, NamesTieredVersionsAndHidesDeletedOnes) {
  Record tiered = ObjectRecord("tiered", 1);
  tiered.system["transition-status"] = "complete";
  Record deleted = ObjectRecord("deleted", 2);
  deleted.system["purgestatus"] = "arn=PENDING;";
  AddDisks(5, {deleted, tiered});
  const Versions found = Resolve();
  ASSERT_EQ(Text(found), "tiered@1! ");
  EXPECT_TRUE(absl::IsUnimplemented(found.versions[0].problem));
}

TEST_F(QuorumTest, MergesPoolsByIdAndTime) {
  AddDisks(5, {ObjectRecord("c", 5), ObjectRecord("null", 2), ObjectRecord("a", 1)});
  Versions all = Resolve();
  AddDisks(5, {ObjectRecord("null", 4), MarkerRecord("b", 3), ObjectRecord("a", 1)});
  MergeVersions(Resolve(), all);
  EXPECT_EQ(Text(all), "a@1 b@3 null@4 c@5 ");
}

}  // namespace
}  // namespace ballast::s3::importer::minio
