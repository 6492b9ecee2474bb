// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/own_write.h"

#include <memory>

#include "client/chunk/local_io.h"
#include "client/chunk/server_error.h"
#include "common/env/semaphore.h"
#include "common/rpc/peer_watch.h"
#include "common/types/blocks.h"

namespace ballast::client {

std::optional<absl::StatusOr<ChunkWriteResult>> WriteInProcess(const WriteOwnChunk& write,
                                                               const ChunkWriteRequest& request) {
  constexpr absl::Duration kDiskTimeout = absl::Minutes(1);
  if (!write || request.data == nullptr || request.chain.size() != 1) return std::nullopt;
  const absl::string_view data(request.data.get(), request.length_hint_bytes);
  ChunkInMemory chunk{request.handle, request.data, static_cast<uint32_t>(data.size()), {}, {}};
  for (size_t at = 0; at < data.size(); at += kBlockBytes) {
    chunk.blocks.push_back(ComputeCrc32c(data.substr(at, kBlockBytes)));
  }
  chunk.crc32c = CombineBlocks(chunk.blocks, data.size());

  struct Outcome {
    absl::Status status;
    Semaphore ready{0};
  };
  const auto outcome = std::make_shared<Outcome>();
  const std::string& server_id = request.chain.front().server_id();
  const bool started = write(server_id, chunk, [outcome](const absl::Status& status) {
    outcome->status = status;
    outcome->ready.Post();
  });
  if (!started) return std::nullopt;
  bool stalled = false;
  {
    const std::vector<std::string> watched = WatchedAddresses(request);
    const PeerWatch watch(watched, nullptr, [&](size_t) {
      stalled = true;
      outcome->ready.Post();
    });
    if (!outcome->ready.WaitFor(kDiskTimeout)) return DiskStalled();
  }
  if (stalled) return DiskStalled();
  if (!outcome->status.ok()) return FailedAt(request, 0, outcome->status);
  return ChunkWriteResult{chunk.length_bytes, chunk.crc32c, {server_id}};
}

}  // namespace ballast::client
