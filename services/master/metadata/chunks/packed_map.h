// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bitset>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/types/span.h"
#include "services/master/metadata/chunks/chunk_record.h"

namespace ballast::master {

// An ordered map from dense numbers to short byte strings, with about 3 bytes of overhead for an entry.
//
// Trailing zeros of a value are not significant: neighboring values are padded to one width. Every
// insertion and removal also compacts a bounded part of the map, so that all of it is compacted within
// size() / 64 changes.
//
// Concurrency: none, not even for lookups, which remember their position. Put and Erase invalidate cursors
// and values.
class PackedMap {
  struct Leaf {
    std::vector<uint16_t> keys;   // ascending, relative to the leaf's own key; never empty
    std::vector<uint8_t> values;  // values.size() == keys.size() * width
    uint32_t width = 1;
    bool compact = false;  // it was full when it was built, and has not changed since
  };
  using Leaves = std::map<uint64_t, Leaf>;

 public:
  static constexpr uint64_t kNoKey = std::numeric_limits<uint64_t>::max();

  class Cursor {
   public:
    // kNoKey after the last entry. The other methods require an entry.
    uint64_t key() const {
      return leaf_ == end_ ? kNoKey : leaf_->first + leaf_->second.keys[index_];
    }
    absl::Span<uint8_t> value() const {
      return {leaf_->second.values.data() + index_ * leaf_->second.width, leaf_->second.width};
    }
    void Next() {
      if (++index_ < leaf_->second.keys.size()) return;
      ++leaf_;
      index_ = 0;
    }

   private:
    friend class PackedMap;
    Cursor(Leaves::iterator leaf, Leaves::iterator end, size_t index)
        : leaf_(leaf), end_(end), index_(index) {}

    Leaves::iterator leaf_;
    Leaves::iterator end_;
    size_t index_;
  };

  PackedMap() = default;
  PackedMap(const PackedMap&) = delete;
  PackedMap& operator=(const PackedMap&) = delete;

  // The first entry whose key is at least `key`.
  Cursor LowerBound(uint64_t key);
  // Inserts or replaces. Requires: key != kNoKey; `value` is not empty, and not part of this map.
  void Put(uint64_t key, absl::Span<const uint8_t> value);
  // Does nothing if there is no such entry.
  void Erase(uint64_t key);

  // Numbers are little-endian, so small ones are short.
  void PutNumber(uint64_t key, uint64_t number);
  static uint64_t NumberOf(absl::Span<const uint8_t> value);

  size_t size() const { return size_; }
  size_t memory_bytes() const;

 private:
  static void Widen(Leaf& leaf, uint32_t width);
  // Replaces the leaves [begin, end) with full ones and a remainder, and returns the key of the last.
  uint64_t Rebuild(Leaves::iterator begin, Leaves::iterator end);
  void CompactSome();

  Leaves leaves_;
  size_t size_ = 0;
  Leaves::iterator recent_leaf_ = leaves_.end();
  size_t recent_index_ = 0;
  uint64_t compact_from_ = 0;
  int64_t compact_credit_ = 0;  // in entries
};

// The distance between two keys, with its sign in the lowest bit.
inline uint64_t LinkBetween(uint64_t from, uint64_t to) {
  return to > from ? (to - from) << 1 : (from - to) << 1 | 1;
}
inline uint64_t FollowLink(uint64_t from, uint64_t link) {
  return (link & 1) == 0 ? from + (link >> 1) : from - (link >> 1);
}
inline uint64_t FollowLink(uint64_t from, absl::Span<const uint8_t> link) {
  return FollowLink(from, PackedMap::NumberOf(link));
}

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
