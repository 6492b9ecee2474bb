// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/default_replicas_loop.h"

#include <utility>

#include "common/base/log.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr size_t kFollowVisitsMax = 4096;
constexpr absl::Duration kDamageRetryInterval = absl::Minutes(1);

}  // namespace

void DefaultReplicasLoop::Tick() {
  const ServerDirectory& directory = leader_.fleet.directory();
  if (busy_ || !directory.known() || directory.recalled() ||
      leader_.proposer().feature_level() < kReplicaSourceLevel) {
    return;
  }
  std::optional<mlog::Command> command =
      planner_.Plan(leader_.machine(), directory.registry(), kFollowVisitsMax);
  if (!command.has_value()) {
    if (leader_.Now() >= retry_damaged_at_) {
      retry_damaged_at_ = leader_.Now() + kDamageRetryInterval;
      planner_.RetryDamaged();
    }
    if (changed_ > 0) {
      LogWarning("master.default_replicas_applied",
                 {{"objects", std::exchange(changed_, 0)},
                  {"replicas", directory.settings().default_replicas()}});
    }
    return;
  }
  busy_ = true;
  const mlog::Command::FollowDefaultReplicas& op = command->follow_default_replicas();
  const int keys = op.keys_size() + op.versions_size() + op.deleted_size();
  if (keys == 0) {
    leader_.executor().Post(life_.Guard([this] {
      busy_ = false;
      Tick();
    }));
    return;
  }
  leader_.proposer().Propose(*std::move(command),
                             life_.Guard([this, keys](const absl::StatusOr<mlog::Result>& result) {
                               busy_ = false;
                               if (!result.ok() || result->code() != 0)
                                 return;  // retried on a later tick
                               changed_ += keys;
                               Tick();
                             }));
}

}  // namespace ballast::master
