// SPDX-License-Identifier: Apache-2.0
#include "client/master/metadata_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/outcome.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/error.h"
#include "common/types/key.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// Sessions that may be replaced for one request before something is badly wrong.
constexpr int kSessionsMax = 3;

// A group whose members have all been silent for this many tries may live elsewhere by now.
constexpr int kTriesBeforeRefresh = 6;
// Not during an election, though: the shard controllers may have lost the same machine.
constexpr absl::Duration kElectionMax = absl::Milliseconds(1500);

// A leader that says nothing for so long may have lost its machine: the others know who leads now. If
// it is only slow it gets twice the time at each further try.
constexpr absl::Duration kSilence = absl::Seconds(1);
constexpr int kSilenceDoublingsMax = 6;

// A read waits for its report, and the leader may have been on the same unreachable machine.
constexpr absl::Duration kReportUnreachableTimeout = absl::Milliseconds(100);

// What the last member said is not the point where all were asked.
absl::Status SayIfNobodyLeads(GroupId group, const absl::Status& status) {
  return OutcomeOf(status) != TryOutcome::kFinal && (ReasonOf(status) == v1::REASON_UNSPECIFIED ||
                                                     ReasonOf(status) == v1::REASON_NOT_LEADER)
             ? Annotate(status, absl::StrCat("group ", group.value(),
                                             " has no leader; last master tried: "))
             : status;
}

template <typename Response, typename Request>
absl::StatusOr<Response> AskForVersion(MetadataClient& metadata, Request& request,
                                       std::optional<uint64_t> version_id,
                                       const std::optional<v1::AsOf>& as_of,
                                       const CallControl& control) {
  if (as_of.has_value()) *request.mutable_as_of() = *as_of;
  if (version_id.has_value()) request.set_version_id(*version_id);
  return metadata.Ask<Response>(request, control);
}

}  // namespace

absl::StatusOr<ShardId> MetadataClient::ShardOfKey(absl::string_view key) {
  RETURN_IF_ERROR(ValidateKey(key));
  ASSIGN_OR_RETURN(const uint32_t count, routing_.ShardCount());
  return ballast::ShardOfKey(key, count);
}

void MetadataClient::LearnFrom(const Route& route, const absl::Status& status) {
  const auto detail = DetailOf(status);
  const bool serves =
      detail.has_value() && detail->reason() != v1::REASON_NOT_READY &&
      (detail->reason() != v1::REASON_NOT_LEADER || !detail->leader_address().empty());
  if (!serves && route.shard.has_value()) {
    routing_.LearnServing(*route.shard, GroupId(0));  // it may have arrived at its owner
  }
  if (!detail.has_value()) {
    routing_.Avoid(route);
    routing_.TryFormerOwner(route);
    return;
  }
  switch (detail->reason()) {
    case v1::REASON_NOT_LEADER:
      if (detail->leader_address().empty()) {
        routing_.Avoid(route);
      } else if (!routing_.LearnLeader(route.group, detail->leader_address())) {
        // A leader that is no member of the group as we know it: our configuration is old.
        routing_.Avoid(route);
        routing_.Refresh(route).IgnoreError();
      }
      return;
    case v1::REASON_WRONG_GROUP: {
      const auto learn = [&] {
        return route.shard.has_value() &&
               routing_.LearnServing(*route.shard, GroupId(detail->serving_group()));
      };
      if (!learn()) {
        // No group named, or one that joined after our configuration.
        routing_.Refresh(route).IgnoreError();
        learn();
      }
      return;
    }
    default:
      return;
  }
}

absl::Duration MetadataClient::Patience(const Route& route, int tries) const {
  const double factor = env_.pace.Factor(env_.pacer.Now());
  const absl::Duration longest =
      std::max(rpc_timeout_, std::min(rpc_timeout_ * factor, limits_.total_if_slow));
  return route.alone
             ? longest
             : std::min(longest, kSilence * factor * (1 << std::min(tries, kSilenceDoublingsMax)));
}

absl::Status MetadataClient::CallUntilDone(RetryLoop& loop, const Target& target,
                                           const MethodCall& call, const CallControl& control) {
  std::string named_leader;  // by the last member that said it was not the leader
  while (true) {
    const absl::StatusOr<Route> route = routing_.Find(target);
    if (!route.ok()) {
      if (!loop.AgainUnsent(route.status())) {
        return loop.Explain(route.status());
      }
      continue;
    }
    call.response->Clear();
    const absl::Duration timeout =
        loop.TryTimeout(control.rpc_timeout.value_or(Patience(*route, loop.tries())));
    const SteadyTime begin = env_.pacer.Now();
    const absl::Status status =
        api_.Run(route->address, CallContext{timeout, control.cancel, !route->alone}, call);
    if (status.ok()) {
      // A call with a timeout of its own may be long by nature.
      if (!control.rpc_timeout.has_value()) env_.pace.OnSuccess(begin, env_.pacer.Now());
      return status;
    }
    LearnFrom(*route, status);
    if (const auto detail = DetailOf(status); detail && detail->reason() == v1::REASON_NOT_LEADER) {
      named_leader = detail->leader_address();
    }
    if (IsRefusedSeal(call.request, status) || !loop.Again(status)) {
      if (absl::IsDeadlineExceeded(status) && route->address == named_leader) {
        return loop.Explain(
            Annotate(status, absl::StrCat("the leader of group ", route->group.value(),
                                          " is slow or unreachable: ")));
      }
      return loop.Explain(route->alone ? status : SayIfNobodyLeads(route->group, status));
    }
    if (loop.tries() % kTriesBeforeRefresh == 0 &&
        (route->alone || loop.elapsed() > kElectionMax * env_.pace.Factor(env_.pacer.Now()))) {
      routing_.Refresh(*route).IgnoreError();
    }
  }
}

absl::Status MetadataClient::ForEachGroup(absl::FunctionRef<absl::Status(GroupId)> ask) {
  std::set<GroupId> asked;
  for (size_t before = 0;; before = asked.size()) {
    ASSIGN_OR_RETURN(const std::vector<GroupId> groups, routing_.NewestGroups());
    for (const GroupId group : groups) {
      if (!asked.insert(group).second) {
        continue;
      }
      const absl::Status status = ask(group);
      if (!status.ok() && ReasonOf(status) != v1::REASON_UNKNOWN_GROUP) {
        return status;
      }
    }
    if (asked.size() == before) {
      return absl::OkStatus();
    }
  }
}

absl::Status MetadataClient::Read(const Target& target, const MethodCall& call,
                                  const CallControl& control) {
  RetryLoop loop(env_, control.limits.value_or(limits_), control.cancel);
  const absl::Status status = CallUntilDone(loop, target, call, control);
  if (!status.ok() && control.cancel != nullptr && control.cancel->cancelled()) {
    return absl::CancelledError("cancelled");
  }
  return status;
}

absl::Status MetadataClient::Mutate(ShardId shard, v1::RequestId* id, const MethodCall& call,
                                    const CallControl& control) {
  RetryLoop loop(env_, control.limits.value_or(limits_), control.cancel);
  for (int session = 1;; ++session) {
    ASSIGN_OR_RETURN(*id, BeginRequest(shard, control));
    const absl::Status status = CallUntilDone(loop, Target(shard), call, control);
    identity_.Finish(*id);
    if (status.ok()) {
      return status;
    }
    if (ReasonOf(status) == v1::REASON_SESSION_EXPIRED) {
      identity_.Expire(SessionId(id->session_id()));
      if (!loop.any_unknown() && session < kSessionsMax) {
        continue;  // no earlier try was in doubt: nothing happened, ask anew
      }
      return OutcomeUnknown(status.message());
    }
    if ((OutcomeOf(status) == TryOutcome::kFinal || IsRefusedSeal(call.request, status)) &&
        (!loop.any_unknown() || AnswersTheRequest(status))) {
      return status;
    }
    if (loop.any_unknown()) {
      return OutcomeUnknown(status.message());
    }
    if (control.cancel != nullptr && control.cancel->cancelled()) {
      return absl::CancelledError("cancelled before it took effect");
    }
    return status;
  }
}

void MetadataClient::ReportBadReplica(const v1::ReportBadReplicaRequest& report) {
  const auto route = routing_.Find(Target(ChunkHandle(report.handle()).shard()));
  if (!route.ok()) {
    return;
  }
  v1::ReportBadReplicaResponse response;
  const bool unreachable = report.problem() == v1::ReportBadReplicaRequest::PROBLEM_UNREACHABLE;
  const CallContext context{unreachable ? kReportUnreachableTimeout : kBestEffortTimeout, nullptr,
                            !route->alone};
  api_.Call(route->address, context, report, &response).IgnoreError();
}

absl::StatusOr<v1::StatObjectResponse> MetadataClient::Stat(const std::string& key,
                                                            const CallControl& control) {
  return StatVersion(key, std::nullopt, control);
}

absl::StatusOr<v1::StatObjectResponse> MetadataClient::StatVersion(
    const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
    const std::optional<v1::AsOf>& as_of) {
  v1::StatObjectRequest request;
  request.set_key(key);
  return AskForVersion<v1::StatObjectResponse>(*this, request, version_id, as_of, control);
}

absl::StatusOr<v1::GetObjectResponse> MetadataClient::GetObject(const std::string& key,
                                                                const CallControl& control,
                                                                uint64_t offset_bytes) {
  return GetVersion(key, std::nullopt, control, offset_bytes);
}

absl::StatusOr<v1::GetObjectResponse> MetadataClient::GetVersion(
    const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
    uint64_t offset_bytes, const std::optional<v1::AsOf>& as_of) {
  v1::GetObjectRequest request;
  request.set_key(key);
  request.set_offset_bytes(offset_bytes);
  request.set_with_stripes(true);
  return AskForVersion<v1::GetObjectResponse>(*this, request, version_id, as_of, control);
}

absl::StatusOr<v1::GetObjectResponse> MetadataClient::GetStoredLayout(
    const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
    uint64_t offset_bytes, const std::optional<v1::AsOf>& as_of, uint64_t length_bytes) {
  v1::GetObjectRequest request;
  request.set_key(key);
  request.set_offset_bytes(offset_bytes);
  request.set_length_bytes(length_bytes);
  request.set_with_stripes(true);
  request.set_with_content(true);
  return AskForVersion<v1::GetObjectResponse>(*this, request, version_id, as_of, control);
}

}  // namespace ballast::client
