// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/shardctl_client.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/unary_call.h"
#include "common/types/error.h"

namespace ballast {
namespace {

// What is left of a call's time for its last try.
constexpr absl::Duration kLastTry = absl::Milliseconds(200);

}  // namespace

struct ShardctlClient::State {
  explicit State(ShardctlClientOptions o)
      : options(std::move(o)), cluster_id(options.cluster_id), route(options.addresses) {}

  const ShardctlClientOptions options;
  ChannelPool channels;

  absl::Mutex mu;
  bool stopped ABSL_GUARDED_BY(mu) = false;
  SteadyCondition stopping;           // `stopped` is set
  int calls ABSL_GUARDED_BY(mu) = 0;  // of all threads, from their begin to their end
  std::set<grpc::ClientContext*> running ABSL_GUARDED_BY(mu);
  std::string cluster_id ABSL_GUARDED_BY(mu);
  LeaderRoute route ABSL_GUARDED_BY(mu);

  // One try at one address.
  absl::Status Try(const std::string& address, const std::string& cluster, absl::Duration timeout,
                   const MethodCall& call) {
    grpc::ClientContext context;
    PrepareContext(context, cluster, timeout);
    {
      absl::MutexLock lock(&mu);
      if (stopped) {
        return absl::CancelledError("the shardctl client was shut down");
      }
      running.insert(&context);
    }
    const absl::Status status = CallMethod(*channels.Get(address), context, call);
    absl::MutexLock lock(&mu);
    running.erase(&context);
    if (stopped && !status.ok()) {
      return absl::CancelledError("the shardctl client was shut down");
    }
    return status;
  }

  // Asks who the cluster is and keeps it; refuses another one than before.
  absl::Status Identify(const std::string& address, absl::Duration timeout,
                        v1::GetClusterResponse* response) {
    const v1::GetClusterRequest request;
    RETURN_IF_ERROR(Try(address, "", timeout, MakeCall<v1::GetClusterRequest>(request, response)));
    if (!IsUuid(response->cluster_id())) {
      return absl::DataLossError(absl::StrCat(address, " returned an invalid cluster id"));
    }
    absl::MutexLock lock(&mu);
    if (cluster_id.empty()) {
      cluster_id = response->cluster_id();
    }
    if (cluster_id != response->cluster_id()) {
      return MakeError(v1::REASON_WRONG_CLUSTER,
                       absl::StrCat(address, " belongs to cluster ", response->cluster_id(),
                                    ", not ", cluster_id));
    }
    return absl::OkStatus();
  }

  absl::Status TryCall(const std::string& address, absl::Duration timeout, const MethodCall& call) {
    std::string cluster;
    {
      absl::MutexLock lock(&mu);
      cluster = cluster_id;
    }
    const bool is_get_cluster = call.request.GetDescriptor() == v1::GetClusterRequest::descriptor();
    if (cluster.empty() || is_get_cluster) {
      v1::GetClusterResponse facts;
      RETURN_IF_ERROR(Identify(address, timeout, &facts));
      if (is_get_cluster) {
        call.response->CopyFrom(facts);
        return absl::OkStatus();
      }
      cluster = facts.cluster_id();
    }
    return Try(address, cluster, timeout, call);
  }

  // True if `status` says that what `request` is to remove is not there: after a try whose answer was
  // lost, that it has been removed.
  static bool IsRemoved(const google::protobuf::Message& request, const absl::Status& status) {
    const google::protobuf::Descriptor* const type = request.GetDescriptor();
    return (type == v1::LeaveRequest::descriptor() &&
            ReasonOf(status) == v1::REASON_UNKNOWN_GROUP) ||
           (type == v1::DeletePoolRequest::descriptor() &&
            ReasonOf(status) == v1::REASON_POOL_NOT_FOUND) ||
           (type == v1::RemovePoolServerRequest::descriptor() &&
            ReasonOf(status) == v1::REASON_UNKNOWN_SERVER);
  }

  // Waits; false if the client was shut down meanwhile.
  bool Pause(absl::Duration pause) {
    absl::MutexLock lock(&mu);
    return !stopping.WaitFor(mu, pause,
                             [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) { return stopped; });
  }

  absl::Status Run(const MethodCall& call, absl::Duration held, absl::Duration limit) {
    {
      absl::MutexLock lock(&mu);
      ++calls;
    }
    const auto leave = absl::MakeCleanup([this] {
      absl::MutexLock lock(&mu);
      --calls;
    });
    Clock& clock = RealClock();
    const absl::Duration total = std::min(options.total_timeout, limit);
    const SteadyTime end = clock.SteadyNow() + total + held;
    // One that is silent must leave time for the others.
    const absl::Duration attempt =
        std::min(options.attempt_timeout, total / static_cast<double>(options.addresses.size()));
    Backoff backoff(options.backoff_min, options.backoff_max,
                    static_cast<uint64_t>(absl::ToInt64Nanoseconds(end.SinceOrigin())));
    bool in_doubt = false;  // an earlier try may have happened
    while (true) {
      std::string address;
      {
        absl::MutexLock lock(&mu);
        address = route.current();
      }
      call.response->Clear();
      const absl::Duration left = end - clock.SteadyNow();
      const absl::Status status =
          TryCall(address, std::max(absl::Milliseconds(1), std::min(left, attempt + held)), call);
      bool at_once = false;
      {
        absl::MutexLock lock(&mu);
        if (status.ok()) {
          route.OnSuccess();
          return status;
        }
        if (in_doubt && IsRemoved(call.request, status)) {
          call.response->Clear();
          return absl::OkStatus();
        }
        in_doubt |= !IsDefinite(status);
        if (stopped || !IsRetryable(status)) {
          return status;
        }
        // Another thread may have moved on already; only the one that failed here does.
        at_once = route.current() != address || route.OnFailure(status);
      }
      // A pause that would last beyond the end is shortened: there is one more try before it.
      const absl::Duration rest = end - clock.SteadyNow() - kLastTry;
      if (rest <= absl::ZeroDuration()) {
        return status;
      }
      if (!Pause(at_once ? absl::ZeroDuration() : std::min(backoff.Next(status), rest))) {
        return absl::CancelledError("the shardctl client was shut down");
      }
    }
  }
};

ShardctlClient::ShardctlClient(ShardctlClientOptions options)
    : state_(std::make_unique<State>(std::move(options))),
      run_([state = state_.get()](const MethodCall& call, absl::Duration held,
                                  absl::Duration limit) { return state->Run(call, held, limit); }) {
}

ShardctlClient::~ShardctlClient() {
  Shutdown();
  absl::MutexLock lock(&state_->mu);
  state_->mu.Await(absl::Condition(
      +[](int* calls) { return *calls == 0; }, &state_->calls));
}

void ShardctlClient::Shutdown() {
  absl::MutexLock lock(&state_->mu);
  state_->stopped = true;
  state_->stopping.NotifyAll();
  for (grpc::ClientContext* context : state_->running) {
    context->TryCancel();
  }
}

std::string ShardctlClient::cluster_id() const {
  absl::MutexLock lock(&state_->mu);
  return state_->cluster_id;
}

}  // namespace ballast
