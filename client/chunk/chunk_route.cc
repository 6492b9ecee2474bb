// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/chunk_route.h"

#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

absl::Status NotOnThisRoute() {
  return absl::UnimplementedError("this transport cannot serve the request");
}

}  // namespace

absl::StatusOr<ChunkWriteResult> ChunkRoute::WriteChunk(const ChunkWriteRequest& request,
                                                        ChunkSource source) {
  ASSIGN_OR_RETURN(std::unique_ptr<ChunkUpload> upload, OpenWrite(request));
  if (upload == nullptr) return NotOnThisRoute();
  return RunUpload(std::move(upload), request, source);
}

absl::StatusOr<ChunkWriteResult> ChunkRoute::CopyChunk(const ChunkWriteRequest& /*request*/,
                                                       const v1::CopyChunkRequest& /*from*/) {
  return NotOnThisRoute();
}

ChunkReadResult ChunkRoute::ReadChunk(const ChunkReadRequest& request, ChunkSink sink) {
  RangeReceiver receiver(request.offset_bytes, request.length_bytes);
  const absl::StatusOr<ReadEnd> end = ContinueRead(request, receiver, sink);
  return {end.ok() && *end != ReadEnd::kComplete ? NotOnThisRoute() : end.status(),
          receiver.delivered_bytes(), receiver.crc32c()};
}

}  // namespace ballast::client
