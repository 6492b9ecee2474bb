// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/grpc_chunks.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "client/chunk/blocking_call.h"
#include "client/chunk/chunk_messages.h"
#include "client/chunk/local_io.h"
#include "common/base/status_macros.h"
#include "common/rpc/raw_block_codec.h"

namespace ballast::client {
namespace {

constexpr char kWriteMethod[] = "/ballast.v1.ChunkData/WriteChunk";
constexpr char kReadMethod[] = "/ballast.v1.ChunkData/ReadChunk";
constexpr char kCopyMethod[] = "/ballast.v1.ChunkData/CopyChunk";

}  // namespace

// A call that has begun with its first message, and the connection it runs on.
struct GrpcChunks::Begun {
  BulkChannelPool::Lease lease;
  std::unique_ptr<BlockingCall> call;
  bool open = false;  // false: Finish tells why
};

// An idle connection may have died unnoticed; then the call is begun again on a new one.
GrpcChunks::Begun GrpcChunks::Begin(const std::string& address, const char* method,
                                    absl::Duration timeout, const grpc::ByteBuffer& first,
                                    bool last, absl::Span<const std::string> watched) {
  Begun begun;
  for (const bool fresh : {false, true}) {
    begun.call.reset();
    begun.lease = fresh ? channels_.TakeNew(address) : channels_.Take(address);
    begun.call = std::make_unique<BlockingCall>(begun.lease.channel(), method, options_.cluster_id,
                                                timeout, options_.stall_timeout, watched);
    begun.open = begun.call->Start() && begun.call->Write(first, last);
    if (begun.open || !begun.lease.reused() || begun.call->silent().has_value()) break;
  }
  return begun;
}

class GrpcChunks::Upload final : public ChunkUpload {
 public:
  Upload(GrpcChunks& chunks, const ChunkWriteRequest& request)
      : chunks_(chunks), request_(request), watched_(WatchedAddresses(request)) {}

  absl::Span<char> NextBuffer() override {
    buffer_ = chunks_.buffers_->Take();
    return {buffer_->data(), buffer_->size()};
  }

  absl::Status Append(const ChunkPart& part) override {
    WriteChunkMessage message;
    message.payload.offset_bytes = part.offset_bytes;
    message.payload.blocks.assign(part.blocks.begin(), part.blocks.end());
    message.payload.data.push_back(SliceFor(part.bytes));
    const bool last = part.chunk_crc32c.has_value();
    if (last) {
      message.finish.emplace().set_length_bytes(static_cast<uint32_t>(part.end_bytes()));
      message.finish->set_crc32c(part.chunk_crc32c->value);
    }
    if (begun_.call == nullptr) {
      message.header = WriteHeaderOf(request_);
      begun_ = chunks_.Begin(request_.chain.front().address(), kWriteMethod, request_.timeout,
                             EncodeWriteChunk(message), last, watched_);
    } else {
      begun_.open = begun_.call->Write(EncodeWriteChunk(message), last);
    }
    if (begun_.open) return absl::OkStatus();
    RETURN_IF_ERROR(Finish());
    return absl::InternalError("the chunk server ended the call early");
  }

  absl::Status Wait() override {
    grpc::ByteBuffer reply;
    begun_.call->Read(&reply);
    RETURN_IF_ERROR(Finish());
    v1::WriteChunkResponse response;
    if (!ParseMessage(reply, &response)) {
      return absl::InternalError("malformed response from the chunk server");
    }
    begun_.lease.KeepForReuse();
    return absl::OkStatus();
  }

 private:
  grpc::Slice SliceFor(absl::string_view bytes) {
    if (buffer_ != nullptr && bytes.data() == buffer_->data()) {
      return SliceOf(std::move(buffer_), bytes.size());
    }
    if (request_.data == nullptr) return {bytes.data(), bytes.size()};
    using Owner = std::shared_ptr<const char>;
    return {const_cast<char*>(bytes.data()), bytes.size(),
            [](void* owner) { delete static_cast<Owner*>(owner); }, new Owner(request_.data)};
  }

  absl::Status Finish() {
    absl::Status status = begun_.call->Finish();
    const std::optional<size_t> silent = begun_.call->silent();
    if (status.ok() || !silent.has_value()) return status;
    const absl::Status named = FailedAt(request_, *silent, status);
    return IsSilence(status) ? AsSilence(named) : named;
  }

  GrpcChunks& chunks_;
  const ChunkWriteRequest request_;
  const std::vector<std::string> watched_;
  std::unique_ptr<BufferPool::Buffer> buffer_;
  Begun begun_;
};

std::unique_ptr<ChunkUpload> GrpcChunks::OpenWrite(const ChunkWriteRequest& request) {
  return std::make_unique<Upload>(*this, request);
}

absl::Status GrpcChunks::Read(const ChunkReadRequest& request, RangeReceiver& receiver,
                              ChunkSink sink) {
  const uint64_t delivered = receiver.delivered_bytes();
  v1::ReadChunkRequest wire = RemainingReadOf(request, receiver);
  wire.set_message_bytes(static_cast<uint32_t>(options_.message_bytes));
  for (bool may_repeat = true;; may_repeat = false) {
    Begun begun =
        Begin(request.replica.address(), kReadMethod, request.timeout, SerializeMessage(wire),
              /*last=*/true, {&request.replica.address(), request.leave_if_silent ? 1u : 0u});
    grpc::ByteBuffer message;
    while (begun.open && begun.call->Read(&message)) {
      RETURN_IF_ERROR(receiver.Take(message, sink));  // on failure the call is cancelled
      message.Clear();
    }
    absl::Status status = begun.call->Finish();
    if (status.ok()) begun.lease.KeepForReuse();
    const bool was_stale =
        IsConnectionLoss(status) && begun.lease.reused() && receiver.delivered_bytes() == delivered;
    if (!was_stale || !may_repeat) return status;
  }
}

absl::StatusOr<ChunkWriteResult> GrpcChunks::Copy(const ChunkWriteRequest& request,
                                                  const v1::CopyChunkRequest& from) {
  copies_.WaitFor(absl::InfiniteDuration());
  const absl::Cleanup release = [this] { copies_.Post(); };
  std::vector<std::string> watched = WatchedAddresses(request);
  if (request.leave_if_silent && !from.sources().empty()) {
    watched.push_back(from.sources(0).address());
  }
  std::vector<Begun> calls;
  for (size_t i = 0; i < request.chain.size(); ++i) {
    v1::CopyChunkRequest wire = from;
    wire.set_handle(request.handle.value());
    wire.set_server_id(request.chain[i].server_id());
    // A server that has the bytes needs no network.
    std::stable_partition(
        wire.mutable_sources()->pointer_begin(), wire.mutable_sources()->pointer_end(),
        [&](const v1::ReplicaLocation* source) { return source->server_id() == wire.server_id(); });
    calls.push_back(Begin(request.chain[i].address(), kCopyMethod, request.timeout,
                          SerializeMessage(wire), /*last=*/true, watched));
    if (calls.back().call->silent().has_value()) {
      return MakeError(v1::REASON_COPY_FAILED, "a chunk server does not respond");
    }
  }
  ChunkWriteResult result;
  result.length_bytes = from.length_bytes();
  for (size_t i = 0; i < calls.size(); ++i) {
    grpc::ByteBuffer reply;
    if (calls[i].open) {
      calls[i].call->Read(&reply);
    }
    const absl::Status status = calls[i].call->Finish();
    if (ReasonOf(status) == v1::REASON_COPY_FAILED || absl::IsDeadlineExceeded(status)) {
      return MakeError(v1::REASON_COPY_FAILED, status.message());
    }
    if (!status.ok()) {
      return FailedAt(request, i, status);
    }
    calls[i].lease.KeepForReuse();
    v1::CopyChunkResponse response;
    if (!ParseMessage(reply, &response) || (i > 0 && response.crc32c() != result.crc32c.value)) {
      return MakeError(v1::REASON_COPY_FAILED, "the chunk servers stored different copies");
    }
    result.crc32c = Crc32c{response.crc32c()};
    result.server_ids.push_back(request.chain[i].server_id());
  }
  return result;
}

}  // namespace ballast::client
