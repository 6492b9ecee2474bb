// SPDX-License-Identifier: Apache-2.0
#include "common/raft/log/member_log.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/server/grpc_server.h"
#include "common/types/error.h"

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

namespace {

using MachineMaker = std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>;

// Opens the log of a lone voter, has it put everything into a snapshot, and closes it.
absl::Status SnapshotAll(FileSystem& fs, RaftLogOptions options, StateMachine& machine) {
  const std::unique_ptr<Executor> owner = MakeThreadExecutor("grow");
  std::unique_ptr<Executor> disk = MakeThreadExecutor("grow-disk");
  LoopbackTransport transport;
  absl::Notification ended;
  absl::Status status;
  const auto end = [&](const absl::Status& reason) {  // on the owner; the first one counts
    if (!ended.HasBeenNotified()) {
      status = reason;
      ended.Notify();
    }
  };
  options.waits_for_room = false;
  options.raises_feature_level = false;
  options.on_failure = end;
  ASSIGN_OR_RETURN(
      std::unique_ptr<RaftLog> log,
      RaftLog::Open(std::move(options), RealClock(), *owner, *disk, *disk, fs, transport, machine));
  RunAndWait(*owner, [&] {
    log->SetRoleObserver([&](const ReplicatedLog::State& state) {
      if (state.role != ReplicatedLog::Role::kLeader) {
        return;
      }
      // Everything is applied. Twice, since the first may join one that began before that.
      log->TakeSnapshot([&](const absl::Status& taken) {
        if (taken.ok()) {
          log->TakeSnapshot(end);
        } else {
          end(taken);
        }
      });
    });
  });
  ended.WaitForNotification();
  RunAndWait(*owner, [&] { log.reset(); });
  disk.reset();
  return status;
}

// Voters are the caller's mistake; all else is the disk's.
absl::Status WithRemedy(const absl::Status& status, const std::string& folder) {
  if (status.ok() || absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status)) {
    return status;
  }
  return absl::Status(
      status.code(),
      absl::StrCat("the group in ", folder, " was not expanded: ", status.message(),
                   "; check that its disk is writable and has free space, then try again"));
}

absl::Status Grow(FileSystem& fs, const std::string& folder, const MemberFolder& member,
                  const std::vector<MasterEndpoint>& voters, const MachineMaker& make_machine) {
  MemberIdentity alone = member.identity();
  alone.voters = {{alone.node, alone.address()}};
  MemberIdentity grown = alone;
  grown.voters = voters;
  if (member.identity().voters.size() == 1) {
    const std::unique_ptr<StateMachine> machine = make_machine(alone);
    RETURN_IF_ERROR(SnapshotAll(fs, LogOptionsOf(alone, member.log_folder()), *machine));
    RETURN_IF_ERROR(ChangeVoters(fs, folder, alone, voters));
  }
  return RaftLog::Grow(fs, LogOptionsOf(alone, member.log_folder()),
                       LogOptionsOf(grown, member.log_folder()));
}

}  // namespace

absl::Status GrowMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::vector<std::string>& voters,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine) {
  ASSIGN_OR_RETURN(const std::vector<MasterEndpoint> grown, ParseVoters(voters));
  ASSIGN_OR_RETURN(const std::unique_ptr<MemberFolder> member,
                   MemberFolder::Open(fs, folder, service));
  const MemberIdentity& identity = member->identity();
  if (grown.size() == 1) {
    return InvalidArgument("a group can be expanded to 3 or 5 voters: specify all of them");
  }
  if (identity.format == kMemberFormatMembership) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the members of the group in ", folder, " were changed online: use 'ballast member add'"));
  }
  if (identity.voters.size() > 1 && identity.voters != grown) {
    return absl::FailedPreconditionError(
        absl::StrCat("the group in ", folder, " has ", identity.voters.size(), " other voters"));
  }
  return WithRemedy(Grow(fs, folder, *member, grown, make_machine), folder);
}

}  // namespace ballast
