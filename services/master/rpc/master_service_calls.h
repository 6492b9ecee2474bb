// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/raft/state_machine.h"
#include "common/rpc/server/direct_call.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"
#include "services/master/leader/objects/object_reads.h"
#include "services/master/leader/objects/write_replies.h"
#include "services/master/maintenance/erasure/bundle_planner.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/objects/rule_table.h"
#include "services/master/metadata/requests.h"
#include "services/master/rpc/master_service.h"

// The ways a call of MasterService goes, for the files that hold its methods.

namespace ballast::master {

using Reactor = MasterService::Reactor;

inline absl::Status FirstError(std::initializer_list<absl::Status> checks) {
  const auto failed = std::ranges::find_if_not(checks, &absl::Status::ok);
  return failed == checks.end() ? absl::OkStatus() : *failed;
}

// The status that step(args...) returns; OK if it returns nothing.
template <typename Step, typename... Args>
absl::Status StatusOfStep(Step& step, const Args&... args) {
  if constexpr (std::is_void_v<decltype(step(args...))>) {
    step(args...);
    return absl::OkStatus();
  } else {
    return step(args...);
  }
}

// The finding of `ballast status`, if there are such objects.
inline std::optional<NodeReport> ReportOf(const LostObjects& lost) {
  constexpr size_t kShownMax = 5;
  if (lost.count == 0) return std::nullopt;
  std::string text = absl::StrCat("a damaged block of the metadata database held the content of ",
                                  lost.count, lost.count == 1 ? " object" : " objects");
  for (size_t i = 0; i < std::min(lost.names.size(), kShownMax); ++i) {
    absl::StrAppend(&text, i == 0 ? ": " : ", ", PrintableKey(lost.names[i]));
  }
  if (lost.names.size() > kShownMax) text += " and more, which 'ballast backup FILE' lists";
  return NodeReport{.code = v1::Finding::CODE_METADATA_DAMAGED,
                    .severity = v1::Finding::SEVERITY_CRITICAL,
                    .text = text,
                    .remedy =
                        "check the disk, and write these objects again or delete them; an "
                        "earlier backup may have them (docs/operations/disks.md#damaged-metadata)"};
}

template <typename Work>
Reactor* MasterService::AsLeader(Context* context, const absl::Status& checked, Work work) {
  // What is malformed is so everywhere; that it is not ready is for a leader to say.
  const bool malformed = ReasonOf(checked) != v1::REASON_NOT_READY;
  return rpcs_.Start(context, malformed ? checked : absl::OkStatus(),
                     MakeError(v1::REASON_OUTCOME_UNKNOWN, "the master is stopping"),
                     [this, checked, work = std::move(work)](UnaryAnswer answer) mutable {
                       absl::Status status = CheckLeading();
                       status.Update(checked);
                       if (status.ok()) {
                         work(std::move(answer));
                       } else {
                         answer.Finish(status);
                       }
                     });
}

template <typename Ask>
Reactor* MasterService::AskLeader(Context* context, const absl::Status& checked, Ask ask) {
  return AsLeader(context, checked, [ask = std::move(ask)](UnaryAnswer answer) mutable {
    answer.Finish(StatusOfStep(ask));
  });
}

template <typename Then>
void MasterService::LeadBehindBarrier(UnaryAnswer answer, Then then) {
  rpcs_.BehindBarrier(std::move(answer),
                      [this, then = std::move(then)](UnaryAnswer behind) mutable {
                        if (const absl::Status leading = CheckLeading(); !leading.ok()) {
                          return behind.Finish(leading);
                        }
                        then(std::move(behind));
                      });
}

template <typename Read>
void MasterService::ReadBehindBarrier(UnaryAnswer answer, Read read) {
  LeadBehindBarrier(std::move(answer), [read = std::move(read)](UnaryAnswer behind) mutable {
    behind.Finish(StatusOfStep(read));
  });
}

template <typename Read>
Reactor* MasterService::ReadAsLeader(Context* context, const absl::Status& checked, Read read) {
  return AsLeader(context, checked, [this, read = std::move(read)](UnaryAnswer answer) mutable {
    ReadBehindBarrier(std::move(answer), std::move(read));
  });
}

template <typename Work>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved on, which 14 does not see here
void MasterService::AfterPrefetch(std::vector<Prefetch> plan, UnaryAnswer answer, Work work) {
  if (plan.empty() || !run_read_) {
    work(std::move(answer));
  } else {
    RunPrefetch(std::move(plan), std::move(answer), std::move(work));
  }
}

// The plan is made behind the barrier, so that a read finds what it has cached before any other call runs.
template <typename Plan, typename Read>
Reactor* MasterService::ReadKeyAsLeader(Context* context, const absl::Status& checked, Plan plan,
                                        Read read) {
  return AsLeader(context, checked, [this, plan, read](UnaryAnswer answer) {
    LeadBehindBarrier(std::move(answer), [this, plan, read](UnaryAnswer behind) {
      std::vector<Prefetch> loads;
      plan(loads);
      AfterPrefetch(std::move(loads), std::move(behind),
                    [read](UnaryAnswer loaded) { loaded.Finish(read()); });
    });
  });
}

template <typename Fill>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved on, which 14 does not see here
void MasterService::Propose(mlog::Command command, UnaryAnswer answer, Fill fill) {
  // A shard that is served elsewhere is told without troubling the log; the machine checks again.
  const auto shard = machine_.Serving(ShardId(command.shard()));
  if (absl::Status allowed =
          shard.ok() ? CheckEncryptsBeforeLogging(**shard, command) : shard.status();
      !allowed.ok()) {
    answer.Finish(allowed);
    return;
  }
  FollowBucket(**shard, view_.policy(), command);
  if (absl::Status there = CheckReplicas(machine_, view_, command); !there.ok()) {
    answer.Finish(there);
    return;
  }
  CountLoad(RequestWeight(command));
  if (member_.leader() != nullptr) leader().spares.OnProposing(command);
  proposer_.Propose(std::move(command), [this, answer = std::move(answer), fill = std::move(fill)](
                                            absl::StatusOr<mlog::Result> result) mutable {
    if (!result.ok()) {
      answer.Finish(rpcs_.WithHint(result.status()));
      return;
    }
    absl::Status status = ToStatus(*result);
    answer.Finish(status.ok() ? StatusOfStep(fill, *result) : status);
  });
}

template <typename MakeCommand, typename Fill>
Reactor* MasterService::Mutate(Context* context, const absl::Status& checked,
                               MakeCommand make_command, Fill fill) {
  mlog::Command command;
  if (checked.ok()) command = make_command();
  return AsLeader(
      context, checked,
      [this, command = std::move(command), fill = std::move(fill)](UnaryAnswer answer) mutable {
        std::vector<Prefetch> plan;
        PlanPrefetch(machine_, command, plan);
        AfterPrefetch(std::move(plan), std::move(answer),
                      [this, command = std::move(command),
                       fill = std::move(fill)](UnaryAnswer loaded) mutable {
                        Propose(std::move(command), std::move(loaded), std::move(fill));
                      });
      });
}

template <typename Request, typename Fill>
Reactor* MasterService::MutateKey(Context* context, const Request& request,
                                  const absl::Status& allowed, Fill fill) {
  const absl::Status checked =
      FirstError({Check(request, machine_.shard_count()), CheckSettingsKnown(), allowed});
  return Mutate(
      context, checked,
      [&] { return ToCommand(machine_.ShardOf(request.key()), request, ContextNow()); },
      std::move(fill));
}

}  // namespace ballast::master
