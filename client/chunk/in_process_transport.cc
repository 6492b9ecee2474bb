// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/in_process_transport.h"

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

class CallbackServers final : public OwnChunkServers {
 public:
  explicit CallbackServers(ChunkIoOptions options) : options_(std::move(options)) {}

  bool MayHost(const std::string& /*server_id*/) const override {
    return options_.write_own_chunk != nullptr;
  }
  std::optional<LocalChunk> FindOpen(const std::string& server_id,
                                     ChunkHandle handle) const override {
    return options_.find_open_chunk ? options_.find_open_chunk(server_id, handle) : std::nullopt;
  }
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done) const override {
    return options_.write_own_chunks && options_.write_own_chunks(request, response, done);
  }
  bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                     const WriteDone& done) const override {
    return options_.write_own_chunk && options_.write_own_chunk(server_id, chunk, done);
  }

 private:
  const ChunkIoOptions options_;
};

}  // namespace

std::shared_ptr<const OwnChunkServers> OwnServersOf(const ChunkIoOptions& options) {
  if (options.own_servers != nullptr) return {options.own_servers, [](const OwnChunkServers*) {}};
  if (options.find_open_chunk || options.write_own_chunks || options.write_own_chunk) {
    return std::make_shared<CallbackServers>(options);
  }
  return nullptr;
}

// The server gets the whole chunk with the last part.
class InProcessTransport::Upload final : public ChunkUpload {
 public:
  Upload(const InProcessTransport& transport, const ChunkWriteRequest& request)
      : transport_(transport), request_(request), chunk_{request.handle, request.data, 0, {}, {}} {}

  absl::Status Append(const ChunkPart& part) override {
    chunk_.blocks.insert(chunk_.blocks.end(), part.blocks.begin(), part.blocks.end());
    if (!part.chunk_crc32c.has_value()) return absl::OkStatus();
    chunk_.length_bytes = static_cast<uint32_t>(part.end_bytes());
    chunk_.crc32c = *part.chunk_crc32c;
    const auto done = [outcome = outcome_](const absl::Status& status) {
      outcome->status = status;
      outcome->ready.Post();
    };
    if (transport_.servers_->WriteOwnChunk(request_.chain.front().server_id(), chunk_, done)) {
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(substitute_, transport_.otherwise_(request_));
    return AppendInSlices(
        *substitute_, {0, {chunk_.data.get(), chunk_.length_bytes}, chunk_.blocks, chunk_.crc32c});
  }

  absl::Status Wait() override {
    if (substitute_ != nullptr) return substitute_->Wait();
    bool stalled = false;
    {
      const std::vector<std::string> watched = WatchedAddresses(request_);
      const PeerWatch watch(watched, nullptr, [&](size_t) {
        stalled = true;
        outcome_->ready.Post();
      });
      if (!outcome_->ready.WaitFor(kOwnDiskTimeout)) return DiskStalled();
    }
    if (stalled) return DiskStalled();
    return outcome_->status.ok() ? absl::OkStatus() : FailedAt(request_, 0, outcome_->status);
  }

 private:
  struct Outcome {
    absl::Status status;
    Semaphore ready{0};
  };

  const InProcessTransport& transport_;
  const ChunkWriteRequest request_;
  ChunkInMemory chunk_;
  const std::shared_ptr<Outcome> outcome_ = std::make_shared<Outcome>();
  std::unique_ptr<ChunkUpload> substitute_;
};

absl::StatusOr<ChunkRoute::ReadEnd> InProcessTransport::ContinueRead(
    const ChunkReadRequest& request, RangeReceiver& receiver, ChunkSink sink) {
  if (servers_ == nullptr) return ReadEnd::kNotReached;
  const auto chunk = servers_->FindOpen(request.replica.server_id(), request.handle);
  if (!chunk.has_value()) return ReadEnd::kNotReached;
  return ReadLentChunk(*chunk, request, *buffers_, receiver, sink);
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
