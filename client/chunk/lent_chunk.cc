// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/lent_chunk.h"

#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/blocks.h"

namespace ballast::client {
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
