// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/chunk_transport.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/blocks.h"
#include "common/types/cluster/server_place.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// By then the masters have missed the machine's heartbeats.
constexpr absl::Duration kSilentMachineMemory = absl::Seconds(10);

}  // namespace

void ServerHealth::Note(const std::string& server_id, Failure failure) {
  absl::MutexLock lock(&mu_);
  if (failed_.size() >= kServerIndexMax) {
    failed_.clear();
  }
  failed_[server_id] = std::move(failure);
}

void ServerHealth::Works(const std::string& server_id) {
  absl::MutexLock lock(&mu_);
  failed_.erase(server_id);
}

bool ServerHealth::FailedLately(const std::string& server_id, SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  const auto it = failed_.find(server_id);
  return it != failed_.end() && now - it->second.when < memory_;
}

std::vector<std::string> ServerHealth::AllFailedLately(SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  std::vector<std::string> ids;
  for (const auto& [id, failure] : failed_) {
    if (now - failure.when < memory_) {
      ids.push_back(id);
    }
  }
  return ids;
}

bool ServerHealth::IsStillSilent(const Failure& failure, SteadyTime now) const {
  return failure.silent && now - failure.when < std::min(memory_, kSilentMachineMemory);
}

bool ServerHealth::IsOnSilentHost(const v1::ReplicaLocation& server, SteadyTime now) const {
  absl::MutexLock lock(&mu_);
  return std::any_of(failed_.begin(), failed_.end(), [&](const auto& entry) {
    return IsStillSilent(entry.second, now) && OnSameHost(entry.second.address, server.address());
  });
}

std::vector<std::string> ServerHealth::ToAvoid(SteadyTime now) const {
  std::vector<std::string> ids = AllFailedLately(now);
  absl::MutexLock lock(&mu_);
  for (const auto& [id, failure] : failed_) {
    if (IsStillSilent(failure, now)) {
      ids.push_back(MachineOfServer(id));
    }
  }
  return ids;
}

namespace {

constexpr size_t kSourceStepBytes = KiB(256);

// For transports that only write whole chunks.
class CollectedUpload final : public ChunkUpload {
 public:
  CollectedUpload(ChunkTransport& transport, ChunkWriteRequest request)
      : transport_(transport), request_(std::move(request)) {}

  absl::Status Append(const ChunkPart& part) override {
    bytes_.append(part.bytes.data(), part.bytes.size());
    return absl::OkStatus();
  }
  absl::Status Wait() override {
    ASSIGN_OR_RETURN(const ChunkWriteResult written,
                     transport_.WriteChunk(request_, StringChunkSource(bytes_)));
    return written.length_bytes == bytes_.size()
               ? absl::OkStatus()
               : absl::InternalError("a chunk was stored with another length");
  }

 private:
  ChunkTransport& transport_;
  const ChunkWriteRequest request_;
  std::string bytes_;
};

}  // namespace

absl::StatusOr<size_t> StringChunkSource::operator()(char* out, size_t bytes) const {
  const size_t copied = left_.copy(out, bytes);
  left_.remove_prefix(copied);
  return copied;
}

absl::StatusOr<std::unique_ptr<ChunkUpload>> ChunkTransport::OpenWrite(
    const ChunkWriteRequest& request) {
  return std::make_unique<CollectedUpload>(*this, request);
}

ChunkPart ChunkPart::Slice(size_t first, size_t count) const {
  return {offset_bytes + first * kBlockBytes,
          bytes.substr(first * kBlockBytes, count * kBlockBytes), blocks.subspan(first, count),
          first + count >= blocks.size() ? chunk_crc32c : std::nullopt};
}

absl::Status ChunkFeed::Append(absl::string_view bytes, bool last) {
  std::vector<Crc32c> blocks(BlockCount(bytes.size()));
  for (size_t i = 0; i < blocks.size(); ++i) {
    blocks[i] = ComputeCrc32c(bytes.substr(i * kBlockBytes, kBlockBytes));
  }
  crc32c_ = AppendBlocks(crc32c_, blocks, bytes.size());
  const uint64_t offset = std::exchange(length_bytes_, length_bytes_ + bytes.size());
  return upload_->Append({offset, bytes, blocks, last ? std::optional(crc32c_) : std::nullopt});
}

absl::Status AppendInSlices(ChunkUpload& upload, const ChunkPart& part) {
  constexpr size_t kBlocksPerPart = kBulkPayloadBytesMax / kBlockBytes;
  for (size_t first = 0; first < part.blocks.size(); first += kBlocksPerPart) {
    RETURN_IF_ERROR(upload.Append(part.Slice(first, kBlocksPerPart)));
  }
  return absl::OkStatus();
}

absl::StatusOr<ChunkWriteResult> RunUpload(std::unique_ptr<ChunkUpload> upload,
                                           const ChunkWriteRequest& request, ChunkSource source) {
  const uint64_t length_max =
      request.length_hint_bytes == 0 ? kChunkBytesMax : request.length_hint_bytes;
  ChunkFeed feed(std::move(upload));
  std::unique_ptr<char[]> own_buffer;
  for (bool last = false; !last;) {
    const uint64_t left = length_max - feed.length_bytes();
    absl::string_view bytes;
    if (request.data != nullptr) {
      bytes = {request.data.get() + feed.length_bytes(), std::min(left, kBulkPayloadBytesMax)};
    } else {
      absl::Span<char> buffer = feed.upload().NextBuffer();
      if (buffer.empty()) {
        if (!own_buffer) own_buffer = std::make_unique_for_overwrite<char[]>(kSourceStepBytes);
        buffer = {own_buffer.get(), kSourceStepBytes};
      }
      const size_t wanted = std::min<uint64_t>(buffer.size(), left);
      ASSIGN_OR_RETURN(const size_t got, source(buffer.data(), wanted));
      CHECK_LE(got, wanted);
      if (got == 0 && feed.length_bytes() == 0) {
        return InvalidArgument("a chunk must have at least one byte");
      }
      bytes = {buffer.data(), got};
      last = got < wanted;
    }
    last |= bytes.size() == left;
    RETURN_IF_ERROR(feed.Append(bytes, last));
  }
  RETURN_IF_ERROR(feed.upload().Wait());
  ChunkWriteResult result{static_cast<uint32_t>(feed.length_bytes()), feed.crc32c(), {}};
  for (const v1::ReplicaLocation& server : request.chain) {
    result.server_ids.push_back(server.server_id());
  }
  return result;
}

}  // namespace ballast::client
