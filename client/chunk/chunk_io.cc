// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/chunk_io.h"

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "client/chunk/local_io.h"
#include "client/chunk/own_write.h"
#include "client/chunk/range_receiver.h"
#include "client/chunk/server_error.h"
#include "client/chunk/small_writes.h"
#include "client/chunk/split_write.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/semaphore.h"
#include "common/rpc/buffer_pool.h"
#include "common/rpc/bulk_channel.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/deadline.h"
#include "common/rpc/peer_watch.h"
#include "common/rpc/raw_block_codec.h"
#include "common/rpc/status_bridge.h"
#include "common/types/blocks.h"
#include "common/types/error.h"
#include "protos/chunkserver_data_service.grpc.pb.h"

namespace ballast::client {
namespace {

constexpr char kWriteMethod[] = "/ballast.v1.ChunkData/WriteChunk";
constexpr char kReadMethod[] = "/ballast.v1.ChunkData/ReadChunk";
constexpr char kCopyMethod[] = "/ballast.v1.ChunkData/CopyChunk";
// Copies cost their caller nothing, so nothing else would hold it back.
constexpr unsigned kCopiesMax = 16;
// Buffers that are kept between streams.
constexpr size_t kBuffersKept = 16;

absl::Status AsSilence(absl::Status status) {
  status.SetPayload(kSilencePayload, absl::Cord());
  return status;
}

// One streaming call on the calling thread, which does the connection's work while it waits.
// Every operation is waited for at most `stall_timeout`; then the call is cancelled and all that
// follow fail. The same happens if one of the `watched` servers, which outlive it, falls silent.
class BlockingCall {
 public:
  BlockingCall(const std::shared_ptr<grpc::Channel>& channel, const char* method,
               absl::string_view cluster_id, absl::Duration timeout, absl::Duration stall_timeout,
               absl::Span<const std::string> watched)
      : stall_timeout_(stall_timeout), watched_(watched), stub_(channel) {
    PrepareContext(context_, cluster_id, timeout);
    stream_ = stub_.PrepareCall(&context_, method, &queue_);
  }

  // A call that was not finished is cancelled.
  ~BlockingCall() {
    if (!finished_) {
      context_.TryCancel();
      Finish().IgnoreError();
    }
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  // False: the call has ended or is unusable; Finish tells why.
  bool Start() {
    stream_->StartCall(this);
    return Wait();
  }
  bool Write(const grpc::ByteBuffer& message, bool last) {
    if (last) {
      stream_->WriteLast(message, grpc::WriteOptions(), this);
    } else {
      stream_->Write(message, this);
    }
    return Wait();
  }
  bool Read(grpc::ByteBuffer* message) {
    stream_->Read(message, this);
    return Wait();
  }
  // The call's end; once. Cancels nothing: without it, waits for the server's status.
  absl::Status Finish() {
    CHECK(!finished_);
    finished_ = true;
    grpc::Status status;
    stream_->Finish(&status, this);
    Wait();
    if (stalled_) {
      return absl::DeadlineExceededError(
          absl::StrCat("no progress for ", absl::FormatDuration(stall_timeout_)));
    }
    if (silent_.has_value() && !status.ok()) {
      return disk_stalled_ ? DiskStalled() : AsSilence(absl::DeadlineExceededError("no response"));
    }
    return FromGrpc(status);
  }
  // The position of the watched server that was silent, or whose disk has stalled.
  std::optional<size_t> silent() const { return silent_; }

 private:
  bool Wait() {
    const auto leave = [this](size_t position) {
      silent_ = position;
      context_.TryCancel();
    };
    const PeerWatch watch(watched_, leave, [this, &leave](size_t position) {
      disk_stalled_ = true;
      leave(position);
    });
    void* tag = nullptr;
    bool ok = false;
    const gpr_timespec patience = GrpcDeadline(stall_timeout_);
    switch (queue_.AsyncNext(&tag, &ok, patience)) {
      case grpc::CompletionQueue::GOT_EVENT:
        return ok;
      case grpc::CompletionQueue::TIMEOUT:
        stalled_ = true;
        context_.TryCancel();  // ends the operation that is awaited
        CHECK(queue_.Next(&tag, &ok));
        return false;
      case grpc::CompletionQueue::SHUTDOWN:
        break;
    }
    CHECK(false) << "a call's queue was shut down under it";
    return false;
  }

  const absl::Duration stall_timeout_;
  const absl::Span<const std::string> watched_;
  std::optional<size_t> silent_;  // written by another thread, but only during Wait
  bool disk_stalled_ = false;     // likewise
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  grpc::TemplatedGenericStub<grpc::ByteBuffer, grpc::ByteBuffer> stub_;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> stream_;
  bool stalled_ = false;
  bool finished_ = false;
};

absl::Status ValidateWrite(const ChunkWriteRequest& request) {
  if (request.handle.value() == 0 || request.chain.empty() || request.chain.size() > kReplicasMax ||
      request.length_hint_bytes > kChunkBytesMax ||
      (request.data != nullptr && request.length_hint_bytes == 0)) {
    return InvalidArgument(absl::StrCat("a chunk needs a handle, a chain of 1 to ", kReplicasMax,
                                        " servers and at most ", kChunkBytesMax, " bytes"));
  }
  return absl::OkStatus();
}

// Cuts what a source gives into the messages of one write, checksums made on the way.
class WriteMessages {
 public:
  WriteMessages(const ChunkWriteRequest& request, BufferPool& buffers)
      : request_(request),
        buffers_(buffers),
        length_max_(request.length_hint_bytes == 0 ? kChunkBytesMax : request.length_hint_bytes) {}

  // The next message; once at_end() there is none. Errors of the source as they are.
  absl::StatusOr<grpc::ByteBuffer> Next(ChunkSource source) {
    size_t wanted = 0;
    ASSIGN_OR_RETURN(grpc::Slice data, TakeData(source, wanted));
    const size_t got = data.size();
    if (length_ == 0 && got == 0) {
      return InvalidArgument("a chunk must have at least one byte");
    }
    WriteChunkMessage message;
    message.payload.offset_bytes = length_;
    for (size_t at = 0; at < got; at += kBlockBytes) {
      const size_t bytes = std::min<size_t>(kBlockBytes, got - at);
      message.payload.blocks.push_back(ComputeCrc32c(
          absl::string_view(reinterpret_cast<const char*>(data.begin()) + at, bytes)));
    }
    if (length_ == 0) {
      v1::WriteChunkHeader& header = message.header.emplace();
      header.set_handle(request_.handle.value());
      header.set_server_id(request_.chain.front().server_id());
      header.mutable_forward()->Assign(request_.chain.begin() + 1, request_.chain.end());
      header.set_length_hint_bytes(static_cast<uint32_t>(request_.length_hint_bytes));
    }
    crc_ = AppendBlocks(crc_, message.payload.blocks, got);
    length_ += static_cast<uint32_t>(got);
    message.payload.data.push_back(std::move(data));
    at_end_ = got < wanted || length_ == length_max_;
    if (at_end_) {
      message.finish.emplace().set_length_bytes(length_);
      message.finish->set_crc32c(crc_.value);
    }
    return EncodeWriteChunk(message);
  }

  bool at_end() const { return at_end_; }
  uint32_t length_bytes() const { return length_; }
  Crc32c crc32c() const { return crc_; }

 private:
  absl::StatusOr<grpc::Slice> TakeData(ChunkSource source, size_t& wanted) {
    if (request_.data != nullptr) {
      using Owner = std::shared_ptr<const char>;
      wanted = std::min(kBulkPayloadBytesMax, length_max_ - length_);
      return grpc::Slice(
          const_cast<char*>(request_.data.get()) + length_, wanted,
          [](void* owner) { delete static_cast<Owner*>(owner); }, new Owner(request_.data));
    }
    std::unique_ptr<BufferPool::Buffer> buffer = buffers_.Take();
    wanted = std::min<uint64_t>(buffer->size(), length_max_ - length_);
    ASSIGN_OR_RETURN(const size_t got, source(buffer->data(), wanted));
    CHECK_LE(got, wanted);
    return SliceOf(std::move(buffer), got);
  }

  const ChunkWriteRequest& request_;
  BufferPool& buffers_;
  const uint64_t length_max_;
  uint32_t length_ = 0;
  Crc32c crc_;
  bool at_end_ = false;
};

}  // namespace

absl::StatusOr<size_t> StringChunkSource::operator()(char* out, size_t bytes) const {
  const size_t n = left_.copy(out, bytes);
  left_.remove_prefix(n);
  return n;
}

struct ChunkIo::Impl {
  explicit Impl(ChunkIoOptions options_in)
      : options(std::move(options_in)),
        channels(options.idle_connections_max, options.connect_timeout),
        buffers(BufferPool::Make(options.message_bytes, kBuffersKept)),
        local(options, buffers),
        small(options, channels) {}

  const ChunkIoOptions options;
  BulkChannelPool channels;
  const std::shared_ptr<BufferPool> buffers;
  LocalIo local;
  SmallWrites small;
  Semaphore copies{kCopiesMax};  // that may still begin
  ChannelPool control;           // calls without bulk

  // A call that has begun with its first message, and the connection it runs on.
  struct Begun {
    BulkChannelPool::Lease lease;
    std::unique_ptr<BlockingCall> call;
    bool open = false;  // false: Finish tells why
  };

  // An idle connection may have died without anybody noticing; then the call is begun again on a
  // new one.
  Begun Begin(const std::string& address, const char* method, absl::Duration timeout,
              const grpc::ByteBuffer& first, bool last, absl::Span<const std::string> watched) {
    Begun begun;
    for (const bool fresh : {false, true}) {
      begun.call.reset();
      begun.lease = fresh ? channels.TakeNew(address) : channels.Take(address);
      begun.call = std::make_unique<BlockingCall>(begun.lease.channel(), method, options.cluster_id,
                                                  timeout, options.stall_timeout, watched);
      begun.open = begun.call->Start() && begun.call->Write(first, last);
      if (begun.open || !begun.lease.reused() || begun.call->silent().has_value()) {
        break;
      }
    }
    return begun;
  }

  absl::StatusOr<ChunkWriteResult> WriteChain(const ChunkWriteRequest& request, ChunkSource source);
  absl::StatusOr<ChunkWriteResult> WriteSmall(const ChunkWriteRequest& request, ChunkSource source);

  // One try of what `receiver` still lacks.
  absl::Status Read(const ChunkReadRequest& request, RangeReceiver& receiver, ChunkSink sink,
                    bool* on_old_connection);
};

ChunkIo::ChunkIo(ChunkIoOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {
  const uint64_t bytes = impl_->options.message_bytes;
  CHECK(bytes >= kBlockBytes && bytes <= kBulkPayloadBytesMax && bytes % kBlockBytes == 0) << bytes;
}

ChunkIo::~ChunkIo() = default;

absl::StatusOr<ChunkWriteResult> ChunkIo::WriteChunk(const ChunkWriteRequest& request,
                                                     ChunkSource source) {
  RETURN_IF_ERROR(ValidateWrite(request));
  const bool batches = request.may_batch && request.length_hint_bytes > 0 &&
                       request.length_hint_bytes <= kBlockBytes;
  if (!batches) {
    if (auto written = WriteSplit(*this, request)) return *std::move(written);
    if (auto written = WriteInProcess(impl_->options.write_own_chunk, request))
      return *std::move(written);
  }
  if (!batches || !impl_->options.write_own_chunks) {  // a direct call is cheaper than the socket
    if (auto written = impl_->local.Write(request, source)) {
      return *std::move(written);
    }
  }
  return batches ? impl_->WriteSmall(request, source) : impl_->WriteChain(request, source);
}

absl::StatusOr<ChunkWriteResult> ChunkIo::Impl::WriteSmall(const ChunkWriteRequest& request,
                                                           ChunkSource source) {
  std::string data(request.length_hint_bytes, '\0');
  ASSIGN_OR_RETURN(const size_t got, source(data.data(), data.size()));
  if (got == 0) {
    return InvalidArgument("a chunk must have at least one byte");
  }
  data.resize(got);
  ChunkWriteResult result;
  result.length_bytes = static_cast<uint32_t>(got);
  result.crc32c = ComputeCrc32c(data);
  const SmallWrites::Result sent =
      small.Write(request, data, result.crc32c, WatchedAddresses(request));
  if (sent.stalled.has_value()) return FailedAt(request, *sent.stalled, DiskStalled());
  if (sent.silent.has_value()) {
    return AsSilence(FailedAt(request, *sent.silent, absl::DeadlineExceededError("no response")));
  }
  if (std::all_of(sent.outcomes.begin(), sent.outcomes.end(), absl::IsUnimplemented)) {
    auto written = local.Write(request, StringChunkSource(data));
    return written.has_value() ? *std::move(written) : WriteChain(request, StringChunkSource(data));
  }
  for (size_t i = 0; i < request.chain.size(); ++i) {
    absl::Status status = sent.outcomes[i];
    if (absl::IsUnimplemented(status)) {
      ChunkWriteRequest alone = request;
      alone.chain = {request.chain[i]};
      status = WriteChain(alone, StringChunkSource(data)).status();
    }
    if (!status.ok()) {
      const absl::Status named = FailedAt(request, i, status);
      return IsSilence(status) ? AsSilence(named) : named;
    }
    result.server_ids.push_back(request.chain[i].server_id());
  }
  return result;
}

absl::StatusOr<ChunkWriteResult> ChunkIo::Impl::WriteChain(const ChunkWriteRequest& request,
                                                           ChunkSource source) {
  WriteMessages messages(request, *buffers);
  ASSIGN_OR_RETURN(grpc::ByteBuffer message, messages.Next(source));
  const std::vector<std::string> watched = WatchedAddresses(request);
  Begun begun = Begin(request.chain.front().address(), kWriteMethod, request.timeout, message,
                      messages.at_end(), watched);
  while (begun.open && !messages.at_end()) {
    message.Clear();
    ASSIGN_OR_RETURN(message, messages.Next(source));  // on failure the call is cancelled
    begun.open = begun.call->Write(message, messages.at_end());
  }
  grpc::ByteBuffer answer;
  if (begun.open) {
    begun.call->Read(&answer);
  }
  if (const absl::Status status = begun.call->Finish(); !status.ok()) {
    if (!begun.call->silent().has_value()) return status;
    const absl::Status named = FailedAt(request, *begun.call->silent(), status);
    return IsSilence(status) ? AsSilence(named) : named;
  }
  v1::WriteChunkResponse response;
  if (!ParseMessage(answer, &response)) {
    return absl::InternalError("malformed response from the chunk server");
  }
  begun.lease.KeepForReuse();
  ChunkWriteResult result;
  result.length_bytes = messages.length_bytes();
  result.crc32c = messages.crc32c();
  result.server_ids.assign(response.server_ids().begin(), response.server_ids().end());
  return result;
}

absl::StatusOr<ChunkWriteResult> ChunkIo::CopyChunk(const ChunkWriteRequest& request,
                                                    const v1::CopyChunkRequest& from) {
  RETURN_IF_ERROR(ValidateWrite(request));
  impl_->copies.WaitFor(absl::InfiniteDuration());
  const absl::Cleanup release = [this] { impl_->copies.Post(); };
  std::vector<std::string> watched = WatchedAddresses(request);
  if (request.leave_if_silent && !from.sources().empty()) {
    watched.push_back(from.sources(0).address());
  }
  std::vector<Impl::Begun> calls;
  for (size_t i = 0; i < request.chain.size(); ++i) {
    v1::CopyChunkRequest wire = from;
    wire.set_handle(request.handle.value());
    wire.set_server_id(request.chain[i].server_id());
    // A server that has the bytes needs no network.
    std::stable_partition(
        wire.mutable_sources()->pointer_begin(), wire.mutable_sources()->pointer_end(),
        [&](const v1::ReplicaLocation* source) { return source->server_id() == wire.server_id(); });
    calls.push_back(impl_->Begin(request.chain[i].address(), kCopyMethod, request.timeout,
                                 SerializeMessage(wire), /*last=*/true, watched));
    if (calls.back().call->silent().has_value()) {
      return MakeError(v1::REASON_COPY_FAILED, "a chunk server does not respond");
    }
  }
  ChunkWriteResult result;
  result.length_bytes = from.length_bytes();
  for (size_t i = 0; i < calls.size(); ++i) {
    grpc::ByteBuffer answer;
    if (calls[i].open) {
      calls[i].call->Read(&answer);
    }
    const absl::Status status = calls[i].call->Finish();
    if (ReasonOf(status) == v1::REASON_COPY_FAILED || absl::IsUnimplemented(status) ||
        absl::IsDeadlineExceeded(status)) {
      return MakeError(v1::REASON_COPY_FAILED, status.message());
    }
    if (!status.ok()) {
      return FailedAt(request, i, status);
    }
    calls[i].lease.KeepForReuse();
    v1::CopyChunkResponse response;
    if (!ParseMessage(answer, &response) || (i > 0 && response.crc32c() != result.crc32c.value)) {
      return MakeError(v1::REASON_COPY_FAILED, "the chunk servers stored different copies");
    }
    result.crc32c = Crc32c{response.crc32c()};
    result.server_ids.push_back(request.chain[i].server_id());
  }
  return result;
}

absl::Status ChunkIo::Impl::Read(const ChunkReadRequest& request, RangeReceiver& receiver,
                                 ChunkSink sink, bool* on_old_connection) {
  v1::ReadChunkRequest wire;
  wire.set_handle(request.handle.value());
  wire.set_server_id(request.replica.server_id());
  const uint64_t delivered = receiver.delivered_bytes();
  wire.set_offset_bytes(request.offset_bytes + delivered);
  wire.set_length_bytes(request.length_bytes == 0 ? 0 : request.length_bytes - delivered);
  wire.set_stored_only(request.stored_only);
  wire.set_message_bytes(static_cast<uint32_t>(options.message_bytes));
  Begun begun =
      Begin(request.replica.address(), kReadMethod, request.timeout, SerializeMessage(wire),
            /*last=*/true, {&request.replica.address(), request.leave_if_silent ? 1u : 0u});
  *on_old_connection = begun.lease.reused();
  grpc::ByteBuffer message;
  while (begun.open && begun.call->Read(&message)) {
    RETURN_IF_ERROR(receiver.Take(message, sink));  // on failure the call is cancelled
    message.Clear();
  }
  const absl::Status status = begun.call->Finish();
  if (status.ok()) {
    begun.lease.KeepForReuse();
  }
  return status;
}

bool ChunkIo::IsLocal(const v1::ReplicaLocation& server) {
  return impl_->local.IsLocal(server.address());
}

ChunkReadResult ChunkIo::ReadChunk(const ChunkReadRequest& request, ChunkSink sink) {
  RangeReceiver receiver(request.offset_bytes, request.length_bytes);
  ChunkReadResult result;
  const absl::StatusOr<bool> all = impl_->local.Read(request, receiver, sink);
  result.status = all.status();
  if (all.ok() && !*all) {
    const uint64_t delivered = receiver.delivered_bytes();
    bool on_old_connection = false;
    result.status = impl_->Read(request, receiver, sink, &on_old_connection);
    if (absl::IsUnavailable(result.status) && ReasonOf(result.status) == v1::REASON_UNSPECIFIED &&
        on_old_connection && receiver.delivered_bytes() == delivered) {
      // The request went into a connection that had died; nothing was taken yet.
      result.status = impl_->Read(request, receiver, sink, &on_old_connection);
    }
  }
  result.delivered_bytes = receiver.delivered_bytes();
  result.crc32c = receiver.crc32c();
  return result;
}

absl::StatusOr<v1::StatChunkResponse> ChunkIo::StatChunk(const v1::ReplicaLocation& replica,
                                                         ChunkHandle handle, bool verify,
                                                         absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, impl_->options.cluster_id, timeout);
  v1::StatChunkRequest request;
  request.set_handle(handle.value());
  request.set_server_id(replica.server_id());
  request.set_verify(verify);
  v1::StatChunkResponse response;
  RETURN_IF_ERROR(FromGrpc(v1::ChunkData::NewStub(impl_->control.Get(replica.address()))
                               ->StatChunk(&context, request, &response)));
  return response;
}

absl::StatusOr<v1::GetServerStatusResponse> ChunkIo::ServerStatus(const std::string& address,
                                                                  absl::Duration timeout) {
  grpc::ClientContext context;
  PrepareContext(context, impl_->options.cluster_id, timeout);
  v1::GetServerStatusResponse response;
  RETURN_IF_ERROR(
      FromGrpc(v1::ChunkData::NewStub(impl_->control.Get(address))
                   ->GetServerStatus(&context, v1::GetServerStatusRequest(), &response)));
  return response;
}

}  // namespace ballast::client
