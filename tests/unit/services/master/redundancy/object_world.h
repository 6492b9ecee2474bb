// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "tests/unit/services/master/leader/heartbeat_world.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {

// A leader with chunk servers and committed objects, all in shard 0. Nothing is repaired.
class ObjectWorld : public HeartbeatWorld {
 protected:
  using Servers = std::vector<uint32_t>;

  explicit ObjectWorld(RepairLimits repair = NoRepair(), const Database& database = {},
                       uint32_t servers = 3)
      : HeartbeatWorld(repair, database) {
    settings_.set_default_replicas(2);
    StartServers(servers);
  }

  void SetDefault(uint32_t replicas) {
    settings_.set_default_replicas(replicas);
    SetRegistry();
    sim_.RunFor(absl::Seconds(1));
  }

  // Writes chunks to these servers and returns the command that commits them.
  mlog::Command Prepare(const std::string& key, uint32_t wanted, ReplicaSource source,
                        const std::vector<Servers>& chunks = {{1}}) {
    mlog::Command begin;
    begin.mutable_begin_write()->set_key(key);
    begin.mutable_begin_write()->set_wanted_replicas(wanted);
    begin.mutable_begin_write()->set_replica_source(source);
    begin.mutable_begin_write()->set_required_replicas(1);
    begin.mutable_begin_write()->set_chunk_count(static_cast<uint32_t>(chunks.size()));
    begin.mutable_begin_write()->set_expiry_ms(TestMachine::kExpiryMs);
    const mlog::Result begun = source == kUnrecorded ? ApplyAsItIs(begin) : Apply(begin);
    mlog::Command seal;
    seal.mutable_seal_chunks()->set_draft_id(begun.draft_id());
    Crc32c crc;
    for (size_t i = 0; i < chunks.size(); ++i) {
      mlog::SealedChunk& chunk = *seal.mutable_seal_chunks()->add_chunks();
      chunk = TestMachine::ToSealed({begun.allocated().first_sequence() + i, i, 1000, 7}, {});
      crc = ConcatCrc32c(crc, Crc32c{7}, 1000);
      for (const uint32_t index : chunks[i]) {
        chunk.add_server_indexes(index);
        server(index).Put(ChunkHandle(chunk.handle()));
      }
    }
    EXPECT_THAT(Apply(seal), Succeeded());
    mlog::Command commit;
    commit.mutable_commit()->set_key(key);
    commit.mutable_commit()->set_draft_id(begun.draft_id());
    commit.mutable_commit()->set_chunk_count(chunks.size());
    commit.mutable_commit()->set_size_bytes(1000 * chunks.size());
    commit.mutable_commit()->set_crc32c(crc.value);
    return commit;
  }
  std::string NewKey() { return KeyIn(0, kShards, 1000 * ++keys_); }
  std::string PutObject(uint32_t wanted, ReplicaSource source,
                        const std::vector<Servers>& chunks = {{1}}) {
    std::string key = NewKey();
    EXPECT_THAT(Apply(Prepare(key, wanted, source, chunks)), Succeeded());
    return key;
  }
  void DeleteObject(const std::string& key) {
    mlog::Command command;
    command.mutable_delete_object()->set_key(key);
    command.mutable_delete_object()->set_grace_ms(TestMachine::kGraceMs);
    EXPECT_THAT(Apply(command), Succeeded());
  }
  ChunkHandle PutAndKeepDeleted() {
    const std::string key = KeyInBucket();
    Apply(Prepare(key, 1, kExplicit));
    const ChunkHandle chunk = FirstChunk(key);
    DeleteIntoUndoWindow(key);
    return chunk;
  }
  const ObjectRecord& ObjectAt(const std::string& key) { return **machine_.FindObject(key); }
  ChunkHandle FirstChunk(const std::string& key) {
    return ChunkHandle(ShardId(0), ObjectAt(key).chunks().front().first);
  }

  static constexpr ReplicaSource kUnrecorded = mlog::REPLICA_SOURCE_UNSPECIFIED;
  static constexpr ReplicaSource kDefault = mlog::REPLICA_SOURCE_DEFAULT;
  static constexpr ReplicaSource kExplicit = mlog::REPLICA_SOURCE_EXPLICIT;

 private:
  // As in an old log: a leader would add the source.
  mlog::Result ApplyAsItIs(const mlog::Command& command) {
    mlog::Entry entry;
    *entry.add_commands() = InSession(command);
    entry.set_stamp_ms(member_.proposer().NowMs());
    mlog::EntryResult results;
    log_.Propose(entry.SerializeAsString(),
                 [&](const auto& applied) { results.ParseFromString(applied.value().result); });
    CHECK(sim_.RunUntilTrue([&] { return results.results_size() == 1; }, absl::Seconds(1)));
    return results.results(0);
  }

  int keys_ = 0;
};

}  // namespace ballast::master
