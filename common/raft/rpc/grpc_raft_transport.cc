// SPDX-License-Identifier: Apache-2.0
#include "common/raft/rpc/grpc_raft_transport.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/base/log.h"
#include "common/env/clock.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/rpc/trust/process_security.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "protos/internal/raft_service.grpc.pb.h"

namespace ballast {
namespace {

constexpr size_t kAnnouncedAddressesMax = 64;
// For so long a stream may outlast the credentials that it was opened with.
constexpr absl::Duration kRedialTimeMax = absl::Seconds(10);

}  // namespace

// --- sending ------------------------------------------------------------------------------------

// The stream to one peer, opened when there is something to send.
// mu_ is never held while gRPC is called for anything that may call back at once.
class GrpcRaftTransport::Link final : public std::enable_shared_from_this<Link> {
 public:
  Link(const GrpcRaftTransportOptions& options, NodeId to, const std::string& address,
       Executor& executor)
      : options_(options),
        to_(to),
        address_(address),
        executor_(executor),
        channel_(address, ControlSilenceMax()),
        backoff_(options.backoff_min, options.backoff_max) {}

  const std::string& address() const { return address_; }

  void SetOwnAddress(const RaftRoutes& routes) {
    absl::MutexLock lock(&mu_);
    own_address_ = routes.own_address;
    own_address_version_ = routes.own_address.empty() ? 0 : routes.own_address_version;
  }

  void Send(std::string payload) {
    RedialIfReady();
    std::shared_ptr<Stream> opened;
    {
      absl::MutexLock lock(&mu_);
      if (closed_) {
        return;
      }
      queue_bytes_ += payload.size();
      queue_.push_back(std::move(payload));
      while (queue_.size() > options_.queue_messages_max ||
             (queue_bytes_ > options_.queue_bytes_max && queue_.size() > 1)) {
        queue_bytes_ -= queue_.front().size();
        queue_.pop_front();
      }
      if (stream_ == nullptr && !pausing_) {
        opened = stream_ = std::make_shared<Stream>(shared_from_this());
        dial_generation_ = DialGeneration();
      } else if (stream_ != nullptr) {
        stream_->WriteNext();
      }
    }
    if (opened != nullptr) {
      opened->Open();
    }
  }

  // Begins to end the stream. Returns whether it has ended.
  bool Cancel() {
    absl::MutexLock lock(&mu_);
    closed_ = true;
    if (stream_ != nullptr) {
      stream_->Cancel();
    }
    return stream_ == nullptr;
  }

  // Ends the stream and waits until gRPC has forgotten it.
  void Close() {
    Cancel();
    absl::MutexLock lock(&mu_);
    mu_.Await(absl::Condition(
        +[](Link* link)
             ABSL_EXCLUSIVE_LOCKS_REQUIRED(link->mu_) { return link->stream_ == nullptr; },
        this));
  }

 private:
  class Stream final : public grpc::ClientWriteReactor<v1::RaftEnvelope> {
   public:
    explicit Stream(std::shared_ptr<Link> link) : link_(std::move(link)) {}

    void Open() {
      PrepareContext(context_, link_->options_.cluster_id, absl::InfiniteDuration());
      stub_ = v1::RaftTransport::NewStub(link_->channel_.Get());
      stub_->async()->Exchange(&context_, &response_, this);
      // Writes start outside reactions: gRPC must not end the call while one may still come.
      AddHold();
      StartCall();
      absl::MutexLock lock(&link_->mu_);
      open_ = true;
      WriteNext();
      if (link_->closed_) {
        Cancel();
      }
    }

    void WriteNext() {
      link_->mu_.AssertHeld();
      if (!open_ || writing_ || broken_ || link_->queue_.empty()) {
        return;
      }
      std::string payload = std::move(link_->queue_.front());
      link_->queue_.pop_front();
      link_->queue_bytes_ -= payload.size();
      message_.set_cluster_id(link_->options_.cluster_id);
      message_.set_group_id(link_->options_.group.value());
      message_.set_from(link_->options_.self.value());
      message_.set_to(link_->to_.value());
      message_.set_from_address(link_->own_address_);
      message_.set_from_address_version(link_->own_address_version_);
      message_.set_payload_crc32c(ComputeCrc32c(payload).value);
      message_.set_payload(std::move(payload));
      writing_ = true;
      StartWrite(&message_);
    }

    void Cancel() {
      link_->mu_.AssertHeld();
      context_.TryCancel();
      if (open_ && !writing_) {
        Break();
      }
    }

    void OnWriteDone(bool ok) override {
      absl::MutexLock lock(&link_->mu_);
      writing_ = false;
      if (ok && !link_->closed_) {
        link_->backoff_.Reset();
        WriteNext();
      } else {
        Break();
      }
    }

    // A receiver that refuses the stream ends it while nothing is being written.
    void OnReadInitialMetadataDone(bool ok) override {
      if (!ok) {
        absl::MutexLock lock(&link_->mu_);
        if (!writing_) {
          Break();
        }
      }
    }

    void OnDone(const grpc::Status& status) override {
      const std::shared_ptr<Link> link = link_;
      link->StreamEnded(status);  // may destroy this
    }

   private:
    void Break() {
      link_->mu_.AssertHeld();
      if (!broken_) {
        broken_ = true;
        RemoveHold();
      }
    }

    const std::shared_ptr<Link> link_;
    std::unique_ptr<v1::RaftTransport::Stub> stub_;
    grpc::ClientContext context_;
    v1::RaftExchangeResponse response_;
    v1::RaftEnvelope message_;  // being written
    bool open_ ABSL_GUARDED_BY(link_->mu_) = false;
    bool writing_ ABSL_GUARDED_BY(link_->mu_) = false;
    bool broken_ ABSL_GUARDED_BY(link_->mu_) = false;
  };

  // After a change of credentials, the old stream serves until the new connection is up: on a busy
  // machine, a handshake takes longer than an election timeout.
  void RedialIfReady() {
    {
      absl::MutexLock lock(&mu_);
      if (stream_ == nullptr || replacing_ || dial_generation_ == DialGeneration()) return;
    }
    const bool ready = channel_.Get()->GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY;
    const SteadyTime now = RealClock().SteadyNow();
    absl::MutexLock lock(&mu_);
    if (stream_ == nullptr) return;
    if (!redial_by_.has_value()) redial_by_ = now + kRedialTimeMax;
    if (!ready && now < *redial_by_) return;
    replacing_ = true;
    stream_->Cancel();
  }

  void StreamEnded(const grpc::Status& status) {
    std::shared_ptr<Stream> ended;
    absl::Duration pause;
    {
      absl::MutexLock lock(&mu_);
      ended = std::move(stream_);
      stream_ = nullptr;
      redial_by_.reset();
      if (std::exchange(replacing_, false)) return;  // the next message opens its successor
      queue_.clear();                                // old by the time there is a new stream
      queue_bytes_ = 0;
      if (closed_) {
        return;
      }
      pausing_ = true;
      pause = backoff_.Next();
    }
    LogDebug("raft.stream_ended", {{"to", to_.value()}, {"error", status.error_message()}});
    executor_.RunAfter(pause, [weak = weak_from_this()] {
      if (const std::shared_ptr<Link> link = weak.lock()) {
        absl::MutexLock lock(&link->mu_);
        link->pausing_ = false;  // the next message opens a stream
      }
    });
  }

  const GrpcRaftTransportOptions options_;
  const NodeId to_;
  const std::string address_;
  Executor& executor_;
  RedialingChannel channel_;

  absl::Mutex mu_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  bool pausing_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t dial_generation_ ABSL_GUARDED_BY(mu_) = 0;  // of stream_
  std::optional<SteadyTime> redial_by_ ABSL_GUARDED_BY(mu_);
  bool replacing_ ABSL_GUARDED_BY(mu_) = false;  // stream_ was cancelled for a newer connection
  std::string own_address_ ABSL_GUARDED_BY(mu_);
  uint64_t own_address_version_ ABSL_GUARDED_BY(mu_) = 0;
  Backoff backoff_ ABSL_GUARDED_BY(mu_);
  std::deque<std::string> queue_ ABSL_GUARDED_BY(mu_);
  uint64_t queue_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<Stream> stream_ ABSL_GUARDED_BY(mu_);
};

// --- receiving ----------------------------------------------------------------------------------

class GrpcRaftTransport::Service final : public v1::RaftTransport::CallbackService {
 public:
  explicit Service(GrpcRaftTransport& transport)
      : transport_(transport), options_(transport.options_), executor_(transport.executor_) {}

  void SetReceiver(Receiver receiver) { receiver_ = std::move(receiver); }

  bool IsDisconnected(NodeId peer) const {
    const auto stream = open_.find(peer);
    return stream != open_.end() && stream->second.expired();
  }

  grpc::ServerReadReactor<v1::RaftEnvelope>* Exchange(grpc::CallbackServerContext* context,
                                                      v1::RaftExchangeResponse*) override {
    auto* reader = new Reader(*this);
    const absl::Status ours = CheckClusterId(*context, options_.cluster_id);
    if (ours.ok()) {
      reader->ReadNext();
    } else {
      reader->Finish(ToGrpc(ours));
    }
    return reader;
  }

 private:
  class Reader final : public grpc::ServerReadReactor<v1::RaftEnvelope> {
   public:
    explicit Reader(Service& service) : service_(service), number_(++service.streams_) {}

    void ReadNext() { StartRead(&message_); }

    void OnReadDone(bool ok) override {
      if (!ok) {
        Finish(grpc::Status::OK);
        return;
      }
      const absl::Status valid = service_.Check(message_);
      if (!valid.ok()) {
        // A sender tries again with every heartbeat, for example until this node has changed its group.
        if (service_.last_refused_.exchange(message_.from()) != message_.from()) {
          LogWarning("raft.stream_refused",
                     {{"from", message_.from()}, {"error", valid.message()}});
        }
        Finish(ToGrpc(valid));
        return;
      }
      // The next is read once this one was taken in: the sender's queue is the only long one.
      service_.executor_.PostUrgent([delivery = Delivery(this)]() mutable { delivery.Run(); });
    }

    void OnDone() override { delete this; }

    void Deliver() {
      const NodeId from(message_.from());
      uint64_t& newest = service_.newest_[from];
      if (number_ > newest) service_.open_[from] = open_;
      newest = std::max(newest, number_);
      if (newest == number_ && service_.receiver_) {
        service_.transport_.OnSenderAddress(from, message_.from_address(),
                                            message_.from_address_version());
        service_.receiver_(from, std::move(*message_.mutable_payload()));
      }
      if (newest == number_) {
        ReadNext();
      } else {
        // If that one is no more, its sender is heard again by a stream that is newer still.
        Finish(
            grpc::Status(grpc::StatusCode::ABORTED, "superseded by another stream from this node"));
      }
    }

   private:
    // Whether it runs or is dropped with the executor, the reader goes on or ends.
    class Delivery {
     public:
      explicit Delivery(Reader* reader) : reader_(reader) {}
      Delivery(Delivery&& other) noexcept : reader_(std::exchange(other.reader_, nullptr)) {}
      ~Delivery() {
        if (reader_ != nullptr) {
          reader_->Finish(grpc::Status(grpc::StatusCode::UNAVAILABLE, "stopping"));
        }
      }
      void Run() { std::exchange(reader_, nullptr)->Deliver(); }

     private:
      Reader* reader_;
    };

    Service& service_;
    const uint64_t number_;
    const std::shared_ptr<void> open_ = std::make_shared<bool>();
    v1::RaftEnvelope message_;
  };

  absl::Status Check(const v1::RaftEnvelope& message) const {
    if (message.cluster_id() != options_.cluster_id ||
        message.group_id() != options_.group.value()) {
      return MakeError(v1::REASON_WRONG_CLUSTER, "message from another cluster or group");
    }
    const bool can_respond = message.from_address().empty()
                                 ? options_.peers.count(NodeId(message.from())) > 0
                                 : ValidateAddress(message.from_address()).ok();
    if (message.to() != options_.self.value() || !can_respond) {
      return InvalidArgument("message from an unknown sender or for another member");
    }
    if (ComputeCrc32c(message.payload()).value != message.payload_crc32c()) {
      return InvalidArgument("message checksum mismatch");
    }
    return absl::OkStatus();
  }

  GrpcRaftTransport& transport_;
  const GrpcRaftTransportOptions& options_;
  Executor& executor_;
  Receiver receiver_;                           // on the executor only
  std::map<NodeId, uint64_t> newest_;           // on the executor only: a sender's newest stream
  std::map<NodeId, std::weak_ptr<void>> open_;  // likewise: expires with that stream
  std::atomic<uint64_t> streams_ = 0;
  std::atomic<int64_t> last_refused_ = -1;  // a sender's node id
};

// --- both ---------------------------------------------------------------------------------------

GrpcRaftTransport::GrpcRaftTransport(GrpcRaftTransportOptions options, Executor& executor)
    : options_(std::move(options)),
      executor_(executor),
      service_(std::make_unique<Service>(*this)) {
  CHECK(!options_.peers.contains(options_.self));
  routes_.peers = options_.peers;
}

GrpcRaftTransport::~GrpcRaftTransport() {
  for (const auto& [id, link] : links_) {
    link->Close();
  }
  for (const std::shared_ptr<Link>& link : retired_) {
    link->Close();
  }
}

grpc::Service* GrpcRaftTransport::service() { return service_.get(); }

void GrpcRaftTransport::Send(NodeId to, std::string envelope) {
  const auto& addresses = announced_.contains(to) ? announced_ : routes_.peers;
  const auto address = addresses.find(to);
  if (address == addresses.end()) {
    return;
  }
  if (const auto old = links_.find(to);
      old != links_.end() && old->second->address() != address->second) {
    Retire(to);
  }
  std::shared_ptr<Link>& link = links_[to];
  if (link == nullptr) {
    link = std::make_shared<Link>(options_, to, address->second, executor_);
    link->SetOwnAddress(routes_);
  }
  link->Send(std::move(envelope));
}

void GrpcRaftTransport::SetRoutes(const RaftRoutes& routes) {
  // A sender repeats its address with every message, so what is still true is learned again.
  for (const auto& [id, address] : routes.peers) {
    const auto before = routes_.peers.find(id);
    if (before == routes_.peers.end() || before->second != address) {
      announced_.erase(id);
    }
  }
  for (const auto& [id, address] : routes_.peers) {
    if (!routes.peers.contains(id)) {
      announced_.try_emplace(id, address);  // a removed member is still to be notified
    }
  }
  routes_ = routes;
  for (const auto& [id, link] : links_) {
    link->SetOwnAddress(routes_);
  }
}

bool GrpcRaftTransport::IsDisconnected(NodeId peer) const { return service_->IsDisconnected(peer); }

void GrpcRaftTransport::OnSenderAddress(NodeId from, const std::string& address, uint64_t version) {
  if (address.empty()) {
    return;
  }
  if (routes_.peers.contains(from) && version <= routes_.version) {
    announced_.erase(from);
    return;
  }
  announced_[from] = address;
  for (auto old = announced_.begin(); announced_.size() > kAnnouncedAddressesMax;) {
    if (old->first == from) {
      ++old;
    } else {
      Retire(old->first);
      old = announced_.erase(old);
    }
  }
}

void GrpcRaftTransport::Retire(NodeId peer) {
  if (auto link = links_.extract(peer)) {
    retired_.push_back(std::move(link.mapped()));
  }
  std::erase_if(retired_, [](const std::shared_ptr<Link>& link) { return link->Cancel(); });
}

void GrpcRaftTransport::SetReceiver(Receiver receiver) {
  service_->SetReceiver(std::move(receiver));
}

}  // namespace ballast
