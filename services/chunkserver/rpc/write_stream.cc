// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/write_stream.h"

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/client_callback.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/bulk/raw_block_codec.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/status_bridge.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/common.pb.h"

namespace ballast::chunkserver {
namespace {

absl::Status CheckChain(const v1::WriteChunkHeader& header) {
  if (header.forward_size() > static_cast<int>(kReplicasMax) - 1) {
    return InvalidArgument(absl::StrCat("a chain has at most ", kReplicasMax, " servers"));
  }
  std::vector<std::string> ids = {header.server_id()};
  for (const v1::ReplicaLocation& next : header.forward()) {
    RETURN_IF_ERROR(ValidateAddress(next.address()));
    ids.push_back(next.server_id());
  }
  std::sort(ids.begin(), ids.end());
  if (std::adjacent_find(ids.begin(), ids.end()) != ids.end()) {
    return InvalidArgument("a server occurs twice in the chain");
  }
  return absl::OkStatus();
}

// Names the server behind this one that failed: the one it named itself, or it.
absl::Status ChainFailed(const absl::Status& status, const std::string& next_server_id) {
  v1::ErrorDetail detail;
  detail.set_reason(v1::REASON_CHAIN_FAILED);
  const auto inner = DetailOf(status);
  detail.set_server_id(inner.has_value() && inner->reason() == v1::REASON_CHAIN_FAILED &&
                               inner->hint_case() == v1::ErrorDetail::kServerId
                           ? inner->server_id()
                           : next_server_id);
  return MakeError(detail, absl::StrCat("chunk server ", next_server_id, ": ", status.message()));
}

// Passes a chunk on to the next server of its chain while it arrives.
//
// Guarantees: messages go out in the order of Send; `on_sent` is called once for each that was
// given to the connection, `on_done` exactly once, last, with the next server's answer: OK only if
// the whole rest of the chain has the chunk durable. Both run on gRPC's threads and must not block.
// Concurrency: thread-safe. Lifetime: keeps itself alive until on_done has returned.
class ChainForwarder final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
                             public std::enable_shared_from_this<ChainForwarder> {
 public:
  struct Events {
    absl::AnyInvocable<void()> on_sent;
    absl::AnyInvocable<void(absl::StatusOr<v1::WriteChunkResponse>)> on_done;
  };

  // Begins the call to `next` under the deadline of `upstream`, the call it belongs to.
  static std::shared_ptr<ChainForwarder> Start(DataContext& context,
                                               const grpc::CallbackServerContext& upstream,
                                               const v1::ReplicaLocation& next, Events events) {
    std::shared_ptr<ChainForwarder> forwarder(new ChainForwarder(context, next, std::move(events)));
    forwarder->self_ = forwarder;
    forwarder->client_context_.AddMetadata(kClusterIdMetadata, context.options.cluster_id);
    forwarder->client_context_.set_deadline(upstream.raw_deadline());
    grpc::TemplatedGenericStub<grpc::ByteBuffer, grpc::ByteBuffer> stub(
        forwarder->lease_.channel());
    stub.PrepareBidiStreamingCall(&forwarder->client_context_, "/ballast.v1.ChunkData/WriteChunk",
                                  grpc::StubOptions(), forwarder.get());
    forwarder->AddHold();  // writes are begun outside of reactions
    forwarder->StartRead(&forwarder->response_);
    forwarder->StartCall();
    return forwarder;
  }

  // `last`: the message with finish; none may follow. Never blocks; the caller bounds how many
  // wait.
  void Send(const grpc::ByteBuffer& message, bool last) {
    {
      absl::MutexLock lock(&mu_);
      if (closed_) {
        return;  // on_done tells
      }
      waiting_.push_back(Message{message, last});
      if (writing_) {
        return;
      }
      writing_ = true;
    }
    WriteNext();
  }

  // Ends the call soon; on_done reports an error unless the answer was there already.
  void Cancel() { client_context_.TryCancel(); }

 private:
  ChainForwarder(DataContext& context, const v1::ReplicaLocation& next, Events events)
      : lease_(context.channels.Take(next.address())), events_(std::move(events)) {}

  void OnWriteDone(bool ok) override {
    bool release = false;
    bool more = false;
    {
      absl::MutexLock lock(&mu_);
      sending_.Clear();
      closed_ = closed_ || !ok;
      more = !closed_ && !waiting_.empty();
      writing_ = more;
      if (closed_) {
        waiting_.clear();
        release = std::exchange(held_, false);
      }
    }
    if (ok) {
      events_.on_sent();
    }
    if (more) {
      WriteNext();
    }
    if (release) {
      RemoveHold();
    }
  }

  void OnReadDone(bool /*ok*/) override {
    // The answer, or the end of the call: either way nothing more is to be sent.
    bool release = false;
    {
      absl::MutexLock lock(&mu_);
      closed_ = true;
      if (!writing_) {
        waiting_.clear();
        release = std::exchange(held_, false);
      }
    }
    if (release) {
      RemoveHold();
    }
  }

  void OnDone(const grpc::Status& status) override {
    absl::StatusOr<v1::WriteChunkResponse> answer = v1::WriteChunkResponse();
    if (!status.ok()) {
      answer = FromGrpc(status);
    } else if (!ParseMessage(response_, &*answer)) {
      answer = absl::InternalError("malformed response from the next server");
    } else {
      lease_.KeepForReuse();
    }
    lease_ = BulkChannelPool::Lease();
    // Moved out, since whoever listens may hold this object and be held by its events.
    const std::shared_ptr<ChainForwarder> self = std::move(self_);
    Events events = std::move(events_);
    events.on_done(std::move(answer));
  }

  // Called by the thread that set writing_.
  void WriteNext() ABSL_LOCKS_EXCLUDED(mu_) {
    bool last = false;
    {
      absl::MutexLock lock(&mu_);
      sending_ = waiting_.front().buffer;
      last = waiting_.front().last;
      waiting_.pop_front();
    }
    if (last) {
      StartWriteLast(&sending_, grpc::WriteOptions());
    } else {
      StartWrite(&sending_);
    }
  }

  BulkChannelPool::Lease lease_;
  grpc::ClientContext client_context_;
  Events events_;
  grpc::ByteBuffer response_;
  std::shared_ptr<ChainForwarder> self_;  // until OnDone

  absl::Mutex mu_;
  struct Message {
    grpc::ByteBuffer buffer;
    bool last;
  };
  std::deque<Message> waiting_ ABSL_GUARDED_BY(mu_);
  grpc::ByteBuffer sending_;  // belongs to the write under way
  // A write is under way, or about to be begun by the thread that set this.
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  // The call has ended or the answer is here: nothing more is written. The reactor's hold is given
  // up once closed_ && !writing_.
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  bool held_ ABSL_GUARDED_BY(mu_) = true;
};

class WriteStream final : public grpc::ServerReadReactor<grpc::ByteBuffer>,
                          public ClientStream,
                          public std::enable_shared_from_this<WriteStream> {
 public:
  // Messages received and not yet both stored and passed on.
  static constexpr uint64_t kHeldMax = 2;

  static grpc::ServerReadReactor<grpc::ByteBuffer>* Start(DataContext& context,
                                                          grpc::CallbackServerContext* call,
                                                          grpc::ByteBuffer* response) {
    std::shared_ptr<WriteStream> stream(new WriteStream(context, call, response));
    stream->self_ = stream;
    context.Add(stream);
    absl::MutexLock lock(&stream->mu_);
    stream->MaybeReadLocked();
    return stream.get();
  }

  ~WriteStream() override { context_.Leave(DataContext::Caller::kClient, this); }

  std::optional<SteadyTime> WaitsForClientSince() override ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    return phase_ == Phase::kReceiving && reading_ && !working_ ? std::optional(moved_)
                                                                : std::nullopt;
  }

  // The rest of the chain is ended with it.
  void GiveUp(const absl::Status& why) override ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    FailLocked(why);
  }

 private:
  enum class Phase {
    kReceiving,
    kPrepared,  // own copy durable but invisible; the rest of the chain is awaited
    kCommitting,
    kFailing,  // status_ says why; own copy is being removed
    kAnswered,
  };

  WriteStream(DataContext& context, grpc::CallbackServerContext* call, grpc::ByteBuffer* response)
      : context_(context), call_(call), response_(response) {}

  // --- reactions ---
  void OnReadDone(bool ok) override {
    absl::MutexLock lock(&mu_);
    reading_ = false;
    if (phase_ != Phase::kReceiving) {
      return;
    }
    if (!ok) {
      input_ended_ = true;  // what is queued may still hold the finish
      KickLocked();
      return;
    }
    ++received_;
    queue_.push_back(std::move(incoming_));
    incoming_ = grpc::ByteBuffer();
    KickLocked();
    MaybeReadLocked();
  }

  void OnCancel() override {
    absl::MutexLock lock(&mu_);
    FailLocked(absl::CancelledError("the writer disconnected, or its deadline passed"));
  }

  void OnDone() override { const std::shared_ptr<WriteStream> self = std::move(self_); }

  // --- events of the forwarder ---
  void OnForwarded() {
    absl::MutexLock lock(&mu_);
    ++forwarded_;
    MaybeReadLocked();
  }

  void OnChainDone(absl::StatusOr<v1::WriteChunkResponse> answer) {
    absl::MutexLock lock(&mu_);
    if (!answer.ok()) {
      FailLocked(ChainFailed(answer.status(), next_server_id_));
      return;
    }
    chain_servers_.emplace(answer->server_ids().begin(), answer->server_ids().end());
    if (phase_ == Phase::kPrepared) {
      KickLocked();
    }
  }

  // --- disk pool ---
  void Work() {
    while (true) {
      grpc::ByteBuffer buffer;
      bool commit = false;
      {
        absl::MutexLock lock(&mu_);
        if (phase_ == Phase::kPrepared && chain_servers_.has_value()) {
          phase_ = Phase::kCommitting;
          commit = true;
        } else if (phase_ == Phase::kReceiving && !queue_.empty()) {
          buffer = queue_.front();
          queue_.pop_front();
        } else if (phase_ == Phase::kReceiving && input_ended_) {
          FailLocked(InvalidArgument("the stream ended without a finish"));
        } else if (phase_ != Phase::kFailing) {
          working_ = false;
          return;
        }
      }
      absl::Status status;
      if (commit) {
        status = Named(writer_->Commit());
        writer_.reset();  // removes what a failed commit left
      } else if (buffer.Valid()) {
        status = Named(Process(buffer));
      } else {
        writer_.reset();  // removes what was written
      }
      absl::MutexLock lock(&mu_);
      if (phase_ == Phase::kFailing) {
        if (writer_ == nullptr) {
          phase_ = Phase::kAnswered;
          Finish(ToGrpc(status_));
          return;
        }
        continue;
      }
      if (commit) {
        phase_ = Phase::kAnswered;
        if (status.ok()) {
          v1::WriteChunkResponse answer;
          answer.add_server_ids(served_->server_id);
          answer.mutable_server_ids()->Add(chain_servers_->begin(), chain_servers_->end());
          *response_ = SerializeMessage(answer);
        }
        Finish(ToGrpc(status));
        return;
      }
      if (!status.ok()) {
        FailLocked(status);
        continue;
      }
      ++stored_;
      if (forwarder_ == nullptr) {
        forwarded_ = stored_;
      }
      MaybeReadLocked();
    }
  }

  absl::Status Process(grpc::ByteBuffer& buffer) {
    ASSIGN_OR_RETURN(WriteChunkMessage message, DecodeWriteChunk(buffer));
    if (message.header.has_value() == has_header_) {
      return InvalidArgument("the header must be in the first message, and only there");
    }
    if (message.header.has_value()) {
      has_header_ = true;
      RETURN_IF_ERROR(ProcessHeader(*message.header));
    }
    if (message.payload.offset_bytes != writer_->length_bytes()) {
      return InvalidArgument(absl::StrCat("data for offset ", message.payload.offset_bytes,
                                          ", after ", writer_->length_bytes(), " bytes"));
    }
    ASSIGN_OR_RETURN(const VerifiedBlocks blocks,
                     VerifiedBlocks::Verify(message.payload.pieces(), message.payload.blocks));
    std::shared_ptr<ChainForwarder> forwarder;
    {
      absl::MutexLock lock(&mu_);
      forwarder = forwarder_;
    }
    if (forwarder != nullptr) {
      if (message.header.has_value()) {
        v1::WriteChunkHeader& header = *message.header;
        header.set_server_id(header.forward(0).server_id());
        header.mutable_forward()->DeleteSubrange(0, 1);
        forwarder->Send(EncodeWriteChunk(message), message.finish.has_value());
      } else {
        forwarder->Send(buffer, message.finish.has_value());
      }
    }
    const SteadyTime begin = RealClock().SteadyNow();
    RETURN_IF_ERROR(writer_->Append(blocks));
    context_.OnServed(ForegroundMonitor::Kind::kWrite, begin);
    if (message.finish.has_value()) {
      RETURN_IF_ERROR(
          writer_->Prepare(message.finish->length_bytes(), Crc32c{message.finish->crc32c()}));
      absl::MutexLock lock(&mu_);
      if (phase_ == Phase::kReceiving) {
        phase_ = Phase::kPrepared;
      }
    }
    return absl::OkStatus();
  }

  absl::Status ProcessHeader(const v1::WriteChunkHeader& header) {
    if (header.server_id().empty()) {
      return InvalidArgument(
          "the first message's header.server_id is empty; it must identify the target chunk "
          "server");
    }
    ASSIGN_OR_RETURN(served_, context_.directory.Find(header.server_id()));
    RETURN_IF_ERROR(CheckChain(header));
    ASSIGN_OR_RETURN(writer_, served_->store->StartWrite(ChunkHandle(header.handle()),
                                                         header.length_hint_bytes()));
    if (header.forward_size() > 0) {
      next_server_id_ = header.forward(0).server_id();
      ChainForwarder::Events events{std::bind_front(&WriteStream::OnForwarded, shared_from_this()),
                                    std::bind_front(&WriteStream::OnChainDone, shared_from_this())};
      std::shared_ptr<ChainForwarder> forwarder =
          ChainForwarder::Start(context_, *call_, header.forward(0), std::move(events));
      absl::MutexLock lock(&mu_);
      forwarder_ = std::move(forwarder);
      if (phase_ == Phase::kFailing) {
        forwarder_->Cancel();  // it failed before there was one to cancel
      }
    } else {
      absl::MutexLock lock(&mu_);
      chain_servers_.emplace();
    }
    return absl::OkStatus();
  }

  absl::Status Named(const absl::Status& status) const {
    if (ReasonOf(status) != v1::REASON_NO_SPACE || served_ == nullptr) {
      return status;
    }
    v1::ErrorDetail detail = *DetailOf(status);
    detail.set_server_id(served_->server_id);
    return MakeError(detail, status.message());
  }

  void FailLocked(const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (phase_ != Phase::kReceiving && phase_ != Phase::kPrepared) {
      return;  // committing cannot be undone any more; it answers by itself
    }
    phase_ = Phase::kFailing;
    status_ = status;
    queue_.clear();
    if (forwarder_ != nullptr) {
      forwarder_->Cancel();
    }
    KickLocked();
  }

  void KickLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (!working_) {
      working_ = true;
      context_.disk.Post([self = shared_from_this()] { self->Work(); });
    }
  }

  // Called whenever something has moved.
  void MaybeReadLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    moved_ = RealClock().SteadyNow();
    if (phase_ == Phase::kReceiving && !reading_ && !input_ended_ &&
        received_ - std::min(stored_, forwarded_) < kHeldMax) {
      reading_ = true;
      StartRead(&incoming_);
    }
  }

  DataContext& context_;
  grpc::CallbackServerContext* const call_;
  grpc::ByteBuffer* const response_;
  std::shared_ptr<WriteStream> self_;  // until OnDone
  grpc::ByteBuffer incoming_;          // belongs to the read under way

  // Used by Work alone, which runs once at a time.
  const ServedStore* served_ = nullptr;  // the server meant, once the header has named it
  std::unique_ptr<ChunkWriter> writer_;
  bool has_header_ = false;
  std::string next_server_id_;

  absl::Mutex mu_;
  Phase phase_ ABSL_GUARDED_BY(mu_) = Phase::kReceiving;
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::deque<grpc::ByteBuffer> queue_ ABSL_GUARDED_BY(mu_);
  bool reading_ ABSL_GUARDED_BY(mu_) = false;
  bool working_ ABSL_GUARDED_BY(mu_) = false;
  bool input_ended_ ABSL_GUARDED_BY(mu_) = false;
  SteadyTime moved_ ABSL_GUARDED_BY(mu_);  // when a message was received, stored or passed on last
  uint64_t received_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t stored_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t forwarded_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<ChainForwarder> forwarder_ ABSL_GUARDED_BY(mu_);  // set once
  std::optional<std::vector<std::string>> chain_servers_
      ABSL_GUARDED_BY(mu_);  // the chain's answer
};

}  // namespace

grpc::ServerReadReactor<grpc::ByteBuffer>* StartWriteStream(DataContext& context,
                                                            grpc::CallbackServerContext* call,
                                                            grpc::ByteBuffer* response) {
  return WriteStream::Start(context, call, response);
}

}  // namespace ballast::chunkserver
