// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "common/types/chunks/local_chunk.h"

namespace ballast {

// Offers the operations whose function is set.
struct FakeOwnServers final : OwnChunkServers {
  bool MayHost(const std::string& /*server_id*/) const override { return write_chunk != nullptr; }
  std::optional<LocalChunk> FindOpen(const std::string& server_id,
                                     ChunkHandle handle) const override {
    return find_open ? find_open(server_id, handle) : std::nullopt;
  }
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done) const override {
    return write_small && write_small(request, response, done);
  }
  bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                     const WriteDone& done) const override {
    return write_chunk && write_chunk(server_id, chunk, done);
  }

  std::function<std::optional<LocalChunk>(const std::string&, ChunkHandle)> find_open;
  std::function<bool(const v1::WriteSmallChunksRequest&, v1::WriteSmallChunksResponse&,
                     const WriteDone&)>
      write_small;
  std::function<bool(const std::string&, const ChunkInMemory&, const WriteDone&)> write_chunk;
};

}  // namespace ballast
