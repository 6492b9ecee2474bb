// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/master/metadata/master_machine.h"

namespace ballast::testing {

// What the committed logs of groups 1, 2, ... say together. Of each shard the word is that of its *holder*: the
// group that serves it, or did so last.
//
// Rules, checked with each entry:
//   * configurations are applied in order, none skipped
//   * at most one group serves a shard
//   * the holder keeps the shard until another group serves it
//   * what that one begins to serve is what the holder has, by a scan of both
//   * a group that owns a shard goes on owning it until a configuration is applied
//
// Concurrency: one thread.
class CommittedLogs {
 public:
  CommittedLogs(size_t groups, uint32_t shard_count);

  // Returns the rule that this breaks; empty: none.
  std::string Apply(size_t group, RaftIndex index, absl::string_view command);

  const master::MasterMachine& of_group(size_t group) const { return *machines_[group]; }
  uint32_t shard_count() const { return static_cast<uint32_t>(holders_.size()); }
  // How often a shard has changed its holder.
  uint64_t migrations() const { return migrations_; }

  // As MasterMachine's, but also while a shard is frozen.
  const master::Shard* FindShard(ShardId id) const;
  template <typename Fn>
  void ForEachShard(Fn&& fn) const {
    for (uint32_t id = 0; id < shard_count(); ++id) {
      if (const master::Shard* const shard = FindShard(ShardId(id))) fn(*shard);
    }
  }
  std::optional<const master::ChunkRecord> StoredChunk(ChunkHandle handle) const;
  bool IsReferenced(ChunkHandle handle) const;
  bool IsProvableGarbage(ChunkHandle handle) const;
  // Null if there is none.
  const master::ObjectRecord* FindObject(absl::string_view key) const;

 private:
  struct Holder {
    size_t group = 0;  // the first one to join gets all shards
    bool owns = false;
  };
  std::string Check(size_t group, const master::Shard& shard, bool reconfigured);

  std::vector<std::unique_ptr<master::MasterMachine>> machines_;
  std::vector<Holder> holders_;  // by shard
  uint64_t migrations_ = 0;
};

}  // namespace ballast::testing
