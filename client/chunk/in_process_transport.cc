// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/in_process_transport.h"

#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <string>
#include <vector>

#include "client/chunk/local_io.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/semaphore.h"
#include "common/rpc/peers/peer_watch.h"
#include "common/types/chunks/blocks.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kOwnDiskTimeout = absl::Minutes(1);

// Of a read that is not in the page cache, so much is loaded at a time.
constexpr uint64_t kLoadBytesMax = MiB(4);

void LoadUpcoming(const OwnChunkServers& servers, const ChunkReadRequest& request) {
  for (UpcomingRead& read : request.upcoming()) {
    if (read.range.handle == request.handle) continue;
    read.range.ahead = true;
    servers.LoadOwnChunk(read.server_id, read.range, [](const absl::Status&) {});
  }
}

}  // namespace

// A call that runs on a disk's thread, and may outlast its caller.
class DiskCall {
 public:
  WriteDone Done() const {
    return [state = state_](const absl::Status& status) {
      state->status = status;
      state->ready.Post();
    };
  }

  // The call's outcome. None after the timeout, or once the disk of a watched server has stalled.
  std::optional<absl::Status> Wait(const std::vector<std::string>& watched,
                                   absl::Duration timeout) const {
    bool stalled = false;
    {
      const PeerWatch watch(watched, nullptr, [&](size_t) {
        stalled = true;
        state_->ready.Post();
      });
      if (!state_->ready.WaitFor(timeout)) return std::nullopt;
    }
    return stalled ? std::nullopt : std::optional(state_->status);
  }

 private:
  struct State {
    absl::Status status;
    Semaphore ready{0};
  };
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

// The server gets the whole chunk with the last part.
class InProcessTransport::Upload final : public ChunkUpload {
 public:
  Upload(const InProcessTransport& transport, const ChunkWriteRequest& request)
      : transport_(transport),
        request_(request),
        chunk_{request.handle, request.data, 0, {}, {}, request.rarely_read} {}

  absl::Status Append(const ChunkPart& part) override {
    chunk_.blocks.insert(chunk_.blocks.end(), part.blocks.begin(), part.blocks.end());
    if (!part.chunk_crc32c.has_value()) return absl::OkStatus();
    chunk_.length_bytes = static_cast<uint32_t>(part.end_bytes());
    chunk_.crc32c = *part.chunk_crc32c;
    if (transport_.servers_->WriteOwnChunk(request_.chain.front().server_id(), chunk_,
                                           call_.Done())) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(substitute_, transport_.otherwise_(request_));
    return AppendInSlices(
        *substitute_, {0, {chunk_.data.get(), chunk_.length_bytes}, chunk_.blocks, chunk_.crc32c});
  }

  absl::Status Wait() override {
    if (substitute_ != nullptr) return substitute_->Wait();
    const std::optional<absl::Status> status =
        call_.Wait(WatchedAddresses(request_), kOwnDiskTimeout);
    if (!status.has_value()) return DiskStalled();
    return status->ok() ? absl::OkStatus() : FailedAt(request_, 0, *status);
  }

 private:
  const InProcessTransport& transport_;
  const ChunkWriteRequest request_;
  ChunkInMemory chunk_;
  const DiskCall call_;
  std::unique_ptr<ChunkUpload> substitute_;
};

absl::StatusOr<ChunkRoute::ReadEnd> InProcessTransport::ContinueRead(
    const ChunkReadRequest& request, RangeReceiver& receiver, ChunkSink sink) {
  if (servers_ == nullptr) return ReadEnd::kNotReached;
  const std::string& server_id = request.replica.server_id();
  std::optional<LocalChunk> chunk;
  for (bool loaded = false;; loaded = true) {
    const uint64_t before = receiver.delivered_bytes();
    if (!chunk.has_value()) chunk = servers_->FindOpen(server_id, request.handle);
    if (chunk.has_value()) {
      ASSIGN_OR_RETURN(const ReadEnd end,
                       ReadLentChunk(*chunk, request, *buffers_, receiver, sink));
      if (end == ReadEnd::kComplete) return end;
    }
    // Errors and damage are left to the server, which also reports them.
    const uint64_t delivered = receiver.delivered_bytes();
    if (loaded && delivered == before) return ReadEnd::kNeedsServer;
    const uint64_t left =
        request.length_bytes == 0 ? kLoadBytesMax : request.length_bytes - delivered;
    const ChunkRange range{request.handle, request.offset_bytes + delivered,
                           std::min(left, kLoadBytesMax)};
    const DiskCall call;
    if (!servers_->LoadOwnChunk(server_id, range, call.Done())) {
      return chunk.has_value() ? ReadEnd::kNeedsServer : ReadEnd::kNotReached;
    }
    if (request.upcoming) LoadUpcoming(*servers_, request);
    std::vector<std::string> watched;
    if (request.leave_if_silent) watched.push_back(request.replica.address());
    const std::optional<absl::Status> status = call.Wait(watched, request.timeout);
    if (!status.has_value()) return DiskStalled();
    if (!status->ok()) return ReadEnd::kNeedsServer;
  }
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> InProcessTransport::OpenWrite(
    const ChunkWriteRequest& request) {
  if (servers_ == nullptr || request.data == nullptr || request.chain.size() != 1 ||
      !servers_->MayHost(request.chain.front().server_id())) {
    return nullptr;
  }
  return std::make_unique<Upload>(*this, request);
}

StartedLinks InProcessTransport::StartLinks(const LinkCall& call) const {
  // The disk's thread uses them also after the caller has left.
  const auto messages =
      std::make_shared<std::pair<v1::LinkChunksRequest, v1::LinkChunksResponse>>();
  if (servers_ == nullptr || !servers_->MayHost(call.server.server_id())) return nullptr;
  messages->first = call.request;
  const DiskCall disk;
  const auto done = [messages, notify = disk.Done()](const absl::Status& status) {
    notify(status);
  };
  if (!servers_->LinkOwn(messages->first, messages->second, done)) return nullptr;
  return [=, address = call.server.address()]() -> absl::StatusOr<v1::LinkChunksResponse> {
    RETURN_IF_ERROR(disk.Wait({address}, kOwnDiskTimeout).value_or(DiskStalled()));
    return std::move(messages->second);
  };
}

namespace {

// So much is still in the processor's cache when it has been read and is checked.
constexpr uint64_t kCachedBytes = KiB(256);

// What is in memory of the bytes at `offset`, from the first one on.
size_t ReadCached(int file, uint64_t offset, size_t bytes, char* out) {
  const iovec part = {.iov_base = out, .iov_len = bytes};
  ssize_t got = 0;
  int flags = RWF_NOWAIT;
  while ((got = preadv2(file, &part, 1, static_cast<off_t>(offset), flags)) < 0) {
    if (errno == EOPNOTSUPP && flags != 0) {
      flags = 0;  // a file system in memory, which has nothing to wait for
    } else if (errno != EINTR) {
      return 0;
    }
  }
  return static_cast<size_t>(got);
}

}  // namespace

absl::StatusOr<ChunkRoute::ReadEnd> ReadLentChunk(const LocalChunk& chunk,
                                                  const ChunkReadRequest& request,
                                                  BufferPool& buffers, RangeReceiver& receiver,
                                                  ChunkSink sink) {
  const uint64_t length = chunk.length_bytes;
  const uint64_t end = request.length_bytes == 0
                           ? length
                           : std::min(length, request.offset_bytes + request.length_bytes);
  const bool in_place = request.destination != nullptr && request.length_bytes != 0 &&
                        request.offset_bytes % kBlockBytes == 0 &&
                        (end == length || end % kBlockBytes == 0);
  const std::unique_ptr<BufferPool::Buffer> buffer = in_place ? nullptr : buffers.Take();
  const uint64_t step = in_place ? kCachedBytes : buffer->size();
  const uint64_t next = request.offset_bytes + receiver.delivered_bytes();
  for (uint64_t at = next / kBlockBytes * kBlockBytes; at < end;) {
    // Whole blocks, of which the chunk's last may be short.
    const uint64_t wanted =
        std::min({step, length - at, CeilDiv(end - at, kBlockBytes) * kBlockBytes});
    char* const data =
        in_place ? request.destination + (at - request.offset_bytes) : buffer->data();
    uint64_t got = ReadCached(chunk.descriptor, chunk.data_offset_bytes + at, wanted, data);
    if (got < wanted) {
      got = got / kBlockBytes * kBlockBytes;
    }
    if (got == 0) {
      return ChunkRoute::ReadEnd::kNeedsServer;
    }
    const std::vector<Crc32c> blocks(chunk.blocks.begin() + at / kBlockBytes,
                                     chunk.blocks.begin() + BlockCount(at + got));
    absl::Status sunk;
    const absl::Status taken =
        receiver.TakePieces(at, {absl::string_view(data, got)}, blocks,
                            [&](absl::string_view bytes) { return sunk = sink(bytes); });
    RETURN_IF_ERROR(sunk);
    if (!taken.ok()) {
      return ChunkRoute::ReadEnd::
          kNeedsServer;  // wrong bytes are the server's to find, and to report
    }
    at += got;
  }
  return request.offset_bytes < length ? ChunkRoute::ReadEnd::kComplete
                                       : ChunkRoute::ReadEnd::kNeedsServer;
}

}  // namespace ballast::client
