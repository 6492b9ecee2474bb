// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "common/base/crc.h"
#include "common/types/ids.h"

namespace ballast {
namespace v1 {
class LinkChunksRequest;
class LinkChunksResponse;
class WriteSmallChunksRequest;
class WriteSmallChunksResponse;
}  // namespace v1

// A chunk's file as its server lends it to a reader on the same machine, for one read. Nothing in it is verified yet.
struct LocalChunk {
  int descriptor = -1;
  uint64_t data_offset_bytes = 0;  // of the chunk's first byte in the file
  uint64_t length_bytes = 0;
  absl::Span<const Crc32c> blocks;    // all of them
  std::shared_ptr<const void> owner;  // of descriptor and blocks
};

using WriteDone = std::function<void(const absl::Status&)>;

// A whole chunk in memory, which does not change while `data` is shared.
struct ChunkInMemory {
  ChunkHandle handle;
  std::shared_ptr<const char> data;
  uint32_t length_bytes = 0;
  Crc32c crc32c;
  std::vector<Crc32c> blocks;
  bool rarely_read = false;  // as in ChunkWriteRequest
};

struct ChunkRange {
  ChunkHandle handle;
  uint64_t offset_bytes = 0;
  uint64_t length_bytes = 0;  // may reach beyond the chunk
  bool ahead = false;         // nobody waits for it yet, so a busy disk may ignore it
};

// The chunk servers of this process, for a client in it. Thread-safe; never waits for a disk.
class OwnChunkServers {
 public:
  virtual ~OwnChunkServers() = default;

  // False: WriteOwnChunk would not start a write.
  virtual bool MayHost(const std::string& server_id) const = 0;
  // The chunk, if its server is in this process and has it open.
  virtual std::optional<LocalChunk> FindOpen(const std::string& server_id,
                                             ChunkHandle handle) const = 0;
  // Starts WriteSmallChunks if its server is in this process, and returns whether it did. `done` runs on
  // another thread; the messages live until then.
  virtual bool WriteOwn(const v1::WriteSmallChunksRequest& request,
                        v1::WriteSmallChunksResponse& response, const WriteDone& done) const = 0;
  // As WriteOwn, for one chunk of any length. It has the outcomes of WriteChunk.
  virtual bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                             const WriteDone& done) const = 0;
  // As WriteOwn, for LinkChunks.
  virtual bool LinkOwn(const v1::LinkChunksRequest& /*request*/,
                       v1::LinkChunksResponse& /*response*/, const WriteDone& /*done*/) const {
    return false;
  }
  // Starts to open the chunk and to read a range of it into the page cache, if its server is in this
  // process, and returns whether it did. `done` runs on another thread.
  virtual bool LoadOwnChunk(const std::string& /*server_id*/, const ChunkRange& /*range*/,
                            const WriteDone& /*done*/) const {
    return false;
  }
};

}  // namespace ballast
