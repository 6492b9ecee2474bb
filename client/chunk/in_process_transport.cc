// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/in_process_transport.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "client/chunk/lent_chunk.h"
#include "client/chunk/local_io.h"
#include "client/chunk/server_error.h"
#include "common/base/status_macros.h"
#include "common/env/semaphore.h"
#include "common/rpc/peer_watch.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kOwnDiskTimeout = absl::Minutes(1);

// Of a read that is not in the page cache, so much is loaded at a time.
constexpr uint64_t kLoadBytesMax = MiB(4);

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

namespace {

void ReadAhead(const OwnChunkServers& servers, const ChunkReadRequest& request) {
  for (UpcomingRead& read : request.upcoming()) {
    if (read.range.handle == request.handle) continue;
    read.range.ahead = true;
    servers.LoadOwnChunk(read.server_id, read.range, [](const absl::Status&) {});
  }
}

}  // namespace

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
    if (request.upcoming) ReadAhead(*servers_, request);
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

}  // namespace ballast::client
