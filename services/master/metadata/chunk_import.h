// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <limits>
#include <queue>
#include <vector>

#include "services/master/metadata/shard.h"

namespace ballast::master {

// Builds a new shard's chunk table from the records of an image. False means that the image is malformed, and
// that the shard must be discarded.
class ChunkImport {
 public:
  explicit ChunkImport(Shard& shard) : shard_(shard) {}

  bool ImportPage(const mlog::ChunkPage& page);
  // Joins coded chunks and their fragments as soon as both have been read, since they then take less
  // memory: those whose fragments are below `end`.
  bool LinkStripes(uint64_t end = std::numeric_limits<uint64_t>::max());
  // Requires: all stripes are linked.
  bool ImportBundle(const mlog::Bundle& logged);

 private:
  struct EndsLater {
    bool operator()(const CodedChunk& a, const CodedChunk& b) const {
      return a.layout.end() > b.layout.end();
    }
  };

  bool ImportContents(const mlog::ChunkPage& page);

  Shard& shard_;
  std::priority_queue<CodedChunk, std::vector<CodedChunk>, EndsLater> stripes_;  // not linked yet
  uint64_t next_sequence_ = 1;
};

}  // namespace ballast::master
