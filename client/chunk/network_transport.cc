// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/network_transport.h"

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <atomic>
#include <optional>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/local_io.h"
#include "client/chunk/range_receiver.h"
#include "client/outcome.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/rpc/bulk/raw_block_codec.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/rpc/status_bridge.h"
#include "common/types/error.h"
#include "protos/chunkserver_data_service.pb.h"

namespace ballast::client {
namespace {

constexpr char kWriteMethod[] = "/ballast.v1.ChunkData/WriteChunk";
constexpr char kReadMethod[] = "/ballast.v1.ChunkData/ReadChunk";
constexpr char kCopyMethod[] = "/ballast.v1.ChunkData/CopyChunk";
constexpr char kLinkMethod[] = "/ballast.v1.ChunkData/LinkChunks";

// A stripe uses a connection for each fragment, and a new one costs as much as several MiB.
constexpr size_t kBulkIdleFactor = 16;
constexpr size_t kBulkBuffersKept = 4;

// One streaming call on the calling thread, which does the connection's work while it waits.
// Every operation is waited for at most `stall_timeout`; then the call is cancelled and all that
// follow fail. The same happens if one of the `watched` servers, which outlive it, falls silent.
class BlockingCall {
 public:
  BlockingCall(const std::shared_ptr<grpc::Channel>& channel, const char* method,
               absl::string_view cluster_id, absl::Duration timeout, absl::Duration stall_timeout,
               absl::Span<const std::string> watched)
      : stall_timeout_(AdaptedTimeout(stall_timeout)), watched_(watched), stub_(channel) {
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
      return disk_stalled_ ? DiskStalled() : NoResponse();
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

// The messages that gRPC and the bulk transport share.

inline v1::WriteChunkHeader WriteHeaderOf(const ChunkWriteRequest& request) {
  v1::WriteChunkHeader header;
  header.set_handle(request.handle.value());
  header.set_server_id(request.chain.front().server_id());
  header.mutable_forward()->Assign(request.chain.begin() + 1, request.chain.end());
  header.set_length_hint_bytes(static_cast<uint32_t>(request.length_hint_bytes));
  return header;
}

// Asks for what `receiver` still lacks.
inline v1::ReadChunkRequest RemainingReadOf(const ChunkReadRequest& request,
                                            const RangeReceiver& receiver) {
  const uint64_t delivered = receiver.delivered_bytes();
  v1::ReadChunkRequest message;
  message.set_handle(request.handle.value());
  message.set_server_id(request.replica.server_id());
  message.set_offset_bytes(request.offset_bytes + delivered);
  message.set_length_bytes(request.length_bytes == 0 ? 0 : request.length_bytes - delivered);
  message.set_stored_only(request.stored_only);
  return message;
}

}  // namespace

NetworkTransport::NetworkTransport(const ChunkIoOptions& options, BulkChannelPool& channels,
                                   std::shared_ptr<BufferPool> buffers)
    : uses_bulk_(options.bulk_transport),
      own_servers_(options.own_servers),
      bulk_(options),
      grpc_(options, channels, std::move(buffers)) {}

absl::Status NetworkTransport::AcquireConnections(ChunkWriteRequest& request) {
  if (request.group == nullptr) request.group = std::make_shared<WriteGroup>();
  if (request.group->connections != nullptr) return absl::OkStatus();
  const v1::ReplicaLocation& first = request.chain.front();
  std::vector<std::string> addresses = {first.address()};
  for (const v1::ReplicaLocation& server : request.group->servers) {
    const bool in_process = own_servers_ != nullptr && own_servers_->MayHost(server.server_id());
    if (!in_process && server.server_id() != first.server_id())
      addresses.push_back(server.address());
  }
  ASSIGN_OR_RETURN(
      request.group->connections,
      writes_.For(request.length_hint_bytes).Acquire(std::move(addresses), request.timeout));
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> NetworkTransport::OpenWrite(
    const ChunkWriteRequest& request) {
  if (!uses_bulk_) return grpc_.OpenWrite(request);
  // The upload keeps a copy until it has returned its connection.
  ChunkWriteRequest admitted = request;
  RETURN_IF_ERROR(AcquireConnections(admitted));
  if (PrefersBulk(admitted) && admitted.chain.size() == 1) {
    ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, bulk_.OpenWrite(admitted));
    if (upload != nullptr) return upload;
  }
  return grpc_.OpenWrite(admitted);
}

absl::StatusOr<ChunkRoute::ReadEnd> NetworkTransport::ContinueRead(const ChunkReadRequest& request,
                                                                   RangeReceiver& receiver,
                                                                   ChunkSink sink) {
  std::shared_ptr<void> slot;
  if (uses_bulk_) {
    ASSIGN_OR_RETURN(
        slot,
        reads_.For(request.length_bytes).Acquire({request.replica.address()}, request.timeout));
  }
  if (uses_bulk_ && request.stored_only) {
    ASSIGN_OR_RETURN(const bool complete, bulk_.Read(request, receiver, sink));
    if (complete) return ReadEnd::kComplete;
  }
  RETURN_IF_ERROR(grpc_.Read(request, receiver, sink));
  return ReadEnd::kComplete;
}

struct ConnectionSlots::Claim {
  Claim(ConnectionSlots& slots_in, std::vector<std::string> addresses_in)
      : slots(slots_in), addresses(std::move(addresses_in)) {}
  ~Claim() { slots.Release(*this); }

  ConnectionSlots& slots;
  const std::vector<std::string> addresses;
  bool granted = false;
  SteadyCondition changed;
};

absl::StatusOr<std::shared_ptr<void>> ConnectionSlots::Acquire(std::vector<std::string> addresses,
                                                               absl::Duration timeout) {
  const auto claim = std::make_shared<Claim>(*this, std::move(addresses));  // outlives the lock
  absl::MutexLock lock(&mu_);
  waiting_.push_back(claim.get());
  GrantWaiting();
  if (!claim->granted) {
    const SteadyTime begin = RealClock().SteadyNow();
    claim->changed.WaitFor(mu_, timeout, [&] { return claim->granted; });
    NoteQueueDelay(RealClock().SteadyNow() - begin);
  }
  if (!claim->granted)
    return MakeError(v1::REASON_OVERLOADED, "all connections to the chunk server are in use");
  return std::shared_ptr<void>(claim);
}

size_t ConnectionSlots::waiting() const {
  absl::MutexLock lock(&mu_);
  return waiting_.size();
}

bool ConnectionSlots::Fits(const Claim& claim) const {
  if (total_ > 0 && total_ + claim.addresses.size() > total_max_) return false;
  for (const std::string& address : claim.addresses) {
    const auto found = used_.find(address);
    if (found != used_.end() && found->second >= per_server_max_) return false;
  }
  return true;
}

void ConnectionSlots::Add(const Claim& claim) {
  total_ += claim.addresses.size();
  for (const std::string& address : claim.addresses) ++used_[address];
}

void ConnectionSlots::Subtract(const Claim& claim) {
  total_ -= claim.addresses.size();
  for (const std::string& address : claim.addresses) {
    if (--used_[address] == 0) used_.erase(address);
  }
}

void ConnectionSlots::GrantWaiting() {
  const Claim* oldest = nullptr;  // that still waits; its slots count as used for the others
  for (auto it = waiting_.begin(); it != waiting_.end() && total_ < total_max_;) {
    Claim& claim = **it;
    if (Fits(claim)) {
      Add(claim);
      claim.granted = true;
      claim.changed.NotifyAll();
      it = waiting_.erase(it);
      continue;
    }
    if (oldest == nullptr) {
      oldest = &claim;
      Add(claim);
    }
    ++it;
  }
  if (oldest != nullptr) Subtract(*oldest);
}

void ConnectionSlots::Release(Claim& claim) {
  absl::MutexLock lock(&mu_);
  if (claim.granted) {
    Subtract(claim);
  } else {
    waiting_.remove(&claim);
  }
  GrantWaiting();
}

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
    return silent_ ? NoResponse() : status;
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
    return status.ok() || !silent.has_value() ? status : FailedAt(request_, *silent, status);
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

StartedLinks GrpcChunks::StartLinks(const LinkCall& call) {
  const std::string& address = call.server.address();
  return [begun = Begin(
              address, kLinkMethod, options_.stall_timeout, SerializeMessage(call.request),
              /*last=*/true, {&address, 1})]() mutable -> absl::StatusOr<v1::LinkChunksResponse> {
    grpc::ByteBuffer reply;
    if (begun.open) begun.call->Read(&reply);
    RETURN_IF_ERROR(begun.call->Finish());
    begun.lease.KeepForReuse();
    v1::LinkChunksResponse response;
    if (!ParseMessage(reply, &response)) {
      return absl::InternalError("malformed response from the chunk server");
    }
    return response;
  };
}

}  // namespace ballast::client
