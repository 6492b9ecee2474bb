// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpc/grpc.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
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
#include "common/base/steady_time.h"
#include "common/rpc/channel_pool.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"
#include "common/types/ids.h"
#include "protos/chunkserver_data_service.pb.h"
#include "protos/common.pb.h"
#include "services/chunkserver/control/copies/content_reader.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/rpc/data_context.h"

namespace ballast::chunkserver {

// A client's read of what this server does not store: a view, an erasure-coded chunk or a member of a bundle.
// Nothing blocks, and callbacks run on other threads. It must be destroyed after its last callback has begun, and
// before its request leaves the DataContext.
class AssembledRead {
 public:
  using Opened = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<AssembledRead>>)>;

  static bool ServesView(const ServedStore& served, const v1::ReadChunkRequest& request);

  // Requires: served.stripes.
  //   NOT_FOUND / CHUNK_NOT_FOUND   no master describes the chunk
  static void Open(DataContext& context, const ServedStore& served,
                   const v1::ReadChunkRequest& request, Opened opened);

  AssembledRead(DataContext& context, std::shared_ptr<ContentReader> reader)
      : context_(context), reader_(std::move(reader)) {}

  uint64_t length_bytes() const { return reader_->length_bytes(); }
  // As ContentReader::Read, once the AssemblyQueue admits it.
  void Read(uint64_t offset, uint64_t bytes, char* out, ContentReader::Done done);

 private:
  DataContext& context_;
  const std::shared_ptr<ContentReader> reader_;
  std::unique_ptr<RequestMemory::Grant> kept_memory_;  // what reader_ keeps between reads
};

// Blocks of a chunk; first < end.
struct BlockRange {
  uint64_t first = 0;
  uint64_t end = 0;
};

// The blocks that hold the requested range of a chunk of `length` bytes.
//   OUT_OF_RANGE / OUT_OF_RANGE   the offset is at or past the end
inline absl::StatusOr<BlockRange> BlocksToRead(const v1::ReadChunkRequest& request,
                                               uint64_t length) {
  const uint64_t begin = request.offset_bytes();
  if (begin >= length) {
    return MakeError(v1::REASON_OUT_OF_RANGE,
                     absl::StrCat("offset ", begin, " of a chunk of ", length, " bytes"));
  }
  const uint64_t wanted = request.length_bytes() == 0 ? length : request.length_bytes();
  return BlockRange{begin / kBlockBytes, BlockCount(begin + std::min(wanted, length - begin))};
}

// Asks the masters for the fragments of a chunk, on behalf of a reader that has no codec.
// Thread-safe. Every `done` must have run before the gate is closed or this is destroyed.
class StripeFinder {
 public:
  using Done = absl::AnyInvocable<void(std::optional<v1::Stripe>)>;

  // Runs behind `gate`. The leaders are asked in turn until one knows the chunk's shard.
  using LeadersFor = std::function<std::vector<std::string>(ShardId)>;
  StripeFinder(std::string cluster_id, std::shared_ptr<PostGate> gate, LeadersFor leaders_for);

  // Until this is called the cluster has no stripes, and a missing chunk costs no call to a master.
  void Enable() { enabled_ = true; }
  bool enabled() const { return enabled_; }

  // `done` runs once, on another thread, with a valid stripe or nothing. `chunk` may be a view.
  void Find(ChunkHandle chunk, Done done);

 private:
  void Ask(ChunkHandle chunk, std::vector<std::string> leaders, Done done);

  const std::string cluster_id_;
  const std::shared_ptr<PostGate> gate_;
  const LeadersFor leaders_for_;
  ChannelPool channels_;
  std::atomic<bool> enabled_{false};
};

// One ReadChunk call: reads and verifies blocks and sends them, reading ahead of the sender.
//
// Guarantees: only verified blocks are sent. At most kAheadMax messages are read and not yet taken
// by the connection: the bound on memory, and the back-pressure on the disk. What is for another
// chunk server waits at the gate of its class, message by message. Concurrency: gRPC's
// reactions only note what happened; disk work and verification run on the disk pool, one piece at
// a time. Lifetime: keeps itself alive until the call is done and its last piece of work has ended.
class ReadStream final : public grpc::ServerWriteReactor<grpc::ByteBuffer>,
                         public ClientStream,
                         public std::enable_shared_from_this<ReadStream> {
 public:
  static constexpr size_t kAheadMax = 2;

  // Takes the call over; DataContext::TryEnter has succeeded for it.
  static grpc::ServerWriteReactor<grpc::ByteBuffer>* Start(DataContext& context,
                                                           grpc::CallbackServerContext& call,
                                                           const v1::ReadChunkRequest& request);
  ~ReadStream() override;

  std::optional<SteadyTime> WaitsForClientSince() override ABSL_LOCKS_EXCLUDED(mu_);
  void GiveUp(const absl::Status& why) override ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Unref {
    void operator()(grpc_call* call) const { grpc_call_unref(call); }
  };

  ReadStream(DataContext& context, grpc::CallbackServerContext& call,
             const v1::ReadChunkRequest& request);

  // --- reactions ---
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;

  // --- disk pool ---
  void Work();
  absl::Status Open();
  absl::Status SelectBlocks(uint64_t length);
  absl::StatusOr<grpc::ByteBuffer> ReadOne();
  // For a view, or a chunk that is not stored here and may be coded. These end the piece of work later.
  bool MayAssemble() const;
  void FindStripe();
  void AssembleOne();
  void EndWork(absl::StatusOr<grpc::ByteBuffer> message) ABSL_LOCKS_EXCLUDED(mu_);

  // Called by the gate, on its executor.
  void OnPassed() ABSL_LOCKS_EXCLUDED(mu_);
  // Whether the message at the front may go now; if not, OnPassed comes.
  bool MayPassLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Starts whatever can be started now. Called without mu_, by any thread, after each event.
  void Advance() ABSL_LOCKS_EXCLUDED(mu_);

  DataContext& context_;
  std::unique_ptr<grpc_call, Unref> call_;
  const v1::ReadChunkRequest request_;
  const std::shared_ptr<TrafficGate> gate_;  // null: no limit
  std::shared_ptr<ReadStream> self_;         // until OnDone
  grpc::ByteBuffer sending_;                 // belongs to the write under way

  // Used by Work alone, which runs once at a time.
  const ServedStore* served_ = nullptr;
  ChunkStore* store_ = nullptr;               // of the server meant
  std::unique_ptr<AssembledRead> assembler_;  // instead of chunk_
  std::shared_ptr<const OpenChunk> chunk_;
  // When a client began to wait for its first data; none: it is no client, or has got them.
  std::optional<SteadyTime> waits_since_;
  uint64_t blocks_at_once_ = 0;
  uint64_t next_block_ = 0;
  uint64_t end_block_ = 0;

  absl::Mutex mu_;
  absl::Status status_ ABSL_GUARDED_BY(mu_);  // the first failure
  std::deque<grpc::ByteBuffer> ready_ ABSL_GUARDED_BY(mu_);
  bool working_ ABSL_GUARDED_BY(mu_) = false;
  bool all_read_ ABSL_GUARDED_BY(mu_) = false;
  bool passed_ ABSL_GUARDED_BY(mu_) = false;  // the gate has let the front of ready_ through
  std::optional<TrafficGate::Ticket> ticket_ ABSL_GUARDED_BY(mu_);  // while it waits there
  // A write is under way, or about to be begun by the thread that set this.
  bool writing_ ABSL_GUARDED_BY(mu_) = false;
  SteadyTime write_began_ ABSL_GUARDED_BY(mu_);  // this one, or the last
  bool answered_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace ballast::chunkserver
