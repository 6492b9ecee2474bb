// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "protos/common.pb.h"
#include "services/master/metadata/master_machine.h"
#include "tests/support/mem_file_system.h"

namespace ballast::testing {

// Two master groups, of which one serves all shards. Each has a member with tables in memory and one with a database.
// `fail(rule, text)` is called if they ever differ, or if a shard cannot be read back.
class HistoryGroups {
 public:
  static constexpr uint32_t kShards = 2;
  using Fail = std::function<void(const std::string& rule, const std::string& text)>;

  explicit HistoryGroups(Fail fail);

  // The members of the serving group.
  const master::MasterMachine& machine(bool stored) const {
    return *serving().members.at(stored ? 1 : 0);
  }
  uint64_t group_time_ms() const { return now_ms + serving().offset_ms; }

  master::mlog::Result Apply(const master::mlog::Command& command) {
    return ApplyTo(groups_.at(owner_), command);
  }
  // A new request of the shard's session.
  v1::RequestId NextRequest(ShardId shard);

  // Both members start again, from images and from a checkpoint.
  void Restart();
  // Migrates all shards to the other group. `meanwhile` runs after their images were taken.
  void Migrate(const std::function<void()>& meanwhile);

  using Backup = std::vector<std::string>;  // by shard
  Backup Save() const;
  // Requires: no migration since the backup.
  void Restore(const Backup& backup, uint64_t unix_ms);

  uint64_t now_ms = 1000;

 private:
  struct Group {
    MemFileSystem files;
    std::array<std::unique_ptr<master::MasterMachine>, 2> members;
    uint64_t index = 0;
    uint64_t offset_ms = 0;
  };
  const Group& serving() const { return groups_.at(owner_); }
  master::mlog::Result ApplyTo(Group& group, const master::mlog::Command& command);
  void Configure(size_t owner);
  void Load(master::MasterMachine& member, const std::map<std::string, std::string>& images);

  Fail fail_;
  std::array<Group, 2> groups_;
  size_t owner_ = 0;
  uint64_t version_ = 0;
  std::map<ShardId, uint64_t> sessions_;
  uint64_t sequence_ = 0;
};

}  // namespace ballast::testing
