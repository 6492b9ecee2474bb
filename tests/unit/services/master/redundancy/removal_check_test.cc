// SPDX-License-Identifier: Apache-2.0
// What the removal of servers waits for, and what it gives up.
#include "services/master/maintenance/balance/removal_check.h"

#include <algorithm>
#include <set>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "tests/unit/services/master/redundancy/object_world.h"

namespace ballast::master {
namespace {

class RemovalCheckTest : public ObjectWorld {
 protected:
  v1::CheckRemovalResponse CostOf(uint32_t removed) {
    for (const auto& disk : servers_) disk->Beat(kShards);
    sim_.RunFor(absl::Milliseconds(10));
    RemovalCheck check({ServerIndex(removed)});
    const auto reports = [this](ShardId shard) { return leader().fleet.ReportsOf(shard); };
    while (check.Step(machine_, leader().fleet.Servers(), reports, 1)) {
    }
    return check.result();
  }
  ChunkHandle UploadPart(const Servers& holders) {
    mlog::Command upload;
    upload.mutable_begin_upload()->set_key(KeyOfShardZero());
    upload.mutable_begin_upload()->set_wanted_replicas(3);
    upload.mutable_begin_upload()->set_required_replicas(1);
    upload.mutable_begin_upload()->set_expiry_ms(TestMachine::kExpiryMs);
    mlog::Command begin;
    begin.mutable_begin_write()->set_key(KeyOfShardZero());
    begin.mutable_begin_write()->set_upload_id(Apply(upload).draft_id());
    begin.mutable_begin_write()->set_part_number(1);
    begin.mutable_begin_write()->set_wanted_replicas(3);
    begin.mutable_begin_write()->set_required_replicas(1);
    begin.mutable_begin_write()->set_chunk_count(1);
    begin.mutable_begin_write()->set_expiry_ms(TestMachine::kExpiryMs);
    const mlog::Result begun = Apply(begin);
    const ChunkHandle chunk(ShardId(0), begun.allocated().first_sequence());
    for (const uint32_t index : holders) server(index).Put(chunk);
    Seal({begun.draft_id(), chunk}, holders);
    mlog::Command finish;
    finish.mutable_finish_part()->set_draft_id(begun.draft_id());
    finish.mutable_finish_part()->set_size_bytes(1000);
    finish.mutable_finish_part()->set_crc32c(7);
    finish.mutable_finish_part()->set_chunk_count(1);
    EXPECT_THAT(Apply(finish), Succeeded());
    return chunk;
  }
};

TEST_F(RemovalCheckTest, ObjectsThatCanBeRestoredAreShortButNeverLost) {
  const ChunkHandle first = PutAndKeepDeleted();
  PutAndKeepDeleted();
  EXPECT_EQ(CostOf(1).chunks_short(), 2u);
  EXPECT_EQ(CostOf(1).chunks_lost(), 0u);
  EXPECT_EQ(CostOf(2).chunks_short(), 0u);
  server(2).Put(first);
  EXPECT_EQ(CostOf(1).chunks_short(), 1u);
}

TEST_F(RemovalCheckTest, ObjectsThatCannotBeRestoredDoNotCount) {
  DeleteObject(PutObject(1, kExplicit));
  EXPECT_EQ(CostOf(1).chunks_short(), 0u);
}

TEST_F(RemovalCheckTest, APartOfAnUploadNeedsNoMoreCopiesThanServersStay) {
  const ChunkHandle chunk = UploadPart({1, 2});
  UploadPart({1, 2});
  EXPECT_EQ(CostOf(1).chunks_short(), 2u);
  server(3).Put(chunk);
  EXPECT_EQ(CostOf(1).chunks_short(), 1u);
}

class RemovalOfSeveralTest : public ObjectWorld {
 protected:
  static constexpr uint32_t kServers = 6;
  RemovalOfSeveralTest() : ObjectWorld(NoRepair(), {}, kServers) {}
};

TEST_F(RemovalOfSeveralTest, TheObjectsGivenUpAreThoseWithAChunkOnNoOtherServer) {
  constexpr uint64_t kSeed = 28;
  Rng rng(kSeed);
  std::vector<std::vector<Servers>> objects(60);
  for (std::vector<Servers>& chunks : objects) {
    chunks.resize(rng.Between(1, 4));
    const uint64_t copies = rng.Between(1, 3);
    for (Servers& chunk : chunks) {
      std::set<uint32_t> holders;
      while (holders.size() < copies)
        holders.insert(static_cast<uint32_t>(rng.Between(1, kServers)));
      chunk.assign(holders.begin(), holders.end());
    }
    PutObject(static_cast<uint32_t>(copies), kExplicit, chunks);
  }
  for (const auto& disk : servers_) disk->Beat(kShards);
  sim_.RunFor(absl::Milliseconds(10));
  for (uint32_t chosen = 1; chosen < 1u << kServers; ++chosen) {
    const auto is_chosen = [chosen](uint32_t index) { return (chosen >> (index - 1) & 1) != 0; };
    const auto is_lost = [&](const Servers& chunk) {
      return std::ranges::all_of(chunk, is_chosen);
    };
    const auto expected = std::ranges::count_if(
        objects, [&](const auto& chunks) { return std::ranges::any_of(chunks, is_lost); });
    std::set<ServerIndex> servers;
    for (uint32_t index = 1; index <= kServers; ++index) {
      if (is_chosen(index)) servers.emplace(index);
    }
    RemovalCheck check(servers);
    const auto reports = [this](ShardId shard) { return leader().fleet.ReportsOf(shard); };
    while (check.Step(machine_, leader().fleet.Servers(), reports, rng.Between(1, 20))) {
    }
    EXPECT_EQ(check.result().objects_lost(), static_cast<uint64_t>(expected))
        << "seed " << kSeed << ", servers " << chosen;
  }
}

}  // namespace
}  // namespace ballast::master
