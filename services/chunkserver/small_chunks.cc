// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/small_chunks.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::chunkserver {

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
