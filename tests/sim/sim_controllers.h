// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "services/shardctl/core/config_machine.h"
#include "tests/sim/group_log.h"

namespace ballast::testing {

// Three shard controllers as far as configurations go: the real machine on a GroupLog. They crash, start from
// snapshots, and go on believing that they lead. The first group has joined when they are made.
//
// Rules: a command that expected another version than the current one makes no configuration; what a watcher makes
// of any member's deltas is what was committed under that number.
//
// Concurrency: one thread.
class SimControllers {
 public:
  // `groups`: all that may ever join.
  SimControllers(SimScheduler& sim, uint32_t shard_count, std::vector<GroupMembers> groups,
                 std::function<void(const std::string&)> violate);
  ~SimControllers();

  // As committed.
  const shardctl::ConfigTable& table() const { return committed_.configs(); }
  const ShardConfig& current() const { return *table().Find(table().current_version()); }

  // Makes `config` (number 0: none yet) the next one, if a member that believes to lead knows one.
  bool Advance(ShardConfig& config);
  // `done` runs if it is applied; a failure is silence.
  void Finish(const v1::FinishMigrationsRequest& request, std::function<void()> done);

  // Lets time pass until this one of `groups` has joined.
  void Join(size_t group);
  // An operator asks for a join, leave, move, weight or cancel.
  void ChangeAtRandom();
  // What is killed starts again within seconds.
  void FailAtRandom();

 private:
  struct Member;
  using Command = shardctl::ConfigTable::Command;

  void Start(size_t number);
  Member* SomeLeader();
  void Propose(const Command& command, std::function<void()> done);
  void OnCommit(RaftIndex index, const std::string& bytes);

  SimScheduler& sim_;
  const std::vector<GroupMembers> groups_;
  const std::function<void(const std::string&)> violate_;
  shardctl::ConfigMachine committed_;
  GroupLog log_;
  std::vector<std::unique_ptr<Member>> members_;  // null: not running
};

}  // namespace ballast::testing
