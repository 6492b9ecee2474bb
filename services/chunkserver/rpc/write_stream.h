// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/client_callback.h>
#include <grpcpp/support/server_callback.h>

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/steady_time.h"
#include "common/rpc/bulk/raw_block_codec.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/common.pb.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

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
                                               const v1::ReplicaLocation& next, Events events);

  // `last`: the message with finish; none may follow. Never blocks; the caller bounds how many
  // wait.
  void Send(const grpc::ByteBuffer& message, bool last);

  // Ends the call soon; on_done reports an error unless the answer was there already.
  void Cancel() { client_context_.TryCancel(); }

 private:
  ChainForwarder(DataContext& context, const v1::ReplicaLocation& next, Events events);
  void OnWriteDone(bool ok) override;
  void OnReadDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;
  void WriteNext() ABSL_LOCKS_EXCLUDED(mu_);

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

// One WriteChunk call: verifies what arrives, passes it on and stores it at the same time.
//
// Guarantees: all or nothing. The chunk becomes visible here only after the rest of the chain has
// answered that it is durable there; on any failure, cancellation included, what was stored here is
// removed before the caller is answered. A message is not received before those but kHeldMax before
// it are both stored here and passed on: that is the back-pressure, and the bound on memory.
// Concurrency: gRPC's reactions only note what happened; verification and disk work run on the disk
// pool, one piece at a time. Lifetime: keeps itself alive until the call is done and its last piece
// of work has ended.
class WriteStream final : public grpc::ServerReadReactor<grpc::ByteBuffer>,
                          public ClientStream,
                          public std::enable_shared_from_this<WriteStream> {
 public:
  // Messages received and not yet both stored and passed on.
  static constexpr uint64_t kHeldMax = 2;

  // Takes the call over; DataContext::TryEnter has succeeded for it.
  static grpc::ServerReadReactor<grpc::ByteBuffer>* Start(DataContext& context,
                                                          grpc::CallbackServerContext* call,
                                                          grpc::ByteBuffer* response);
  ~WriteStream() override;

  std::optional<SteadyTime> WaitsForClientSince() override ABSL_LOCKS_EXCLUDED(mu_);
  // The rest of the chain is ended with it.
  void GiveUp(const absl::Status& why) override ABSL_LOCKS_EXCLUDED(mu_);

 private:
  enum class Phase {
    kReceiving,
    kPrepared,  // own copy durable but invisible; the rest of the chain is awaited
    kCommitting,
    kFailing,  // status_ says why; own copy is being removed
    kAnswered,
  };

  WriteStream(DataContext& context, grpc::CallbackServerContext* call, grpc::ByteBuffer* response);

  // --- reactions ---
  void OnReadDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

  // --- events of the forwarder ---
  void OnForwarded();
  void OnChainDone(absl::StatusOr<v1::WriteChunkResponse> answer);

  // --- disk pool ---
  void Work();
  absl::Status Process(grpc::ByteBuffer& buffer);
  absl::Status ProcessHeader(const v1::WriteChunkHeader& header);
  absl::Status Named(const absl::Status& status) const;

  void FailLocked(const absl::Status& status) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void KickLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MaybeReadLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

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

}  // namespace ballast::chunkserver
