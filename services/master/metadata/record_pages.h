// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/btree_map.h"
#include "services/master/metadata/chunk_record.h"

namespace ballast::master {

// The records of replicated chunks, by sequence. Sequences are dense, so records are stored in pages of 256
// that come and go with their chunks: 30.5 bytes a chunk when pages are full.
//
// Concurrency: none. Shrink moves records, and so does an Insert into a page that it has shrunk.
class RecordPages {
 public:
  static constexpr uint64_t kPageRecords = 256;

  // Null if there is none.
  ChunkRecord* Find(uint64_t sequence);
  // False if the visitor ended the visit.
  bool Visit(const RecordQuery& query, RecordVisitor visitor);
  // The first sequence in [begin, end) with a record, or else `end`.
  uint64_t FirstIn(uint64_t begin, uint64_t end);

  // Requires: there is no such record.
  ChunkRecord& Insert(uint64_t sequence, const ChunkRecord& record);
  // Removes a record, which must exist.
  ChunkRecord Take(uint64_t sequence);
  // Frees the unused slots of pages that are at most 7/8 full, except the last page.
  void Shrink();

  size_t memory_bytes() const;

 private:
  struct Page {
    size_t SlotOf(uint64_t position) const {
      return records.size() == kPageRecords ? position
                                            : (has_slot << (kPageRecords - position)).count();
    }
    size_t shrink_at() const { return records.size() * 7 / 8; }
    // Afterwards every position has a slot, or only those with a chunk.
    void Repack(bool all);

    size_t used = 0;
    // records.size() == has_slot.count()
    std::bitset<kPageRecords> has_slot = ~std::bitset<kPageRecords>();
    std::vector<ChunkRecord> records = std::vector<ChunkRecord>(kPageRecords);
  };

  absl::btree_map<uint64_t, std::unique_ptr<Page>> pages_;  // by sequence / kPageRecords
  std::vector<uint64_t> unchecked_;  // pages that may have become sparse since Shrink
};

}  // namespace ballast::master
