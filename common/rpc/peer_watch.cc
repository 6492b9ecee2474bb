// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peer_watch.h"

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <map>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/deadline.h"
#include "common/rpc/peer_silence.h"

namespace ballast {
namespace {

constexpr char kProbeMethod[] = "/grpc.health.v1.Health/Check";
constexpr absl::Duration kProbeTimeout = absl::Seconds(3);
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
  struct Probe {
    std::string address;
    grpc::ClientContext context;
    grpc::ByteBuffer response;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncResponseReader<grpc::ByteBuffer>> call;
  };

  Prober() : thread_([this] { Run(); }) {}

  [[noreturn]] void Run() {
    while (true) {
      if (silence_.empty()) {
        absl::MutexLock lock(&mu_);
        const auto any = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !watches_.empty(); };
        mu_.Await(absl::Condition(&any));
      }
      for (const std::string& address : DueProbes()) {
        Send(address);
      }
      ReceiveForATick();
      while (FireOne()) {
      }
      silence_.Expire(now_);
      std::erase_if(channels_, [this](const auto& entry) { return !silence_.Knows(entry.first); });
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
    const std::shared_ptr<grpc::Channel> channel =
        channels_.try_emplace(address, address).first->second.Get();
    auto probe = std::make_unique<Probe>();
    probe->address = address;
    PrepareContext(probe->context, "", kProbeTimeout);
    const grpc::Slice nothing;
    probe->call = grpc::GenericStub(channel).PrepareUnaryCall(
        &probe->context, kProbeMethod, grpc::ByteBuffer(&nothing, 1), &queue_);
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
      if (!responded) {
        channels_.erase(probe->address);  // a new connection notices the server's return sooner
      }
    }
    // A pause of this process is no silence of others.
    now_ += std::min(RealClock().SteadyNow() - begin, 2 * kProberTick);
  }

  // False if no watch has a silent server.
  bool FireOne() {
    std::function<void(size_t)> on_silent;
    size_t position = 0;
    {
      absl::MutexLock lock(&mu_);
      for (PeerWatch* const watch : watches_) {
        if (now_ - watch->since_ < kGiveUpAfter) {
          continue;
        }
        const auto silent = std::find_if(
            watch->addresses_.begin(), watch->addresses_.end(),
            [this](const std::string& address) { return silence_.IsSilent(address, now_); });
        if (silent != watch->addresses_.end()) {
          position = static_cast<size_t>(silent - watch->addresses_.begin());
          on_silent = std::move(watch->on_silent_);
          firing_ = watch;
          break;
        }
      }
      if (firing_ == nullptr) {
        return false;
      }
      watches_.erase(firing_);
    }
    on_silent(position);
    absl::MutexLock lock(&mu_);
    firing_ = nullptr;
    return true;
  }

  absl::Mutex mu_;
  absl::flat_hash_set<PeerWatch*> watches_ ABSL_GUARDED_BY(mu_);
  PeerWatch* firing_ ABSL_GUARDED_BY(mu_) = nullptr;

  // Of the thread alone.
  absl::Duration now_;
  PeerSilence silence_;
  std::map<std::string, RedialingChannel> channels_;
  grpc::CompletionQueue queue_;

  const std::thread thread_;
};

PeerWatch::PeerWatch(absl::Span<const std::string> addresses, std::function<void(size_t)> on_silent,
                     absl::Duration probe_interval)
    : addresses_(addresses), probe_interval_(probe_interval), on_silent_(std::move(on_silent)) {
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
