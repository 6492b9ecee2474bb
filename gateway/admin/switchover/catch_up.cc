// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/catch_up.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/env/clock.h"
#include "gateway/admin/standby/progress.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/integration_rules.h"

namespace ballast::admin::switchover {
namespace {

constexpr uint32_t kChangesPollMs = 1000;
// Keys can fail until the peer has received the settings.
constexpr absl::Duration kObstacleTimeout = absl::Seconds(30);
// Longer than the delay between two attempts to send the settings.
constexpr absl::Duration kArrivalTimeout = absl::Seconds(15);
constexpr absl::Duration kArrivalPoll = absl::Milliseconds(200);

absl::Status IncompleteCopy(const std::string& reason, const char* command) {
  return absl::FailedPreconditionError(
      absl::StrCat("the copy is incomplete: ", PrintableText(reason), "; see 'ballast replicate ",
                   command, "'"));
}

absl::StatusOr<api::ReplicationStatus> StatusWithErrors(Call& call,
                                                        const std::string& destination) {
  api::GetReplicationRequest request;
  request.set_with_errors(true);
  request.set_destination(destination);
  ASSIGN_OR_RETURN(const s3::BoundTargets found,
                   s3::FindTargets(call.client, {.destination = destination}));
  // The method takes a store without replicated buckets for one without a rule.
  if (absl::c_all_of(found.targets, [](const auto& one) { return one.target.rules.empty(); })) {
    api::ReplicationStatus status;
    RETURN_IF_ERROR(standby::AddProgress(call.client, destination, 0, status).status());
    return status;
  }
  return CallHere<api::ReplicationStatus>(call, request);
}

// Whether something has yet to arrive, or has failed and will be tried again.
bool IsStillArriving(const api::ReplicationStatus& status) {
  const auto has_keys_left = [](const api::ReplicationProgress& target) {
    return target.state() == "first_copy" || target.state() == "failing" ||
           !target.destination_error().empty();
  };
  const auto has_settings_left = [](const api::SettingsProgress& settings) {
    return settings.state() == "pending" || settings.state() == "failing";
  };
  return absl::c_any_of(status.targets(), has_keys_left) ||
         absl::c_any_of(status.settings(), has_settings_left);
}

// A new bucket takes a moment to reach the copy, and an error stays until the next attempt.
absl::StatusOr<api::ReplicationStatus> AwaitArrivals(Call& call, const std::string& destination,
                                                     Report report) {
  const SteadyTime end = RealClock().SteadyNow() + std::min(call.timeout / 2, kArrivalTimeout);
  while (true) {
    ASSIGN_OR_RETURN(api::ReplicationStatus status, StatusWithErrors(call, destination));
    if (!IsStillArriving(status) || RealClock().SteadyNow() >= end) return status;
    RETURN_IF_ERROR(report(api::SwitchProgress()));
    if (call.cancel.WaitFor(kArrivalPoll)) return absl::CancelledError("interrupted");
  }
}

// What cannot be repaired is mostly an older version that the peer had deleted. It stays in this store.
absl::Status RepairCopy(Session& session) {
  api::VerifyReplicationRequest request;
  request.set_destination(session.record.destination());
  request.set_repair(true);
  request.set_keep_complete(true);
  return FollowHere<api::VerifyReplicationResponse>(
      session.call, request, [&](const api::VerifyReplicationResponse& one) {
        const uint64_t left = one.missing_keys() + one.different_keys() - one.repaired_keys();
        if (!one.done() || left == 0) return session.KeepAlive();
        return Warn(
            session.report,
            absl::StrCat(
                "bucket '", one.bucket(), "': ", left,
                " key(s) have versions that cannot be sent back; they stay in the other store"));
      });
}

}  // namespace

absl::Status CheckCopy(Call& call, const std::string& destination, Report report) {
  ASSIGN_OR_RETURN(const api::ReplicationStatus status, AwaitArrivals(call, destination, report));
  if (const std::string obstacle = ObstacleOf(status); !obstacle.empty())
    return IncompleteCopy(obstacle, "status");
  for (const api::SettingsProgress& settings : status.settings()) {
    for (const std::string& warning : settings.warnings()) {
      // PlanWarnings has the current state of these.
      if (!absl::StrContains(warning, s3::config::kLacksIntegrations))
        RETURN_IF_ERROR(Warn(report, warning));
    }
  }
  if (status.targets().empty()) return absl::OkStatus();
  if (!status.has_complete_unix_ms())
    return IncompleteCopy("the first copy or a repair is still running", "wait");
  api::VerifyReplicationRequest request;
  request.set_destination(destination);
  request.set_keep_complete(true);  // a refused switch changes nothing
  return FollowHere<api::VerifyReplicationResponse>(
      call, request, [&](const api::VerifyReplicationResponse& one) {
        for (const auto& difference : one.differences()) {
          if (difference.kind() == "extra") continue;
          return IncompleteCopy(
              absl::StrCat(one.bucket(), "/", difference.key(), ": ", difference.detail()),
              "verify --repair");
        }
        return report(api::SwitchProgress());
      });
}

absl::StatusOr<bool> AwaitChanges(Session& session, absl::Duration limit) {
  const SteadyTime begun = RealClock().SteadyNow();
  SteadyTime unobstructed = begun;
  api::WaitForReplicationRequest request;
  request.set_destination(session.record.destination());
  request.set_wait_ms(kChangesPollMs);
  request.set_skip_description(true);
  while (RealClock().SteadyNow() - begun < limit) {
    ASSIGN_OR_RETURN(const auto response,
                     CallHere<api::WaitForReplicationResponse>(session.call, request));
    if (response.complete()) return true;
    request.set_unix_ms(response.unix_ms());
    RETURN_IF_ERROR(session.KeepAlive());
    if (limit != absl::InfiniteDuration()) continue;  // the errors can take seconds
    ASSIGN_OR_RETURN(const auto status, StatusWithErrors(session.call, request.destination()));
    const std::string obstacle = ObstacleOf(status);
    if (obstacle.empty()) {
      unobstructed = RealClock().SteadyNow();
    } else if (RealClock().SteadyNow() - unobstructed >
               std::min(session.call.timeout, kObstacleTimeout)) {
      return IncompleteCopy(obstacle, "status");
    }
  }
  return false;
}

absl::Status CatchUp(Session& session, const StepRequest& request) {
  RETURN_IF_ERROR(AwaitChanges(session, absl::InfiniteDuration()).status());
  api::PruneCopyRequest prune;
  prune.set_destination(session.record.destination());
  RETURN_IF_ERROR(FollowHere<api::PruneCopyResponse>(
      session.call, prune, [&](const api::PruneCopyResponse& one) {
        if (!one.done() || one.locked_keys() == 0) return session.KeepAlive();
        return Warn(session.report, absl::StrCat("bucket '", one.bucket(),
                                                 "': locks keep deleted or unsent versions of ",
                                                 one.locked_keys(), " key(s)"));
      }));
  // A switch has compared the stores before its first change.
  if (request.command() != kReturn) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto status, StatusWithErrors(session.call, prune.destination()));
  return status.targets().empty() ? absl::OkStatus() : RepairCopy(session);
}

}  // namespace ballast::admin::switchover
