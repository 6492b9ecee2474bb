// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/grpc_master_streams.h"

#include <grpcpp/client_context.h>
#include <grpcpp/support/client_callback.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/steady_condition.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/rpc/status_bridge.h"
#include "protos/chunkserver_control_service.grpc.pb.h"

namespace ballast::chunkserver {

namespace {

// How long what was sent before a stream's end may take to leave.
constexpr absl::Duration kLastWords = absl::Seconds(1);
// Limits the probes of all chunk servers together to 500 a second.
constexpr absl::Duration kProbeIntervalPerServer = absl::Milliseconds(2);
constexpr absl::Duration kUnusedChannelLifetime = absl::Seconds(30);

}  // namespace

struct GrpcMasterStreams::Shared {
  std::string cluster_id;
  std::atomic<size_t> server_count = 0;
  std::atomic<uint64_t> next_call = 1;
  // The search for a leader asks each member ten times a second. With a TLS handshake for each
  // attempt of each server, the members could be too busy to elect one.
  const std::shared_ptr<ChannelPool> channels = std::make_shared<ChannelPool>(
      [](const std::string& address) { return MakeChannel(address, ControlSilenceMax()); });
  absl::Mutex mu;
  std::map<uint64_t, std::function<void()>> calls ABSL_GUARDED_BY(mu);  // how to cancel each
  SteadyCondition ended;                                                // one of them has
};

namespace {

// The call behind a stream. Keeps itself alive until gRPC is done with it.
class Call final : public grpc::ClientBidiReactor<v1::Heartbeat, v1::HeartbeatReply>,
                   public std::enable_shared_from_this<Call> {
 public:
  Call(absl::FunctionRef<std::shared_ptr<grpc::Channel>()> dial, const std::string& cluster_id,
       MasterStreamEvents events, absl::AnyInvocable<void()> on_gone)
      : stub_(v1::ChunkServerControl::NewStub(dial())),
        events_(std::move(events)),
        on_gone_(std::move(on_gone)) {
    PrepareContext(context_, cluster_id, absl::InfiniteDuration());
  }

  void Start() {
    self_ = shared_from_this();
    stub_->async()->HeartbeatStream(&context_, this);
    AddHold();  // given up in Release
    StartRead(&reply_);
    StartCall();
  }

  void Send(v1::Heartbeat heartbeat) {
    {
      absl::MutexLock lock(&mu_);
      if (closed_) {
        return;
      }
      waiting_.push_back(std::move(heartbeat));
      if (writing_) {
        return;
      }
      writing_ = true;
    }
    WriteNext();
  }

  void CloseSends() {
    {
      absl::MutexLock lock(&mu_);
      if (closed_ || done_sending_) {
        return;
      }
      done_sending_ = true;
      if (writing_) {
        return;  // after the last message
      }
      writing_ = true;
    }
    StartWritesDone();
  }

  void Cancel() { context_.TryCancel(); }
  void OnSilent() {
    silent_ = true;
    Cancel();
  }

  // Nobody is interested any more. What was sent before CloseSends is not taken back: also when all
  // of it has left, the master may not have read it, and never would once the call is cancelled.
  void Leave() {
    {
      absl::MutexLock lock(&mu_);
      if (done_sending_) {
        return;
      }
    }
    Cancel();
  }

 private:
  // Called by the thread that set writing_.
  void WriteNext() {
    {
      absl::MutexLock lock(&mu_);
      sending_ = std::move(waiting_.front());
      waiting_.pop_front();
    }
    StartWrite(&sending_);
  }

  void OnWriteDone(bool ok) override {
    absl::ReleasableMutexLock lock(&mu_);
    closed_ = closed_ || !ok;
    const bool release = closed_ && std::exchange(held_, false);
    const bool next = !closed_ && !waiting_.empty();
    const bool done = !closed_ && !next && done_sending_;
    writing_ = next || done;
    lock.Release();
    if (next) WriteNext();
    if (done) StartWritesDone();
    if (release) RemoveHold();
  }

  // Nothing can be sent afterwards, as after a failed write.
  void OnWritesDoneDone(bool /*ok*/) override { OnWriteDone(false); }

  void OnReadDone(bool ok) override {
    if (ok) {
      events_.on_reply(std::move(reply_));
      reply_.Clear();
      StartRead(&reply_);
      return;
    }
    bool release = false;
    {
      absl::MutexLock lock(&mu_);
      closed_ = true;
      release = !writing_ && std::exchange(held_, false);
    }
    if (release) {
      RemoveHold();
    }
  }

  void OnDone(const grpc::Status& status) override {
    events_.on_end(silent_ ? absl::DeadlineExceededError("the master does not respond")
                           : FromGrpc(status));
    absl::AnyInvocable<void()> on_gone = std::move(on_gone_);
    self_.reset();  // perhaps the last reference: nothing of this object is used below
    on_gone();
  }

  grpc::ClientContext context_;
  const CancelOnRedial redial_{context_};
  const std::unique_ptr<v1::ChunkServerControl::Stub> stub_;
  MasterStreamEvents events_;
  absl::AnyInvocable<void()> on_gone_;
  v1::HeartbeatReply reply_;
  std::shared_ptr<Call> self_;  // until OnDone
  std::atomic<bool> silent_ = false;

  absl::Mutex mu_;
  std::deque<v1::Heartbeat> waiting_ ABSL_GUARDED_BY(mu_);
  v1::Heartbeat sending_;                      // belongs to the write under way
  bool writing_ ABSL_GUARDED_BY(mu_) = false;  // a write is under way or about to be begun
  bool done_sending_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;  // nothing can be sent any more
  bool held_ ABSL_GUARDED_BY(mu_) = true;     // the reactor's hold; ends with closed_ && !writing_
};

class GrpcMasterStream final : public MasterStream {
 public:
  GrpcMasterStream(std::shared_ptr<Call> call, std::string address, bool alone,
                   absl::Duration probe_interval, std::shared_ptr<ChannelPool> channels)
      : call_(std::move(call)),
        channels_(std::move(channels)),
        address_(std::move(address)),
        watch_(
            {&address_, alone ? 0u : 1u}, [this](size_t) { call_->OnSilent(); }, probe_interval) {}
  ~GrpcMasterStream() override { call_->Leave(); }
  void Send(v1::Heartbeat heartbeat) override {
    call_->Send(std::move(heartbeat));
    channels_->Find(address_);  // counts as a use
    channels_->CloseUnused(kUnusedChannelLifetime);
  }
  void CloseSends() override { call_->CloseSends(); }

 private:
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<ChannelPool> channels_;
  const std::string address_;
  // A new leader places no chunk before it has heard from the servers.
  const PeerWatch watch_;
};

}  // namespace

GrpcMasterStreams::GrpcMasterStreams(std::string cluster_id) : shared_(std::make_shared<Shared>()) {
  shared_->cluster_id = std::move(cluster_id);
}

GrpcMasterStreams::~GrpcMasterStreams() {
  absl::MutexLock lock(&shared_->mu);
  const auto none = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(shared_->mu) {
    return shared_->calls.empty();
  };
  shared_->ended.WaitFor(shared_->mu, kLastWords, none);
  for (const auto& [id, cancel] : shared_->calls) {
    cancel();
  }
  shared_->mu.Await(absl::Condition(&none));
}

std::unique_ptr<MasterStream> GrpcMasterStreams::Open(const std::string& address, bool alone,
                                                      MasterStreamEvents events) {
  const uint64_t id = shared_->next_call++;
  const auto dial = [&] { return alone ? MakeChannel(address) : shared_->channels->Get(address); };
  auto call =
      std::make_shared<Call>(dial, shared_->cluster_id, std::move(events), [shared = shared_, id] {
        absl::MutexLock lock(&shared->mu);
        shared->calls.erase(id);
        shared->ended.NotifyAll();
      });
  {
    absl::MutexLock lock(&shared_->mu);
    shared_->calls[id] = [weak = std::weak_ptr<Call>(call)] {
      if (const auto still = weak.lock()) {
        still->Cancel();
      }
    };
  }
  call->Start();
  const absl::Duration probe_interval =
      std::max(PeerWatch::kProbeInterval, kProbeIntervalPerServer * shared_->server_count.load());
  return std::make_unique<GrpcMasterStream>(std::move(call), address, alone, probe_interval,
                                            shared_->channels);
}

void GrpcMasterStreams::SetServerCount(size_t count) { shared_->server_count = count; }

}  // namespace ballast::chunkserver
