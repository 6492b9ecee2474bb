// SPDX-License-Identifier: Apache-2.0
#include "common/raft/log/member_log.h"

#include <memory>

#include "absl/synchronization/notification.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/server/grpc_server.h"

namespace ballast {
namespace {

constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

// Until another voter is known to lead: whoever asks then is sent there at once.
void LookAgain(Executor& executor, RaftLog& log, absl::Duration patience,
               std::shared_ptr<absl::Notification> done) {
  const ReplicatedLog::State state = log.state();
  const bool led = state.role != ReplicatedLog::Role::kLeader && state.leader.has_value();
  if (led || patience <= absl::ZeroDuration()) {
    done->Notify();
    return;
  }
  executor.RunAfter(kLookAgainAfter, [&executor, &log, patience, done] {
    LookAgain(executor, log, patience - kLookAgainAfter, done);
  });
}

}  // namespace

bool HasRoomAt(const std::string& address) {
  const absl::StatusOr<bool> has_room = AskHealth(address, kRoomHealth, absl::Seconds(1));
  return has_room.value_or(absl::IsNotFound(has_room.status()));  // it has never been full
}

void HandOver(Executor& executor, RaftLog& log, absl::Duration patience) {
  const auto done = std::make_shared<absl::Notification>();
  executor.Post([&executor, &log, patience, done] {
    if (log.state().role != ReplicatedLog::Role::kLeader || log.membership()->VoterCount() == 1) {
      done->Notify();
      return;
    }
    log.TransferLeadership();
    LookAgain(executor, log, patience, done);
  });
  done->WaitForNotification();
}

}  // namespace ballast
