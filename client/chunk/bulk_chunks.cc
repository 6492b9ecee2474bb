// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/bulk_chunks.h"

#include <algorithm>
#include <atomic>
#include <string>
#include <vector>

#include "client/chunk/chunk_messages.h"
#include "client/chunk/local_io.h"
#include "client/chunk/server_error.h"
#include "client/outcome.h"
#include "common/base/status_macros.h"
#include "common/env/congestion.h"
#include "common/rpc/bulk_frame.h"
#include "common/rpc/patience.h"
#include "common/rpc/peer_watch.h"

namespace ballast::client {
namespace {

// A stripe uses a connection for each fragment, and a new one costs as much as several MiB.
constexpr size_t kBulkIdleFactor = 16;
constexpr size_t kBulkBuffersKept = 4;

}  // namespace

// The connection of one request, which is cut if its server is watched and falls silent.
class BulkChunks::Call {
 public:
  Call(BulkChunks& chunks, const std::string& address, absl::Duration timeout, bool watched)
      : cluster_id_(chunks.options_.cluster_id),
        timeout_(timeout),
        address_(address),
        lease_(chunks.dialer_, address, timeout, AdaptedTimeout(chunks.options_.stall_timeout)),
        watch_(
            {&address_, watched ? 1U : 0U}, [this](size_t) { Cut(silent_); },
            [this](size_t) { Cut(disk_stalled_); }) {
    if (watched) lease_.AllowSlowHandshake();
  }

  BulkDialer::Lease& lease() { return lease_; }

  v1::BulkFrame FirstFrame() const {
    v1::BulkFrame frame;
    frame.set_cluster_id(cluster_id_);
    frame.set_congested(IsProcessCongested());
    frame.set_timeout_ms(static_cast<uint32_t>(
        std::clamp<int64_t>(absl::ToInt64Milliseconds(timeout_), 1, UINT32_MAX)));
    return frame;
  }

  // Whether the error may come from a connection that had died while it was idle.
  bool WasStale(const absl::Status& status) const {
    return lease_.reused() && IsConnectionLoss(Explain(status));
  }

  absl::Status Explain(const absl::Status& status) const {
    if (status.ok()) return status;
    if (disk_stalled_) return DiskStalled();
    return silent_ ? AsSilence(absl::DeadlineExceededError("no response")) : status;
  }

 private:
  void Cut(std::atomic<bool>& reason) {
    reason = true;
    lease_.Interrupt();
  }

  const std::string& cluster_id_;
  const absl::Duration timeout_;
  const std::string address_;
  BulkDialer::Lease lease_;
  std::atomic<bool> silent_{false};
  std::atomic<bool> disk_stalled_{false};
  const PeerWatch watch_;
};

class BulkChunks::Upload final : public ChunkUpload {
 public:
  Upload(BulkChunks& chunks, const ChunkWriteRequest& request)
      : request_(request),
        call_(chunks, request.chain.front().address(), request.timeout, request.leave_if_silent) {}

  absl::Status Connect() { return call_.Explain(call_.lease().Connect()); }

  absl::Status Append(const ChunkPart& part) override {
    if (request_.data != nullptr && call_.lease().reused()) {
      blocks_.insert(blocks_.end(), part.blocks.begin(), part.blocks.end());
      sent_ = {0, {request_.data.get(), part.end_bytes()}, blocks_, part.chunk_crc32c};
    }
    const bool has_response = part.offset_bytes > 0 && call_.lease().HasInput();
    const absl::Status status = has_response ? Receive() : Send(part);
    if (CanSendAgain(status)) return SendAgain();
    RETURN_IF_ERROR(call_.Explain(status));
    return has_response ? EndRefused() : absl::OkStatus();
  }

  absl::Status Wait() override {
    absl::Status status = Receive();
    if (CanSendAgain(status)) {
      RETURN_IF_ERROR(SendAgain());
      status = Receive();
    }
    RETURN_IF_ERROR(call_.Explain(status));
    call_.lease().KeepForReuse();
    return outcome_.ok() ? outcome_ : FailedAt(request_, 0, outcome_);
  }

 private:
  // Sets outcome_. The errors are those of the connection.
  absl::Status Receive() {
    v1::BulkFrame response;
    ASSIGN_OR_RETURN(const size_t data_bytes, ReceiveFrame(call_.lease().stream(), response));
    if (data_bytes != 0 || !response.has_outcome()) {
      return absl::InternalError("malformed response from the chunk server");
    }
    outcome_ = StatusOf(response.outcome());
    return absl::OkStatus();
  }

  // The server has responded before the last part. It drops frames up to one that finishes the write.
  absl::Status EndRefused() {
    if (outcome_.ok()) return absl::InternalError("the chunk server acknowledged a partial chunk");
    v1::BulkFrame last;
    last.mutable_write()->mutable_finish();
    if (SendFrame(call_.lease().stream(), last).ok()) call_.lease().KeepForReuse();
    return FailedAt(request_, 0, outcome_);
  }

  absl::Status Send(const ChunkPart& part) {
    v1::BulkFrame frame = part.offset_bytes == 0 ? call_.FirstFrame() : v1::BulkFrame();
    v1::WriteChunkRequest& write = *frame.mutable_write();
    if (part.offset_bytes == 0) {
      *write.mutable_header() = WriteHeaderOf(request_);
      frame.set_rarely_read(request_.rarely_read);
    }
    write.set_offset_bytes(part.offset_bytes);
    for (const Crc32c crc : part.blocks) write.add_block_crc32c(crc.value);
    if (part.chunk_crc32c.has_value()) {
      write.mutable_finish()->set_length_bytes(static_cast<uint32_t>(part.end_bytes()));
      write.mutable_finish()->set_crc32c(part.chunk_crc32c->value);
    }
    return SendFrame(call_.lease().stream(), frame, part.bytes);
  }

  bool CanSendAgain(const absl::Status& status) const {
    return request_.data != nullptr && call_.WasStale(status);
  }
  // If the chunk did arrive, the write now fails with CHUNK_EXISTS.
  absl::Status SendAgain() {
    const absl::Status connected = Connect();
    if (absl::IsUnimplemented(connected)) return absl::UnavailableError(connected.message());
    RETURN_IF_ERROR(connected);
    return AppendInSlices(*this, sent_);
  }

  const ChunkWriteRequest request_;
  Call call_;
  // All that went into a reused connection, if the request has data.
  std::vector<Crc32c> blocks_;
  ChunkPart sent_;
  absl::Status outcome_;
};

class BulkChunks::Download {
 public:
  Download(BulkChunks& chunks, const ChunkReadRequest& request, RangeReceiver& receiver)
      : buffers_(*chunks.buffers_),
        request_(request),
        receiver_(receiver),
        call_(chunks, request.replica.address(), request.timeout, request.leave_if_silent) {}

  absl::StatusOr<bool> Run(ChunkSink sink) {
    absl::Status status = Ask();
    if (call_.WasStale(status)) status = Ask();
    if (absl::IsUnimplemented(status)) return false;
    for (; status.ok(); status = Receive()) {
      if (frame_.has_blocks()) {
        ASSIGN_OR_RETURN(const absl::string_view bytes, ReceiveData());
        std::vector<Crc32c> blocks;
        blocks.reserve(frame_.blocks().block_crc32c_size());
        for (const uint32_t crc : frame_.blocks().block_crc32c()) blocks.push_back(Crc32c{crc});
        RETURN_IF_ERROR(
            receiver_.TakePieces(frame_.blocks().offset_bytes(), {bytes}, blocks, sink));
      } else if (data_bytes_ != 0 || !frame_.has_outcome()) {
        return absl::InternalError("malformed response from the chunk server");
      }
      if (frame_.has_outcome()) {
        call_.lease().KeepForReuse();
        RETURN_IF_ERROR(StatusOf(frame_.outcome()));
        return true;
      }
    }
    return call_.Explain(status);
  }

 private:
  // Sends the request, and receives the first header.
  absl::Status Ask() {
    RETURN_IF_ERROR(call_.lease().Connect());
    v1::BulkFrame frame = call_.FirstFrame();
    *frame.mutable_read() = RemainingReadOf(request_, receiver_);
    RETURN_IF_ERROR(SendFrame(call_.lease().stream(), frame));
    return Receive();
  }

  absl::Status Receive() {
    ASSIGN_OR_RETURN(data_bytes_, ReceiveFrame(call_.lease().stream(), frame_));
    return absl::OkStatus();
  }

  // Straight into the destination, if all of the frame belongs at its next position.
  absl::StatusOr<absl::string_view> ReceiveData() {
    const uint64_t delivered = receiver_.delivered_bytes();
    const bool in_place = request_.destination != nullptr &&
                          frame_.blocks().offset_bytes() == request_.offset_bytes + delivered &&
                          delivered + data_bytes_ <= request_.length_bytes;
    if (!in_place && buffer_ == nullptr) buffer_ = buffers_.Take();
    char* const data = in_place ? request_.destination + delivered : buffer_->data();
    RETURN_IF_ERROR(call_.Explain(call_.lease().stream().ReadExactly(data, data_bytes_)));
    return absl::string_view(data, data_bytes_);
  }

  BufferPool& buffers_;
  const ChunkReadRequest& request_;
  RangeReceiver& receiver_;
  Call call_;
  v1::BulkFrame frame_;
  size_t data_bytes_ = 0;  // of frame_
  std::unique_ptr<BufferPool::Buffer> buffer_;
};

BulkChunks::BulkChunks(const ChunkIoOptions& options)
    : options_(options),
      buffers_(BufferPool::Make(kBulkPayloadBytesMax, kBulkBuffersKept)),
      dialer_(kBulkIdleFactor * options.idle_connections_max, options.connect_timeout) {}

absl::StatusOr<std::unique_ptr<ChunkUpload>> BulkChunks::OpenWrite(
    const ChunkWriteRequest& request) {
  auto upload = std::make_unique<Upload>(*this, request);
  const absl::Status connected = upload->Connect();
  if (absl::IsUnimplemented(connected)) return nullptr;
  RETURN_IF_ERROR(connected);
  return upload;
}

absl::StatusOr<bool> BulkChunks::Read(const ChunkReadRequest& request, RangeReceiver& receiver,
                                      ChunkSink sink) {
  return Download(*this, request, receiver).Run(sink);
}

}  // namespace ballast::client
