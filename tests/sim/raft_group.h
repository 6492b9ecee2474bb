// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/raft/log/raft_log.h"
#include "tests/sim/chunks/lost_disks.h"
#include "tests/sim/sim_group.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/sim_scheduler.h"

namespace ballast::testing {

// A group of real RaftLogs, each on a disk of its own that outlives its process, over whatever
// network the world has. What is committed is learned from what the members apply.
//
// A member that starts finds its disk as after a power loss, or after the end of its process alone.
class RaftGroup final : public SimGroup {
 public:
  struct World {
    // Runs `deliver` later, or never.
    std::function<void(size_t from, size_t to, Task deliver)> send;
    std::function<void(RaftIndex, absl::string_view command)> on_commit;
    // The member's log has failed and its process should end; not called from within the log.
    std::function<void(size_t member)> on_failure;
    std::function<void(const std::string& what)> violate;
  };

  RaftGroup(SimScheduler& sim, uint64_t seed, size_t members, World world);
  ~RaftGroup() override;

  std::unique_ptr<ReplicatedLog> Open(size_t member, Executor& owner,
                                      std::unique_ptr<Executor> disk,
                                      StateMachine& machine) override;
  std::optional<size_t> leader() const override;
  void ForceElection() override;
  void TakeSnapshotOf(size_t member) override;

  // --- disks ---
  // The member's disk is lost, and an operator formats a new folder under its node id before it
  // starts again: whoever calls this ends its process now. False, and nothing happens, where no
  // system could survive it.
  bool LoseDisk(size_t member);
  // The next few disk operations of its process are the last ones.
  void FailDiskSoon(size_t member);
  // The disk has room for `bytes` more; none: as much as it wants.
  void SetRoom(size_t member, std::optional<uint64_t> bytes);
  void SetLatency(size_t member, absl::Duration latency_max);

 private:
  class Voter;
  struct Member {
    std::unique_ptr<MemFileSystem> fs;
    uint64_t starts = 0;
    bool lost = false;
    bool may_fail = false;   // by our own doing
    Voter* voter = nullptr;  // null: not running
  };
  // What a member made of a committed command.
  struct Applied {
    std::string command;
    std::string result;
  };

  RaftLogOptions OptionsOf(size_t member);
  void Format(size_t member);
  void Deliver(size_t from, size_t to, const std::string& envelope);
  void OnFailure(size_t member, const absl::Status& status);
  // Before a member applies it, and after.
  void OnCommand(RaftIndex index, absl::string_view command);
  void OnResult(RaftIndex index, const std::string& result);

  SimScheduler& sim_;
  const uint64_t seed_;
  const World world_;
  const std::shared_ptr<RaftGroup*> alive_;
  std::vector<std::unique_ptr<MemFileSystem>> old_disks_;  // tasks under way may still have them
  std::vector<Member> members_;
  LostDisks lost_disks_;
  std::map<RaftIndex, Applied> applied_;
};

}  // namespace ballast::testing
