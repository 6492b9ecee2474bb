// SPDX-License-Identifier: Apache-2.0
#include "client/master/metadata_client.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/master/writer_scope.h"
#include "client/outcome.h"
#include "common/env/optional_thread.h"
#include "common/routing/shard_router.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"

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
// master_service.proto: MoveReplicasRequest.
constexpr size_t kMovesPerCallMax = 1024;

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

absl::StatusOr<v1::StatObjectResponse> MetadataClient::StatVersion(
    const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
    const std::optional<v1::AsOf>& as_of) {
  v1::StatObjectRequest request;
  request.set_key(key);
  return AskForVersion<v1::StatObjectResponse>(*this, request, version_id, as_of, control);
}

absl::StatusOr<v1::GetObjectResponse> MetadataClient::GetObject(const std::string& key,
                                                                const CallControl& control) {
  v1::GetObjectRequest request;
  request.set_key(key);
  request.set_with_stripes(true);
  return Ask<v1::GetObjectResponse>(request, control);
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

// Moves of replicas: long calls that are not repeated when their answer is lost.

struct MetadataClient::MoveState {
  struct Item {
    v1::MoveReplicasRequest::Move move;
    bool done = false;
    MoveOutcome outcome;
  };
  std::vector<Item> items;

  void Finish(size_t i, absl::Status status, uint64_t bytes_copied = 0) {
    items[i].done = true;
    items[i].outcome = {std::move(status), bytes_copied};
  }
};

std::vector<MoveOutcome> MetadataClient::MoveReplicas(
    std::vector<v1::MoveReplicasRequest::Move> moves, absl::Duration call_timeout,
    const CallControl& control) {
  MoveState state;
  for (v1::MoveReplicasRequest::Move& move : moves) {
    state.items.emplace_back().move = std::move(move);
  }
  RetryLoop loop(env_, control.limits.value_or(limits_), control.cancel);
  absl::Status status = RunMoveRound(state, call_timeout, control);
  while (!status.ok() && loop.AgainUnsent(status)) {
    status = RunMoveRound(state, call_timeout, control);
  }
  std::vector<MoveOutcome> outcomes;
  outcomes.reserve(state.items.size());
  for (size_t i = 0; i < state.items.size(); ++i) {
    if (!state.items[i].done) {
      state.Finish(i, loop.Explain(status));
    }
    outcomes.push_back(std::move(state.items[i].outcome));
  }
  return outcomes;
}

// Calls for every group with moves that are not done, the groups beside each other. OK when all are
// done; otherwise an error that tells the retry policy how long to wait.
absl::Status MetadataClient::RunMoveRound(MoveState& state, absl::Duration call_timeout,
                                          const CallControl& control) {
  absl::Status worst;
  std::map<GroupId, std::vector<size_t>> by_group;
  for (size_t i = 0; i < state.items.size(); ++i) {
    if (state.items[i].done) {
      continue;
    }
    const auto route = routing_.Find(Target(ChunkHandle(state.items[i].move.handle()).shard()));
    if (route.ok()) {
      by_group[route->group].push_back(i);
    } else if (OutcomeOf(route.status()) == TryOutcome::kFinal) {
      state.Finish(i, route.status());
    } else {
      worst = route.status();
    }
  }
  std::vector<absl::Status> statuses(by_group.size());
  RunInParallel(by_group.size(), [&](size_t i) {
    const auto& [group, indexes] = *std::next(by_group.begin(), static_cast<std::ptrdiff_t>(i));
    for (size_t begin = 0; begin < indexes.size(); begin += kMovesPerCallMax) {
      const size_t end = std::min(begin + kMovesPerCallMax, indexes.size());
      statuses[i].Update(CallMoves(state, {indexes.begin() + begin, indexes.begin() + end}, group,
                                   CallContext{call_timeout, control.cancel}));
    }
  });
  for (const absl::Status& status : statuses) {
    worst.Update(status);
  }
  return worst;
}

// One call. OK if its moves are done, however they ended; otherwise those that are not were not begun.
absl::Status MetadataClient::CallMoves(MoveState& state, const std::vector<size_t>& indexes,
                                       GroupId group, const CallContext& context) {
  if (context.cancel != nullptr && context.cancel->cancelled()) {
    for (const size_t i : indexes) {
      state.Finish(i, absl::CancelledError("cancelled before it began"));
    }
    return absl::OkStatus();
  }
  absl::StatusOr<Route> found = routing_.Find(Target(group));
  if (!found.ok()) {
    return GroupLeft(found.status());
  }
  Route& route = *found;
  v1::MoveReplicasRequest request;
  for (const size_t i : indexes) {
    *request.add_moves() = state.items[i].move;
  }
  v1::MoveReplicasResponse response;
  absl::Status status = api_.Call(route.address, context, request, &response);
  if (status.ok() && response.outcomes_size() != static_cast<int>(indexes.size())) {
    status = absl::InternalError("the master returned the wrong number of move results");
  }
  if (status.ok()) {
    absl::Status waiting;
    for (size_t n = 0; n < indexes.size(); ++n) {
      const auto& outcome = response.outcomes(static_cast<int>(n));
      const absl::Status one = StatusOf(outcome);
      const v1::Reason reason = ReasonOf(one);
      if (reason == v1::REASON_WRONG_GROUP || reason == v1::REASON_NOT_READY) {
        // The chunk's shard is on its way to another group, or there already.
        route.shard = ChunkHandle(state.items[indexes[n]].move.handle()).shard();
        LearnFrom(route, one);
        waiting = one;
        continue;
      }
      state.Finish(indexes[n], one, outcome.bytes_copied());
    }
    return waiting;
  }
  LearnFrom(route, status);
  const TryOutcome outcome = OutcomeOf(status);
  if (outcome == TryOutcome::kNotExecuted) {
    return status;
  }
  for (const size_t i : indexes) {
    state.Finish(i, outcome == TryOutcome::kUnknown ? OutcomeUnknown(status.message()) : status);
  }
  return absl::OkStatus();
}

std::optional<v1::RequestId> RequestIdentity::Begin(ShardId shard) {
  absl::MutexLock lock(&mu_);
  const auto it = sessions_.find(shard);
  if (it == sessions_.end()) {
    return std::nullopt;
  }
  Session& session = it->second;
  if (session.incomplete.empty()) session.previous_use = std::exchange(session.last_use, ++uses_);
  const uint64_t sequence = session.next_sequence++;
  session.incomplete.insert(sequence);
  v1::RequestId request;
  request.set_session_id(session.id.value());
  request.set_sequence(sequence);
  request.set_first_incomplete(*session.incomplete.begin());
  request.set_writer(WriterScope::Current());
  return request;
}

void RequestIdentity::Finish(const v1::RequestId& request) {
  absl::MutexLock lock(&mu_);
  const SessionId id(request.session_id());
  const auto it = sessions_.find(ShardOf(id));
  if (it != sessions_.end() && it->second.id == id) {
    it->second.incomplete.erase(request.sequence());
  }
}

bool RequestIdentity::Adopt(ShardId shard, SessionId session) {
  absl::MutexLock lock(&mu_);
  return sessions_.try_emplace(shard, Session{session, 1, {}, uses_}).second;
}

void RequestIdentity::Expire(SessionId session) {
  absl::MutexLock lock(&mu_);
  const auto it = sessions_.find(ShardOf(session));
  if (it != sessions_.end() && it->second.id == session) {
    const uint64_t idle_since = it->second.previous_use;
    sessions_.erase(it);
    std::erase_if(sessions_, [idle_since](const auto& other) {
      return other.second.incomplete.empty() && other.second.last_use <= idle_since;
    });
  }
}

std::set<ShardId> RequestIdentity::Shards() {
  absl::MutexLock lock(&mu_);
  return std::ranges::to<std::set>(std::views::keys(sessions_));
}

std::vector<SessionId> RequestIdentity::TakeAll() {
  absl::MutexLock lock(&mu_);
  std::vector<SessionId> ids;
  for (const auto& [shard, session] : sessions_) {
    ids.push_back(session.id);
  }
  sessions_.clear();
  return ids;
}

// How a MetadataClient opens and closes its sessions.

namespace {

// Opening a session costs a write of the log. A client that has so many will probably need more, and
// doubles them with each call.
constexpr size_t kSessionsBeforeDoubling = 8;

v1::OpenSessionsRequest RequestFor(absl::Span<const ShardId> shards) {
  v1::OpenSessionsRequest request;
  for (const ShardId shard : shards) request.add_shards(shard.value());
  return request;
}

absl::Status AdoptAll(absl::Span<const ShardId> shards, const v1::OpenSessionsResponse& response,
                      RequestIdentity& identity) {
  if (!std::ranges::equal(shards, response.session_ids(), [](ShardId shard, uint64_t id) {
        return ShardOf(SessionId(id)) == shard;
      })) {
    return absl::InternalError("the master opened a session for another shard");
  }
  for (const uint64_t id : response.session_ids()) {
    identity.Adopt(ShardOf(SessionId(id)), SessionId(id));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<v1::RequestId> MetadataClient::BeginRequest(ShardId shard,
                                                           const CallControl& control) {
  while (true) {
    if (auto request = identity_.Begin(shard); request.has_value()) {
      return *request;
    }
    const std::vector<ShardId> shards = ClaimShards(shard);
    if (shards.empty()) continue;
    const bool together = shards.size() > 1 && TryOpenSessions(shards, control);
    ReleaseShards(absl::MakeSpan(shards).subspan(1));
    const absl::Status opened = together ? absl::OkStatus() : OpenSession(shard, control);
    ReleaseShards({shard});
    RETURN_IF_ERROR(opened);
  }
}

std::vector<ShardId> MetadataClient::ClaimShards(ShardId shard) {
  const std::vector<GroupId> groups = routing_.ServingGroups();
  absl::MutexLock lock(&open_mu_);
  const auto free = [this, shard]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(open_mu_) {
    return !opening_.contains(shard);
  };
  open_mu_.Await(absl::Condition(&free));
  const std::set<ShardId> held = identity_.Shards();
  if (held.contains(shard)) return {};
  std::vector<ShardId> shards = {shard};
  size_t count = held.size() >= kSessionsBeforeDoubling ? held.size() : 1;
  if (writes_often_ || count > kOpenSessionsMax) count = kOpenSessionsMax;
  if (shard.value() >= groups.size()) count = 1;
  for (size_t step = 1; step < groups.size() && shards.size() < count; ++step) {
    const ShardId other((shard.value() + step) % groups.size());
    if (groups[other.value()] == groups[shard.value()] && !held.contains(other) &&
        !opening_.contains(other)) {
      shards.push_back(other);
    }
  }
  opening_.insert(shards.begin(), shards.end());
  return shards;
}

void MetadataClient::ReleaseShards(absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&open_mu_);
  for (const ShardId shard : shards) opening_.erase(shard);
}

bool MetadataClient::TryOpenSessions(absl::Span<const ShardId> shards, const CallControl& control) {
  absl::StatusOr<Route> route = routing_.Find(Target(shards.front()));
  if (!route.ok()) return false;
  const absl::Duration timeout = std::min(control.rpc_timeout.value_or(Patience(*route, 0)),
                                          control.limits.value_or(limits_).total);
  v1::OpenSessionsResponse response;
  const absl::Status status = api_.Call(route->address, {timeout, control.cancel, !route->alone},
                                        RequestFor(shards), &response);
  if (status.ok()) return AdoptAll(shards, response, identity_).ok();
  route->shard.reset();  // a refusal may concern any of them
  LearnFrom(*route, status);
  return false;
}

absl::Status MetadataClient::OpenSession(ShardId shard, const CallControl& control) {
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::OpenSessionsResponse>(Target(shard), RequestFor({shard}), control));
  return AdoptAll({shard}, response, identity_);
}

void MetadataClient::CloseSessions() {
  std::map<std::string, v1::CloseSessionsRequest> by_address;
  const auto close = [this](const std::string& address, v1::CloseSessionsRequest& request) {
    v1::CloseSessionsResponse response;
    // An idle session ends by itself; a dying client must not wait for a dead master.
    api_.Call(address, CallContext{kBestEffortTimeout, nullptr}, request, &response).IgnoreError();
    request.Clear();
  };
  for (const SessionId id : identity_.TakeAll()) {
    const auto route = routing_.Find(Target(ShardOf(id)));
    if (!route.ok()) {
      continue;
    }
    v1::CloseSessionsRequest& request = by_address[route->address];
    request.add_session_ids(id.value());
    if (request.session_ids_size() == static_cast<int>(kOpenSessionsMax)) {
      close(route->address, request);
    }
  }
  for (auto& [address, request] : by_address) {
    if (request.session_ids_size() > 0) {
      close(address, request);
    }
  }
}

}  // namespace ballast::client
