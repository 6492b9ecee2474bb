// SPDX-License-Identifier: Apache-2.0
#include "client/object/object_source.h"

#include <algorithm>
#include <utility>

#include "common/base/status_macros.h"

namespace ballast::client {

ObjectSource::ObjectSource(MetadataClient& metadata, ChunkTransport& transport,
                           ServerHealth& health, const ClientOptions& options,
                           v1::GetObjectResponse object, uint64_t begin, uint64_t end,
                           Cancellation* cancel)
    : object_(std::move(object)),
      begin_(begin),
      end_(end),
      hook_(cancel, [this] { stop_.Cancel(); }),
      pages_(metadata, object_, CallControl{&stop_, {}}),
      reader_(metadata, transport, health, options, ReplicaChoice::kPreferred, pages_, stop_) {}

uint64_t ObjectSource::chunk_bytes() const {
  uint64_t longest = kBlockBytes;
  for (const v1::ChunkInfo& chunk : object_.chunks()) {
    longest = std::max<uint64_t>(longest, chunk.length_bytes());
  }
  return longest;
}

absl::StatusOr<Piece> ObjectSource::PieceAt(uint64_t offset, uint64_t bytes_max) {
  Piece piece;
  ASSIGN_OR_RETURN(piece.chunk, pages_.Holding(begin_ + offset));
  piece.begin = begin_ + offset - piece.chunk.offset_bytes();
  piece.end = std::min({uint64_t{piece.chunk.length_bytes()}, end_ - piece.chunk.offset_bytes(),
                        piece.begin + bytes_max});
  return piece;
}

absl::StatusOr<size_t> ObjectSource::ReadAt(uint64_t offset, char* out, size_t bytes,
                                            const Cancellation& stop) {
  offset = std::min(offset, end_ - begin_);
  bytes = std::min<uint64_t>(bytes, end_ - begin_ - offset);
  if (in_chunks() == nullptr) {
    return object_.inline_data().copy(out, bytes, begin_ + offset);
  }
  for (size_t done = 0; done < bytes;) {
    if (stop.cancelled()) {
      return absl::CancelledError("cancelled");
    }
    ASSIGN_OR_RETURN(const Piece piece, PieceAt(offset + done, bytes - done));
    const auto deliver = [&](uint64_t at, absl::string_view got) {
      got.copy(out + done + at, got.size());
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(reader_.Read(piece, deliver).status());
    done += piece.length();
  }
  return bytes;
}

absl::StatusOr<v1::CopyChunkRequest> ObjectSource::PlanCopy(uint64_t offset) {
  ASSIGN_OR_RETURN(Piece piece, PieceAt(offset, kChunkBytesMax));
  v1::CopyChunkRequest copy;
  const uint64_t blocks_end =
      piece.end == piece.chunk.length_bytes() ? piece.end : piece.end / kBlockBytes * kBlockBytes;
  if (piece.begin % kBlockBytes == 0 && blocks_end > piece.begin) {
    piece.end = blocks_end;
    const auto& replicas = piece.chunk.replicas();
    const int count = piece.chunk.has_stored() ? 0 : std::min<int>(replicas.size(), kReplicasMax);
    copy.mutable_sources()->Add(replicas.begin(), replicas.begin() + count);
  } else {
    piece.end = std::min(piece.end, (piece.begin / kBlockBytes + 1) * kBlockBytes);
  }
  copy.set_source_handle(piece.chunk.handle());
  copy.set_offset_bytes(static_cast<uint32_t>(piece.begin));
  copy.set_length_bytes(static_cast<uint32_t>(piece.length()));
  if (piece.IsWholeChunk()) {
    copy.set_crc32c(piece.chunk.crc32c());
  }
  return copy;
}

}  // namespace ballast::client
