// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/peer_watch.h"

#include <google/protobuf/wrappers.pb.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <map>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "common/base/delay_estimator.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/server/grpc_server.h"

namespace ballast {
namespace {

constexpr char kProbeMethod[] = "/grpc.health.v1.Health/Check";
constexpr int kNotServing = 2;  // grpc.health.v1.HealthCheckResponse.NOT_SERVING
// A report of a stalled disk counts until the next probe should have ended.
constexpr absl::Duration kStallReportLifetime = absl::Milliseconds(500);
constexpr absl::Duration kProbeTimeout = absl::Seconds(3);
constexpr absl::Duration kRedialTimeout = absl::Milliseconds(100);
// Calls are slow when machines are busy, which is a bad time for new TLS connections.
constexpr absl::Duration kChannelLifetime = absl::Minutes(2);
constexpr absl::Duration kProberTick = absl::Milliseconds(50);
constexpr absl::Duration kProbeAfter = absl::Milliseconds(100);
// A server that was silent earlier gets the time between these two to show that it is back.
constexpr absl::Duration kGiveUpAfter = absl::Milliseconds(200);

}  // namespace

// One per process, never destroyed. Its thread sleeps while there is nothing to watch.
class PeerWatch::Prober {
 public:
  static Prober& Get() {
    static auto* const kProber = new Prober;
    return *kProber;
  }

  void Add(PeerWatch* watch) {
    absl::MutexLock lock(&mu_);
    watches_.insert(watch);
    try {
      if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
    } catch (const std::system_error&) {  // out of threads: calls wait for their deadlines
      return;
    }
  }

  void Remove(PeerWatch* watch) {
    absl::MutexLock lock(&mu_);
    watches_.erase(watch);
    if (firing_ == watch && std::this_thread::get_id() != thread_.get_id()) {
      const auto done = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return firing_ != watch; };
      mu_.Await(absl::Condition(&done));
    }
  }

 private:
  // On the wire the same as the messages of the health service (health_check.cc).
  using ProbeRequest = google::protobuf::StringValue;
  using ProbeResponse = google::protobuf::Int32Value;

  struct Probe {
    std::string address;
    bool redials = false;
    grpc::ClientContext context;
    ProbeResponse response;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncResponseReader<ProbeResponse>> call;
  };

  [[noreturn]] void Run() {
    while (true) {
      if (silence_.empty() && ProcessDelay() == absl::ZeroDuration()) {
        channels_.CloseUnused(absl::ZeroDuration());
        absl::MutexLock lock(&mu_);
        const auto any = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !watches_.empty(); };
        mu_.Await(absl::Condition(&any));
      }
      const SteadyTime begin = RealClock().SteadyNow();
      for (const std::string& address : DueProbes()) {
        Send(address);
      }
      ReceiveForATick();
      while (FireOne()) {
      }
      silence_.Expire(now_);
      std::erase_if(stalled_until_, [this](const auto& entry) { return entry.second <= now_; });
      channels_.CloseUnused(kChannelLifetime);
      const SteadyTime end = RealClock().SteadyNow();
      stalls_.Record(end - begin - kProberTick, end.SinceOrigin());
      SetObservedDelays(stalls_.Get(end.SinceOrigin()),
                        silence_.SlowestRoundTrip(now_) * PatienceFactor());
    }
  }

  std::vector<std::string> DueProbes() {
    std::vector<std::string> due;
    absl::MutexLock lock(&mu_);
    for (PeerWatch* const watch : watches_) {
      watch->since_ = std::min(watch->since_, now_);
      for (const std::string& address : watch->addresses_) {
        if (now_ - watch->since_ >= kProbeAfter &&
            silence_.BeginProbe(address, watch->probe_interval_, now_)) {
          due.push_back(address);
        }
      }
    }
    return due;
  }

  void Send(const std::string& address) {
    const std::shared_ptr<grpc::Channel> channel = channels_.Find(address);
    auto probe = std::make_unique<Probe>();
    probe->address = address;
    // A server that refused the last connection may be back: this probe waits for one more attempt.
    probe->redials = channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE;
    ConnectNow(*channel);
    probe->context.set_wait_for_ready(probe->redials);
    PrepareContext(
        probe->context, "",
        probe->redials ? AdaptedTimeout(kRedialTimeout) : kProbeTimeout * PatienceFactor());
    ProbeRequest request;
    request.set_value(kDiskHealth);
    probe->call = grpc::TemplatedGenericStub<ProbeRequest, ProbeResponse>(channel).PrepareUnaryCall(
        &probe->context, kProbeMethod, request, &queue_);
    probe->call->StartCall();
    Probe* const tag = probe.release();  // until it comes out of the queue
    tag->call->Finish(&tag->response, &tag->status, tag);
  }

  void ReceiveForATick() {
    const SteadyTime begin = RealClock().SteadyNow();
    const gpr_timespec end = GrpcDeadline(kProberTick);
    void* tag = nullptr;
    bool ok = false;
    while (queue_.AsyncNext(&tag, &ok, end) == grpc::CompletionQueue::GOT_EVENT) {
      const std::unique_ptr<Probe> probe(static_cast<Probe*>(tag));
      // A refusal is a sign of life too.
      const bool responded = probe->status.error_code() != grpc::StatusCode::UNAVAILABLE &&
                             probe->status.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED;
      silence_.OnProbeEnded(probe->address, responded, now_);
      if (probe->status.ok() && probe->response.value() == kNotServing) {
        stalled_until_[probe->address] = now_ + kStallReportLifetime;
      } else {
        stalled_until_.erase(probe->address);
      }
      if (probe->status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED && !probe->redials) {
        channels_.Close(probe->address);  // a new connection notices the server's return sooner
      }
    }
    // A pause of this process is no silence of others.
    now_ += std::min(RealClock().SteadyNow() - begin, 2 * kProberTick) / PatienceFactor();
  }

  // The callback that is due, which is taken from the watch, and the position of its server.
  std::function<void(size_t)> TakeDue(PeerWatch& watch, size_t& position) const {
    if (now_ - watch.since_ < kGiveUpAfter) return nullptr;
    for (position = 0; position < watch.addresses_.size(); ++position) {
      const std::string& address = watch.addresses_[position];
      if (watch.on_silent_ && silence_.IsSilent(address, now_)) return std::move(watch.on_silent_);
      if (watch.on_disk_stalled_ && stalled_until_.contains(address)) {
        return std::move(watch.on_disk_stalled_);
      }
    }
    return nullptr;
  }

  // False if no watch has a server to leave.
  bool FireOne() {
    std::function<void(size_t)> callback;
    size_t position = 0;
    {
      absl::MutexLock lock(&mu_);
      for (PeerWatch* const watch : watches_) {
        callback = TakeDue(*watch, position);
        if (callback) {
          firing_ = watch;
          break;
        }
      }
      if (firing_ == nullptr) {
        return false;
      }
      watches_.erase(firing_);
    }
    callback(position);
    absl::MutexLock lock(&mu_);
    firing_ = nullptr;
    return true;
  }

  absl::Mutex mu_;
  absl::flat_hash_set<PeerWatch*> watches_ ABSL_GUARDED_BY(mu_);
  PeerWatch* firing_ ABSL_GUARDED_BY(mu_) = nullptr;

  // Of the thread alone.
  absl::Duration now_;
  DelayEstimator stalls_;
  PeerSilence silence_;
  std::map<std::string, absl::Duration> stalled_until_;
  ChannelPool channels_;
  grpc::CompletionQueue queue_;

  std::thread thread_ ABSL_GUARDED_BY(mu_);
};

PeerWatch::PeerWatch(absl::Span<const std::string> addresses, std::function<void(size_t)> on_silent,
                     absl::Duration probe_interval)
    : PeerWatch(addresses, std::move(on_silent), nullptr, probe_interval) {}

PeerWatch::PeerWatch(absl::Span<const std::string> addresses, std::function<void(size_t)> on_silent,
                     std::function<void(size_t)> on_disk_stalled, absl::Duration probe_interval)
    : addresses_(addresses),
      probe_interval_(probe_interval),
      on_silent_(std::move(on_silent)),
      on_disk_stalled_(std::move(on_disk_stalled)) {
  if (!addresses_.empty()) {
    Prober::Get().Add(this);
  }
}

PeerWatch::~PeerWatch() {
  if (!addresses_.empty()) {
    Prober::Get().Remove(this);
  }
}

}  // namespace ballast
