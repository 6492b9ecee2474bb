// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/rpc/bulk_request.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/chunkserver/rpc/read_stream.h"

namespace ballast::chunkserver {
namespace {

// So much is still in the processor's cache when it has been read, checked and encrypted.
constexpr uint64_t kBlocksPerFrame = 4;

// Calls `start` with a callback, and blocks until that has received the result.
template <typename Result, typename Start>
Result AwaitCallback(const Start& start) {
  Result result;
  absl::Notification done;
  start([&](Result received) {
    result = std::move(received);
    done.Notify();
  });
  done.WaitForNotification();
  return result;
}

// Methods that return bool say whether the connection can carry another request.
class BulkRequest {
 public:
  BulkRequest(DataContext& context, const std::shared_ptr<BulkCaller>& caller)
      : context_(context), caller_(caller), stream_(caller->stream()) {}
  ~BulkRequest() { Leave(); }
  BulkRequest(const BulkRequest&) = delete;
  BulkRequest& operator=(const BulkRequest&) = delete;

  bool Serve() {
    if (!Receive() || !(frame_.has_write() || (frame_.has_read() && data_bytes_ == 0)))
      return false;
    const absl::Status allowed = caller_->BeginRequest(
        frame_.has_write() ? "/ballast.v1.ChunkData/WriteChunk" : "/ballast.v1.ChunkData/ReadChunk",
        std::min(absl::Milliseconds(frame_.timeout_ms()), context_.options.deadline_max));
    if (!allowed.ok()) {
      Respond(allowed);
      return false;
    }
    return frame_.has_write() ? Write() : Read();
  }

 private:
  bool Receive() {
    const absl::StatusOr<size_t> data_bytes = ReceiveFrame(stream_, frame_);
    data_bytes_ = data_bytes.value_or(0);
    return data_bytes.ok();
  }

  // A client that has its response finds its place free.
  bool Respond(const absl::Status& status) {
    Leave();
    v1::BulkFrame response;
    SetOutcome(status, *response.mutable_outcome());
    return SendFrame(stream_, response).ok();
  }

  absl::Status Enter() {
    if (frame_.cluster_id() != context_.options.cluster_id) {
      return MakeError(v1::REASON_WRONG_CLUSTER, "this chunk server belongs to another cluster");
    }
    if (frame_.timeout_ms() == 0) return InvalidArgument("the request needs a timeout");
    RETURN_IF_ERROR(
        context_.Enter(DataContext::Caller::kBulk, absl::Milliseconds(frame_.timeout_ms())));
    entered_ = true;
    if (frame_.congested() && context_.options.traffic != nullptr)
      context_.options.traffic->OnCongestion();
    return absl::OkStatus();
  }

  // Waits for the memory of one frame.
  void TakeBuffer(uint64_t bytes, bool is_only_frame) {
    const bool is_short = bytes <= kSmallTransferBytesMax;
    DiskMemory& memory = context_.bulk_memory;
    frame_memory_ = (is_short && is_only_frame ? memory.small_frames : memory.large_frames)
                        .Take(bytes, *caller_);
    buffer_ = (is_short ? context_.frame_buffers : context_.read_buffers)->Take();
  }
  void ReturnBuffer() {
    buffer_.reset();
    frame_memory_.reset();
  }

  // None while the chunk is short enough to be packed: it is then in memory until its commit, and the
  // store writes one group of commits at a time. A slot for each would only make the groups smaller.
  std::optional<DiskSlots::Slot> SlotForWrite(uint64_t chunk_bytes) {
    needs_slots_ = needs_slots_ || chunk_bytes > packed_bytes_max_;
    if (!needs_slots_) return std::nullopt;
    return std::optional<DiskSlots::Slot>(std::in_place, context_.bulk_slots);
  }

  void Leave() {
    if (writer_ != nullptr) {
      const auto slot = SlotForWrite(0);
      writer_.reset();
    }
    chunk_.reset();
    view_.reset();
    ReturnBuffer();
    packing_memory_.reset();
    if (std::exchange(entered_, false)) context_.Leave(DataContext::Caller::kBulk);
  }

  // An error is sent at once. The rest is then read and dropped: closing the connection could destroy
  // the response.
  bool Write() {
    absl::Status status = BeginWrite(frame_.write().header());
    if (!status.ok() && !Respond(status)) return false;
    for (uint64_t received = data_bytes_; received <= kChunkBytesMax; received += data_bytes_) {
      const bool is_last = frame_.write().has_finish();
      TakeBuffer(data_bytes_, is_last && received == data_bytes_);
      if (!stream_.ReadExactly(buffer_->data(), data_bytes_).ok()) return false;
      if (status.ok()) {
        status = Store(frame_.write());
        if ((is_last || !status.ok()) && !Respond(status)) return false;
      }
      ReturnBuffer();
      if (is_last) return true;
      if (data_bytes_ == 0 || !Receive() || !frame_.has_write()) return false;
    }
    return false;
  }

  absl::Status BeginWrite(const v1::WriteChunkHeader& header) {
    RETURN_IF_ERROR(Enter());
    if (header.server_id().empty() || !header.forward().empty()) {
      return InvalidArgument("the first frame must name one chunk server, and no chain");
    }
    ASSIGN_OR_RETURN(const ServedStore* const served, context_.directory.Find(header.server_id()));
    packed_bytes_max_ = served->store->packed_bytes_max();
    // Waiting for memory that is held between frames could deadlock two stripes, so the chunk gets a file.
    const uint64_t hint = header.length_hint_bytes();
    if (hint <= packed_bytes_max_ && !frame_.write().has_finish()) {
      packing_memory_ = context_.bulk_memory.packing.TryTake(hint == 0 ? packed_bytes_max_ : hint);
      needs_slots_ = packing_memory_ == nullptr;
    }
    const auto slot = SlotForWrite(std::max<uint64_t>(header.length_hint_bytes(), 1));
    ASSIGN_OR_RETURN(writer_, served->store->StartWrite(ChunkHandle(header.handle()),
                                                        header.length_hint_bytes()));
    if (frame_.rarely_read()) writer_->KeepOutOfCache();
    return needs_slots_ ? writer_->StopPacking() : absl::OkStatus();
  }

  absl::Status Store(const v1::WriteChunkRequest& part) {
    if (part.offset_bytes() != writer_->length_bytes()) {
      return InvalidArgument(absl::StrCat("data for offset ", part.offset_bytes(), ", after ",
                                          writer_->length_bytes(), " bytes"));
    }
    std::vector<Crc32c> blocks;
    blocks.reserve(part.block_crc32c_size());
    for (const uint32_t crc : part.block_crc32c()) blocks.push_back(Crc32c{crc});
    ASSIGN_OR_RETURN(const VerifiedBlocks verified,
                     VerifiedBlocks::Verify({absl::string_view(buffer_->data(), data_bytes_)},
                                            std::move(blocks)));
    const SteadyTime begin = RealClock().SteadyNow();
    const auto slot = SlotForWrite(writer_->length_bytes() + data_bytes_);
    if (data_bytes_ > 0) RETURN_IF_ERROR(writer_->Append(verified));
    context_.OnServed(ForegroundMonitor::Kind::kWrite, begin);
    if (!part.has_finish()) return absl::OkStatus();
    buffer_.reset();
    // A packed chunk of one frame keeps that frame's grant, for the writer's copy.
    if (needs_slots_ || packing_memory_ != nullptr) frame_memory_.reset();
    return std::exchange(writer_, nullptr)
        ->FinishNew(part.finish().length_bytes(), Crc32c{part.finish().crc32c()});
  }

  absl::StatusOr<BlockRange> BeginRead(const v1::ReadChunkRequest& request) {
    RETURN_IF_ERROR(Enter());
    if (!request.stored_only() || request.traffic() != v1::TRAFFIC_CLASS_UNSPECIFIED) {
      return InvalidArgument("copies between servers and assembled chunks need ReadChunk");
    }
    ASSIGN_OR_RETURN(const ServedStore* const served,
                     context_.directory.FindOrOnly(request.server_id()));
    if (AssembledRead::ServesView(*served, request)) {
      const auto open = [&](auto done) { AssembledRead::Open(context_, *served, request, done); };
      ASSIGN_OR_RETURN(view_, AwaitCallback<absl::StatusOr<std::unique_ptr<AssembledRead>>>(open));
      return BlocksToRead(request, view_->length_bytes());
    }
    store_ = served->store;
    const DiskSlots::Slot slot(context_.bulk_slots);
    ASSIGN_OR_RETURN(chunk_, store_->Open(ChunkHandle(request.handle())));
    store_->CountRead(ChunkHandle(request.handle()));
    return BlocksToRead(request, chunk_->header.length_bytes);
  }

  absl::StatusOr<size_t> ReadBlocks(uint64_t first, uint64_t count) {
    if (view_ != nullptr) {
      const uint64_t offset = first * kBlockBytes;
      const size_t bytes = std::min(count * kBlockBytes, view_->length_bytes() - offset);
      const auto read = [&](auto done) { view_->Read(offset, bytes, buffer_->data(), done); };
      RETURN_IF_ERROR(AwaitCallback<absl::Status>(read));
      return bytes;
    }
    const DiskSlots::Slot slot(context_.bulk_slots);
    return store_->ReadBlocks(*chunk_, first, count, buffer_->data());
  }

  bool Read() {
    const SteadyTime begin = RealClock().SteadyNow();
    const absl::StatusOr<BlockRange> range = BeginRead(frame_.read());
    if (!range.ok()) return Respond(range.status());
    for (uint64_t block = range->first; block < range->end; block += kBlocksPerFrame) {
      const uint64_t count = std::min(kBlocksPerFrame, range->end - block);
      TakeBuffer(count * kBlockBytes, count == range->end - range->first);
      const absl::StatusOr<size_t> bytes = ReadBlocks(block, count);
      if (!bytes.ok()) return Respond(bytes.status());
      if (block == range->first) context_.OnServed(ForegroundMonitor::Kind::kRead, begin);
      v1::BulkFrame response;
      v1::ReadChunkResponse& blocks = *response.mutable_blocks();
      blocks.set_offset_bytes(block * kBlockBytes);
      const absl::string_view data(buffer_->data(), *bytes);
      for (uint64_t i = 0; i < count; ++i) {
        const Crc32c crc = view_ == nullptr
                               ? chunk_->header.blocks[block + i]
                               : ComputeCrc32c(data.substr(i * kBlockBytes, kBlockBytes));
        blocks.add_block_crc32c(crc.value);
      }
      if (block + count == range->end) response.mutable_outcome();
      if (!SendFrame(stream_, response, data).ok()) return false;
      ReturnBuffer();
    }
    return true;
  }

  DataContext& context_;
  const std::shared_ptr<BulkCaller>& caller_;
  ByteStream& stream_;
  v1::BulkFrame frame_;
  size_t data_bytes_ = 0;  // of frame_
  bool entered_ = false;
  std::unique_ptr<RequestMemory::Grant> frame_memory_;
  std::unique_ptr<RequestMemory::Grant> packing_memory_;
  std::unique_ptr<BufferPool::Buffer> buffer_;
  std::unique_ptr<ChunkWriter> writer_;
  uint64_t packed_bytes_max_ = 0;  // of the store, before writer_ was made
  bool needs_slots_ = false;       // writer_ may have a file
  ChunkStore* store_ = nullptr;
  std::shared_ptr<const OpenChunk> chunk_;
  std::unique_ptr<AssembledRead> view_;  // instead of chunk_
};

}  // namespace

bool ServeBulkRequest(DataContext& context, const std::shared_ptr<BulkCaller>& caller) {
  return BulkRequest(context, caller).Serve();
}

absl::Status StoreSmallChunks(DataContext& context, const v1::WriteSmallChunksRequest& request,
                              v1::WriteSmallChunksResponse& response) {
  ASSIGN_OR_RETURN(const ServedStore* const served, context.directory.Find(request.server_id()));
  std::vector<ChunkStore::SmallChunk> chunks;
  uint64_t total_bytes = 0;
  uint64_t longest_bytes = 1;
  for (const v1::WriteSmallChunksRequest::Chunk& chunk : request.chunks()) {
    chunks.push_back({ChunkHandle(chunk.handle()), chunk.data(), Crc32c{chunk.crc32c()}});
    total_bytes += chunk.data().size();
    longest_bytes = std::max<uint64_t>(longest_bytes, chunk.data().size());
  }
  if (chunks.empty() || chunks.size() > kSmallChunksPerCallMax ||
      total_bytes > kBulkPayloadBytesMax || longest_bytes > kBlockBytes) {
    return InvalidArgument(absl::StrCat("a call takes 1 to ", kSmallChunksPerCallMax,
                                        " chunks of at most 64 KiB, and at most 1 MiB in all"));
  }
  if (longest_bytes > served->store->packed_bytes_max()) {
    return absl::UnimplementedError("this server does not pack chunks of this size");
  }
  const SteadyTime begin = RealClock().SteadyNow();
  for (const absl::Status& status : served->store->WritePacked(chunks)) {
    SetOutcome(status, *response.add_outcomes());
  }
  context.OnServed(ForegroundMonitor::Kind::kWrite, begin);
  return absl::OkStatus();
}

void SetOutcome(const absl::Status& status, v1::WriteSmallChunksResponse::Outcome& outcome) {
  if (status.ok()) return;
  outcome.set_code(static_cast<uint32_t>(status.code()));
  outcome.set_text(std::string(status.message()));
  if (const auto detail = DetailOf(status)) *outcome.mutable_error() = *detail;
}

}  // namespace ballast::chunkserver
