// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include "absl/types/span.h"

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

}  // namespace ballast::master
