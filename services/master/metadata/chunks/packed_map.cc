// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/packed_map.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "common/base/check.h"

namespace ballast::master {
namespace {

// Powers of two, so that the allocator wastes nothing on a full leaf.
constexpr size_t kLeafValueBytes = 8192;
constexpr size_t kLeafKeys = 512;
constexpr uint64_t kLeafOffsetMax = std::numeric_limits<uint16_t>::max();
constexpr int64_t kCompactedPerChange = 64;

absl::Span<const uint8_t> WithoutPadding(absl::Span<const uint8_t> value) {
  while (value.size() > 1 && value.back() == 0) value.remove_suffix(1);
  return value;
}

// Grows by an eighth, where a vector would double.
template <typename T>
void InsertZeros(std::vector<T>& items, size_t at, size_t count) {
  if (items.size() + count > items.capacity()) items.reserve(items.size() * 9 / 8 + count);
  items.insert(items.begin() + at, count, T{0});
}

}  // namespace

PackedMap::Cursor PackedMap::LowerBound(uint64_t key) {
  const auto covers = [key](Leaves::iterator leaf) {
    return key >= leaf->first && key - leaf->first <= leaf->second.keys.back();
  };
  if (recent_leaf_ == leaves_.end() || !covers(recent_leaf_)) {
    const auto after = leaves_.upper_bound(key);
    if (after == leaves_.begin() || !covers(std::prev(after))) return {after, leaves_.end(), 0};
    recent_leaf_ = std::prev(after);
  }
  const std::vector<uint16_t>& keys = recent_leaf_->second.keys;
  const uint64_t offset = key - recent_leaf_->first;
  const auto is_bound = [&](size_t i) {
    return i < keys.size() && keys[i] >= offset && (i == 0 || keys[i - 1] < offset);
  };
  // Reports and walks ascend, so most lookups find the previous entry or its successor.
  if (!is_bound(recent_index_) && !is_bound(++recent_index_)) {
    recent_index_ = std::lower_bound(keys.begin(), keys.end(), offset) - keys.begin();
  }
  return {recent_leaf_, leaves_.end(), recent_index_};
}

void PackedMap::Put(uint64_t key, absl::Span<const uint8_t> value) {
  value = WithoutPadding(value);
  auto it = leaves_.upper_bound(key);
  const bool in_reach = it != leaves_.begin() && key - std::prev(it)->first <= kLeafOffsetMax;
  it = in_reach ? std::prev(it) : leaves_.try_emplace(it, key);
  Leaf& leaf = it->second;
  const size_t bytes_before = leaf.values.size();
  if (value.size() > leaf.width) Widen(leaf, static_cast<uint32_t>(value.size()));
  const auto offset = static_cast<uint16_t>(key - it->first);
  const size_t index =
      std::lower_bound(leaf.keys.begin(), leaf.keys.end(), offset) - leaf.keys.begin();
  if (index == leaf.keys.size() || leaf.keys[index] != offset) {
    InsertZeros(leaf.keys, index, 1);
    InsertZeros(leaf.values, index * leaf.width, leaf.width);
    leaf.keys[index] = offset;
    ++size_;
  }
  uint8_t* const stored = leaf.values.data() + index * leaf.width;
  std::fill(std::copy(value.begin(), value.end(), stored), stored + leaf.width, 0);
  if (leaf.values.size() == bytes_before) return;
  leaf.compact = false;
  if (leaf.keys.size() > kLeafKeys * 3 / 2 || leaf.values.size() > kLeafValueBytes * 3 / 2) {
    Rebuild(it, std::next(it));
  }
  CompactSome();
}

void PackedMap::Erase(uint64_t key) {
  const Cursor at = LowerBound(key);
  if (at.key() != key) return;
  Leaf& leaf = at.leaf_->second;
  const auto value = leaf.values.begin() + at.index_ * leaf.width;
  leaf.values.erase(value, value + leaf.width);
  leaf.keys.erase(leaf.keys.begin() + at.index_);
  leaf.compact = false;
  --size_;
  if (leaf.keys.empty()) {
    recent_leaf_ = leaves_.end();
    leaves_.erase(at.leaf_);
  }
  CompactSome();
}

void PackedMap::PutNumber(uint64_t key, uint64_t number) {
  std::array<uint8_t, sizeof(number)> value;
  for (size_t i = 0; i < value.size(); ++i) value[i] = static_cast<uint8_t>(number >> (8 * i));
  Put(key, value);
}

uint64_t PackedMap::NumberOf(absl::Span<const uint8_t> value) {
  uint64_t number = 0;
  for (size_t i = std::min(value.size(), sizeof(number)); i > 0; --i)
    number = number << 8 | value[i - 1];
  return number;
}

size_t PackedMap::memory_bytes() const {
  constexpr size_t kNodeBytes = sizeof(Leaves::value_type) + 4 * sizeof(void*);
  size_t bytes = 0;
  for (const auto& [key, leaf] : leaves_) {
    bytes += kNodeBytes + leaf.keys.capacity() * sizeof(uint16_t) + leaf.values.capacity();
  }
  return bytes;
}

void PackedMap::Widen(Leaf& leaf, uint32_t width) {
  std::vector<uint8_t> values(leaf.keys.size() * width);
  for (size_t i = 0; i < leaf.keys.size(); ++i) {
    std::copy_n(&leaf.values[i * leaf.width], leaf.width, &values[i * width]);
  }
  leaf.values = std::move(values);
  leaf.width = width;
}

uint64_t PackedMap::Rebuild(Leaves::iterator begin, Leaves::iterator end) {
  Leaves built;
  for (Cursor from(begin, end, 0); from.key() != kNoKey;) {
    const uint64_t base = from.key();
    Leaf& leaf = built[base];
    size_t count = 0;
    for (Cursor at = from; at.key() != kNoKey; at.Next(), ++count) {
      const size_t width = std::max<size_t>(leaf.width, WithoutPadding(at.value()).size());
      leaf.compact = count == kLeafKeys || at.key() - base > kLeafOffsetMax ||
                     (count > 0 && (count + 1) * width > kLeafValueBytes);
      if (leaf.compact) break;
      leaf.width = static_cast<uint32_t>(width);
    }
    leaf.keys.resize(count);
    leaf.values.resize(count * leaf.width);
    for (size_t i = 0; i < count; ++i, from.Next()) {
      const absl::Span<const uint8_t> value = from.value().subspan(0, leaf.width);
      leaf.keys[i] = static_cast<uint16_t>(from.key() - base);
      std::copy(value.begin(), value.end(), &leaf.values[i * leaf.width]);
    }
  }
  const uint64_t last = built.rbegin()->first;
  recent_leaf_ = leaves_.end();
  leaves_.erase(begin, end);
  leaves_.merge(built);
  return last;
}

void PackedMap::CompactSome() {
  if (leaves_.empty()) return;
  for (compact_credit_ += kCompactedPerChange; compact_credit_ > 0;) {
    const auto leaf = leaves_.lower_bound(compact_from_);
    if (leaf == leaves_.end()) {
      compact_from_ = 0;
      compact_credit_ = 0;
      return;
    }
    const auto next = std::next(leaf);
    const bool is_last = next == leaves_.end();
    compact_credit_ -= static_cast<int64_t>((is_last ? leaf : next)->second.keys.size());
    // The last leaf keeps its space for appending.
    const std::vector<uint8_t>& values = leaf->second.values;
    if (leaf->second.compact || (is_last && values.capacity() <= values.size() * 5 / 4)) {
      compact_from_ = leaf->first + 1;
    } else {
      // The remainder is filled from its successor in the next step.
      compact_from_ = is_last ? Rebuild(leaf, next) + 1 : Rebuild(leaf, std::next(next));
    }
  }
}

ChunkRecord* RecordPages::Find(uint64_t sequence) {
  const auto it = pages_.find(sequence / kPageRecords);
  if (it == pages_.end() || !it->second->has_slot[sequence % kPageRecords]) return nullptr;
  ChunkRecord& record = it->second->records[it->second->SlotOf(sequence % kPageRecords)];
  return record.exists() ? &record : nullptr;
}

bool RecordPages::Visit(const RecordQuery& query, RecordVisitor visitor) {
  for (auto it = pages_.lower_bound(query.begin / kPageRecords);
       it != pages_.end() && it->first * kPageRecords < query.end; ++it) {
    Page& page = *it->second;
    const uint64_t base = it->first * kPageRecords;
    const uint64_t end = std::min(kPageRecords, query.end - base);
    uint64_t position = std::max(base, query.begin) - base;
    while (position < end && !page.has_slot[position]) ++position;
    if (position >= end) continue;
    for (size_t slot = page.SlotOf(position); position < end; ++position) {
      if (!page.has_slot[position]) continue;
      ChunkRecord& record = page.records[slot++];
      if (record.exists() && query.MatchesHolder(record) && !visitor(base + position, record))
        return false;
    }
  }
  return true;
}

uint64_t RecordPages::FirstIn(uint64_t begin, uint64_t end) {
  uint64_t first = end;
  Visit({.begin = begin, .end = end}, [&first](uint64_t sequence, ChunkRecord&) {
    first = sequence;
    return false;
  });
  return first;
}

ChunkRecord& RecordPages::Insert(uint64_t sequence, const ChunkRecord& record) {
  const auto [it, is_new] = pages_.try_emplace(sequence / kPageRecords);
  if (is_new) {
    it->second = std::make_unique<Page>();
    if (it != pages_.begin()) unchecked_.push_back(std::prev(it)->first);
    unchecked_.push_back(it->first);
  } else if (!it->second->has_slot[sequence % kPageRecords]) {
    it->second->Repack(/*all=*/true);
    unchecked_.push_back(it->first);
  }
  Page& page = *it->second;
  ChunkRecord& slot = page.records[page.SlotOf(sequence % kPageRecords)];
  CHECK(!slot.exists()) << " sequence " << sequence;
  ++page.used;
  slot = record;
  return slot;
}

ChunkRecord RecordPages::Take(uint64_t sequence) {
  const auto it = pages_.find(sequence / kPageRecords);
  CHECK(it != pages_.end() && it->second->has_slot[sequence % kPageRecords])
      << " sequence " << sequence;
  Page& page = *it->second;
  const ChunkRecord record = std::exchange(page.records[page.SlotOf(sequence % kPageRecords)], {});
  CHECK(record.exists()) << " sequence " << sequence;
  if (--page.used == 0) {
    pages_.erase(it);
  } else if (page.used == page.shrink_at()) {
    unchecked_.push_back(it->first);
  }
  return record;
}

void RecordPages::Page::Repack(bool all) {
  std::vector<ChunkRecord> packed;
  packed.reserve(all ? kPageRecords : used);
  size_t slot = 0;
  for (uint64_t position = 0; position < kPageRecords; ++position) {
    const ChunkRecord record = has_slot[position] ? records[slot++] : ChunkRecord();
    has_slot[position] = all || record.exists();
    if (has_slot[position]) packed.push_back(record);
  }
  records = std::move(packed);
}

void RecordPages::Shrink() {
  for (const uint64_t number : std::exchange(unchecked_, {})) {
    const auto it = pages_.find(number);
    if (it != pages_.end() && std::next(it) != pages_.end() &&
        it->second->used <= it->second->shrink_at()) {
      it->second->Repack(/*all=*/false);
    }
  }
}

size_t RecordPages::memory_bytes() const {
  size_t bytes = pages_.size() * (sizeof(Page) + sizeof(uint64_t) + sizeof(void*));
  for (const auto& [number, page] : pages_) bytes += page->records.capacity() * sizeof(ChunkRecord);
  return bytes;
}

}  // namespace ballast::master
