// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "client/master/master_api.h"
#include "client/master/retry_loop.h"
#include "client/master/routing_cache.h"
#include "client/public/cancellation.h"
#include "client/public/operations.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "protos/common.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

// Completes a StatObject or GetObject in a fork that a master has refused with INHERITED.
class InheritedRead {
 public:
  InheritedRead(const std::string& key, const absl::Status& refusal)
      : fork_(BucketOfKey(key)), detail_(DetailOf(refusal).value_or(v1::ErrorDetail())) {}

  template <typename Request>
  Request ToParent(Request request) const {
    request.set_key(KeyInBucket(request.key(), detail_.fork().parent()));
    request.clear_version_id();
    request.mutable_as_of()->set_snapshot_id(detail_.fork().snapshot_id());
    return request;
  }

  void FromParent(v1::ObjectInfo& object) const {
    Inherit(fork_, detail_.fork(), object);
    object.set_noncurrent_unix_ms(detail_.noncurrent_unix_ms());
  }

 private:
  std::string fork_;
  v1::ErrorDetail detail_;
};

inline bool IsInherited(const absl::Status& status) {
  return !status.ok() && ReasonOf(status) == v1::REASON_INHERITED;
}

// Names this client's mutations, so that each is applied once however often it is retried.
//
// One session a shard. A session's sequences are 1, 2, 3, ...; every request has one of its own and
// is *incomplete* from Begin to Finish, all its retries included. first_incomplete <= sequence, and
// no request below first_incomplete is ever sent again. It is drawn once a request, so that
// retries are equal to the first try in every byte.
//
// Concurrency: thread-safe; never blocks.
class RequestIdentity {
 public:
  // A new request at `shard`; nothing if no session is known there: open one, then Adopt it.
  std::optional<v1::RequestId> Begin(ShardId shard);

  // The request has its final answer, or will never be retried.
  void Finish(const v1::RequestId& request);

  // Takes over a session just opened. False if the shard has one already: then this one is to be
  // closed by the caller.
  bool Adopt(ShardId shard, SessionId session);

  // The server does not know this session any more: Begin will ask for a new one. Unknown ones are
  // ignored (another thread was told first). Sessions that have been idle for at least as long are
  // forgotten too, which saves a refused request for each.
  void Expire(SessionId session);

  // Those that have a session.
  std::set<ShardId> Shards();

  // All sessions, forgotten from now on: for closing them at the end.
  std::vector<SessionId> TakeAll();

 private:
  struct Session {
    SessionId id;
    uint64_t next_sequence = 1;
    std::set<uint64_t> incomplete;
    uint64_t last_use = 0;      // uses_ when it last stopped being idle, or was opened
    uint64_t previous_use = 0;  // the last_use before that
  };

  absl::Mutex mu_;
  std::map<ShardId, Session> sessions_ ABSL_GUARDED_BY(mu_);
  uint64_t uses_ ABSL_GUARDED_BY(mu_) = 0;
};

// The shard of a session or draft id: its upper 16 bits.
inline ShardId ShardOf(SessionId id) { return ChunkHandle(id.value()).shard(); }
inline ShardId ShardOf(DraftId id) { return ChunkHandle(id.value()).shard(); }

// How one operation wants its calls made.
struct CallControl {
  Cancellation* cancel = nullptr;     // may be null
  std::optional<RetryLimits> limits;  // absent: the client's
  // Of one try of a read; absent: the client's.
  std::optional<absl::Duration> rpc_timeout = std::nullopt;
};

// Metadata calls with routing, retries and exactly-once identities: what a caller needs to know of
// masters ends here.
//
// Guarantees
//   * Reads are linearizable. They are retried as the limits say.
//   * Mutations are applied at most once, however often they are retried, and are durable when OK.
//     An error that carries OUTCOME_UNKNOWN: some try may have been applied, and it cannot be
//     learned any more. Any other error: nothing happened and nothing will. A lost session is
//     replaced without a word if no earlier try of the request can have been applied.
//   * Routes follow NOT_LEADER and WRONG_GROUP hints; a silent member is left for the next. A shard
//     that moves to another group meanwhile costs a call a few tries and some milliseconds, and a
//     mutation keeps its identity there.
//   * Reads, writes and deletions of a key take into account what its fork inherits.
//
// Concurrency: thread-safe; calls block.
// Ownership: everything given must outlive it. The destructor closes no sessions: CloseSessions.
// Failure: besides master_service.proto's own: CANCELLED (the token; a mutation that was under way
// has OUTCOME_UNKNOWN instead), FAILED_PRECONDITION (no group yet).
class MetadataClient {
 public:
  MetadataClient(MasterApi& api, RoutingCache& routing, RetryEnvironment& env, RetryLimits limits,
                 absl::Duration rpc_timeout)
      : api_(api), routing_(routing), env_(env), limits_(limits), rpc_timeout_(rpc_timeout) {}

  // Asks the leader of `target`'s group. FooRequest and FooResponse: any method Foo that changes no
  // metadata, maintenance and its orders included. Retried as a read is.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const Target& target, const Request& request,
                               const CallControl& control) {
    Response response;
    RETURN_IF_ERROR(Read(target, MasterCall(request, &response), control));
    return response;
  }
  // The same where the request says by its key, chunk or draft whose it is.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const Request& request, const CallControl& control) {
    ASSIGN_OR_RETURN(const ShardId shard, ShardOfRequest(request));
    absl::StatusOr<Response> response = Ask<Response>(Target(shard), request, control);
    if constexpr (requires { response->object(); }) {
      if (IsInherited(response.status())) {
        const InheritedRead read(request.key(), response.status());
        const Request of_parent = read.ToParent(request);
        ASSIGN_OR_RETURN(const ShardId other, ShardOfKey(of_parent.key()));
        response = Ask<Response>(Target(other), of_parent, control);
        if (response.ok()) read.FromParent(*response->mutable_object());
      }
    }
    return response;
  }
  // Calls `ask` for every group, also for those that join meanwhile; the first one that fails ends it.
  // A group that left is passed over: `ask` may fail with UNKNOWN_GROUP.
  absl::Status ForEachGroup(absl::FunctionRef<absl::Status(GroupId)> ask);
  // The same question to every group, as ForEachGroup does.
  template <typename Response, typename Request>
  absl::StatusOr<std::map<GroupId, Response>> AskGroups(const Request& request,
                                                        const CallControl& control) {
    std::map<GroupId, Response> answers;
    RETURN_IF_ERROR(ForEachGroup([&](GroupId group) {
      auto answer = Ask<Response>(Target(group), request, control);
      if (answer.ok()) {
        answers[group] = *std::move(answer);
      }
      return answer.status();
    }));
    return answers;
  }
  // What any group can answer: asks one after the other until one does, or refuses for good.
  template <typename Response, typename Request>
  absl::StatusOr<Response> AskAnyGroup(const Request& request, const CallControl& control) {
    ASSIGN_OR_RETURN(const std::vector<GroupId> groups, routing_.Groups());
    absl::StatusOr<Response> answer = absl::UnavailableError("no master group exists");
    for (const GroupId group : groups) {
      CallControl one = control;
      if (group != groups.back() && !control.limits.has_value()) {
        // With others to go to, a group that is not well is not waited for.
        one.limits = RetryLimits{.total = absl::Seconds(2)};
      }
      answer = Ask<Response>(Target(group), request, one);
      if (answer.ok() || (OutcomeOf(answer.status()) == TryOutcome::kFinal &&
                          ReasonOf(answer.status()) != v1::REASON_UNKNOWN_GROUP)) {
        break;
      }
    }
    return answer;
  }
  // Changes metadata, once: any method whose request has a RequestId, which is filled in here.
  template <typename Response, typename Request>
  absl::StatusOr<Response> Mutate(Request request, const CallControl& control) {
    ASSIGN_OR_RETURN(const ShardId shard, ShardOfRequest(request));
    Response response;
    absl::Status status =
        Mutate(shard, request.mutable_request(), MasterCall(request, &response), control);
    if constexpr (requires { request.new_version(); }) {
      if (IsInherited(status)) {
        const absl::Status found = StatVersion(request.key(), 0, control).status();
        if (ReasonOf(found) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(found);
        request.mutable_precondition()->set_inherits(found.ok());
        status = Mutate(shard, request.mutable_request(), MasterCall(request, &response), control);
      }
    }
    RETURN_IF_ERROR(status);
    return response;
  }

  absl::StatusOr<v1::StatObjectResponse> Stat(const std::string& key, const CallControl& control) {
    return StatVersion(key, std::nullopt, control);
  }
  // The current version if `version_id` is absent.
  absl::StatusOr<v1::StatObjectResponse> StatVersion(
      const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
      const std::optional<v1::AsOf>& as_of = std::nullopt);
  // With the first page of chunks.
  absl::StatusOr<v1::GetObjectResponse> GetObject(const std::string& key,
                                                  const CallControl& control);
  // With chunks from the one that holds `offset_bytes` on, for a caller that understands ChunkInfo.stored
  // and .assemblers. Unless `length_bytes` is 0, chunks beyond that range may be left out.
  absl::StatusOr<v1::GetObjectResponse> GetStoredLayout(
      const std::string& key, std::optional<uint64_t> version_id, const CallControl& control,
      uint64_t offset_bytes, const std::optional<v1::AsOf>& as_of = std::nullopt,
      uint64_t length_bytes = 0);
  // INVALID_ARGUMENT; RoutingCache::Find's.
  absl::StatusOr<ShardId> ShardOfKey(absl::string_view key);

  // Moves replicas, each with its own outcome, in the order given; returns when all have ended. The
  // moves of different groups go on at the same time. `call_timeout` is the deadline of one call,
  // which has up to 1024 moves: how long their copying may take.
  //
  // A move is not made twice: what was not begun (no leader, another group) is tried
  // again, while a call whose answer is lost is not, since its moves go on: OUTCOME_UNKNOWN for
  // each, and GetObject or ListServers will tell. A cancelled call leaves the same.
  std::vector<MoveOutcome> MoveReplicas(std::vector<v1::MoveReplicasRequest::Move> moves,
                                        absl::Duration call_timeout, const CallControl& control);

  // Many operations, each with its own outcome, in the order given. Grouped by group into calls
  // that keep the limits of BatchRequest; what failed alone is retried alone. Not atomic;
  // operations on one key keep their order only if none of them has to be retried.
  std::vector<absl::StatusOr<v1::BatchResponse::Outcome>> Batch(
      std::vector<v1::BatchRequest::Operation> operations, const CallControl& control);

  // Best effort, one try, no answer: a hint to the masters.
  void ReportBadReplica(const v1::ReportBadReplicaRequest& report);

  // Counts a write with chunks. True once there were so many that more are likely to follow.
  bool CountWrite() { return writes_often_ || ++writes_ > kOccasionalWritesMax; }
  // For servers: a mutation opens the sessions of all shards of its group, and CountWrite is true.
  void ExpectManyWrites() { writes_often_ = true; }

  // Ends all sessions, one try each, best effort. For the end of a client's life.
  void CloseSessions();

  // What a failed try, also one of a call that is not made here, teaches about routes.
  void LearnFrom(const Route& route, const absl::Status& status);
  RoutingCache& routing() { return routing_; }
  RetryEnvironment& environment() { return env_; }
  const RetryLimits& limits() const { return limits_; }

 private:
  struct BatchState;
  struct MoveState;

  static constexpr absl::Duration kBestEffortTimeout = absl::Seconds(2);
  static constexpr uint64_t kOccasionalWritesMax = 8;

  template <typename Request>
  absl::StatusOr<ShardId> ShardOfRequest(const Request& request) {
    if constexpr (requires { request.draft_id(); }) {
      return ShardOf(DraftId(request.draft_id()));
    } else if constexpr (requires { request.handle(); }) {
      static_assert(
          !requires { request.key(); }, "either may be set: name the target");
      return ChunkHandle(request.handle()).shard();
    } else {
      return ShardOfKey(request.key());
    }
  }

  // How long a member may take to answer, after `tries` that failed.
  absl::Duration Patience(const Route& route, int tries) const;
  // Tries the call at the target until it has a final answer or the loop stops.
  absl::Status CallUntilDone(RetryLoop& loop, const Target& target, const MethodCall& call,
                             const CallControl& control);
  absl::Status Read(const Target& target, const MethodCall& call, const CallControl& control);
  // `id`: the request's own.
  absl::Status Mutate(ShardId shard, v1::RequestId* id, const MethodCall& call,
                      const CallControl& control);

  // A fresh identity at `shard`, opening a session if there is none.
  absl::StatusOr<v1::RequestId> BeginRequest(ShardId shard, const CallControl& control);
  // Waits while another thread opens a session at `shard`. Empty if there is one then; otherwise the
  // shards that this thread is to open and release: `shard`, and perhaps more of its group.
  std::vector<ShardId> ClaimShards(ShardId shard) ABSL_LOCKS_EXCLUDED(open_mu_);
  void ReleaseShards(absl::Span<const ShardId> shards) ABSL_LOCKS_EXCLUDED(open_mu_);
  // One try, since any of them may be unavailable.
  bool TryOpenSessions(absl::Span<const ShardId> shards, const CallControl& control);
  absl::Status OpenSession(ShardId shard, const CallControl& control);

  // Completes the operations that were refused with INHERITED.
  void ResolveInherited(BatchState& state, const CallControl& control);
  absl::Status RunBatchRound(BatchState& state, const CallControl& control);
  absl::Status CallBatch(BatchState& state, const std::vector<size_t>& indexes, GroupId group,
                         const CallControl& control);

  absl::Status RunMoveRound(MoveState& state, absl::Duration call_timeout,
                            const CallControl& control);
  absl::Status CallMoves(MoveState& state, const std::vector<size_t>& indexes, GroupId group,
                         const CallContext& context);

  MasterApi& api_;
  RoutingCache& routing_;
  RetryEnvironment& env_;
  const RetryLimits limits_;
  const absl::Duration rpc_timeout_;
  RequestIdentity identity_;
  std::atomic<uint64_t> writes_{0};
  std::atomic<bool> writes_often_{false};

  absl::Mutex open_mu_;
  std::set<ShardId> opening_ ABSL_GUARDED_BY(open_mu_);  // one thread each is opening a session
};

}  // namespace ballast::client
