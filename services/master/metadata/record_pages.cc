// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/record_pages.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"

namespace ballast::master {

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
