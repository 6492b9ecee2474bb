// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/error_texts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/controller_route.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/types/error.h"

namespace ballast {
namespace {

// What is left of a call's time for its last try.
constexpr absl::Duration kLastTry = absl::Milliseconds(200);

// Remembers the controllers that a leader's response names.
void LearnControllers(const std::string& cluster_id, const google::protobuf::Message& response) {
  const auto remember = [&](const auto& named) {
    RememberControllers(cluster_id, {named.controllers().begin(), named.controllers().end()});
  };
  if (response.GetDescriptor() == v1::QueryResponse::descriptor()) {
    remember(static_cast<const v1::QueryResponse&>(response));
  } else if (response.GetDescriptor() == v1::WatchResponse::descriptor()) {
    remember(static_cast<const v1::WatchResponse&>(response));
  }
}

}  // namespace

struct ShardctlClient::State {
  explicit State(ShardctlClientOptions o)
      : options(std::move(o)), cluster_id(options.cluster_id), route(options.addresses) {
    for (size_t i = 0; options.given_last && i < options.addresses.size(); ++i) {
      route.OnFailure(absl::UnavailableError("no response"), cluster_id);
    }
  }

  const ShardctlClientOptions options;
  ChannelPool channels{options.dial ? options.dial : SharedChannel};

  absl::Mutex mu;
  bool stopped ABSL_GUARDED_BY(mu) = false;
  SteadyCondition stopping;           // `stopped` is set
  int calls ABSL_GUARDED_BY(mu) = 0;  // of all threads, from their begin to their end
  std::set<grpc::ClientContext*> running ABSL_GUARDED_BY(mu);
  std::string cluster_id ABSL_GUARDED_BY(mu);
  ControllerRoute route ABSL_GUARDED_BY(mu);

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
    const std::shared_ptr<grpc::Channel> channel = channels.Get(address);
    // Probing throughout a long poll would cost more than the poll.
    const absl::Status status = timeout <= options.attempt_timeout && AddressCount() > 1
                                    ? CallMethodUnlessSilent(*channel, context, call, address)
                                    : CallMethod(*channel, context, call);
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
    AddKnownControllers(cluster_id,
                        {response->controllers().begin(), response->controllers().end()});
    return absl::OkStatus();
  }

  // Checks an address that was not given. Whatever is wrong with it, others are worth a try.
  // Only this cluster can say that the caller was revoked, and every controller would say the same.
  absl::Status Probe(const std::string& address, absl::Duration timeout) {
    v1::GetClusterResponse facts;
    if (const absl::Status status = Identify(address, timeout, &facts); !status.ok()) {
      return absl::IsCancelled(status) || IsRevokedError(status)
                 ? status
                 : absl::UnavailableError(absl::StrCat(address, ": ", status.message()));
    }
    absl::MutexLock lock(&mu);
    route.OnProbed(address);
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
    const absl::Status status = Try(address, cluster, timeout, call);
    if (status.ok()) {
      LearnControllers(cluster, *call.response);
    }
    return status;
  }

  // How many addresses share a call's time. The learned ones count as one, since those that do not
  // respond take little of it.
  size_t AddressCount() {
    absl::MutexLock lock(&mu);
    return options.addresses.size() + (KnownControllers(cluster_id).size() > 1 ? 1 : 0);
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
    const absl::Duration attempt = std::min(AdaptedTimeout(options.attempt_timeout),
                                            total / static_cast<double>(AddressCount()));
    Backoff backoff(options.backoff_min, options.backoff_max,
                    static_cast<uint64_t>(absl::ToInt64Nanoseconds(end.SinceOrigin())));
    const auto within = [&](absl::Duration timeout) {
      return std::max(absl::Milliseconds(1), std::min(end - clock.SteadyNow(), timeout));
    };
    bool in_doubt = false;  // an earlier try may have happened
    absl::Status reported;  // a failed probe says less than any other error
    while (true) {
      std::string address;
      bool needs_probe = false;
      absl::Duration probe_timeout;
      {
        absl::MutexLock lock(&mu);
        address = route.current();
        needs_probe = route.needs_probe();
        probe_timeout = AdaptedTimeout(route.probe_timeout());
      }
      call.response->Clear();
      absl::Status status = needs_probe ? Probe(address, within(probe_timeout)) : absl::OkStatus();
      const bool sent = status.ok();
      if (sent) {
        status = TryCall(address, within(attempt + held), call);
      }
      if (!needs_probe && IsNotLeaderWithoutHint(status)) {
        v1::GetClusterResponse facts;
        Identify(address, within(probe_timeout), &facts).IgnoreError();
      }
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
        in_doubt |= sent && !IsDefinite(status);
        if (stopped || !IsRetryable(status)) {
          return status;
        }
        // Another thread may have moved on already; only the one that failed here does.
        at_once = route.current() != address || route.OnFailure(status, cluster_id);
      }
      if (sent || reported.ok()) {
        reported = status;
      }
      // A pause that would last beyond the end is shortened: there is one more try before it.
      const absl::Duration rest = end - clock.SteadyNow() - kLastTry;
      if (rest <= absl::ZeroDuration()) {
        return reported;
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
