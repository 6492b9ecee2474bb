// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/chunk_index.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "common/base/check.h"
#include "services/chunkserver/core/chunk_format.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kPageEntriesMax = 256;
// Pages grow by this many entries, because doubling would waste a quarter of the memory.
constexpr size_t kPageGrowthEntries = 8;
constexpr uint64_t kUpperHalf = ~uint64_t{0} << 32;

// The place of a packed chunk has 38 bits: whether it is large, its length - 1, its offset in units.
constexpr int kHighPlaceBits = 6;
constexpr int kLargeBit = 37;
struct PlaceLayout {
  int offset_bits;
  uint32_t unit_bytes;
};
constexpr PlaceLayout LayoutOf(bool large) {
  return large ? PlaceLayout{15, kLargeRecordAlignmentBytes}
               : PlaceLayout{20, kRecordAlignmentBytes};
}
static_assert(kContainerBytesMax / kRecordAlignmentBytes <= 1 << LayoutOf(false).offset_bits);
static_assert(kPackedChunkBytesMax <= 1 << (kLargeBit - LayoutOf(false).offset_bits));
static_assert(kLargeContainerBytesMax / kLargeRecordAlignmentBytes <=
              1 << LayoutOf(true).offset_bits);
static_assert(kLargeChunkBytesMax <= 1 << (kLargeBit - LayoutOf(true).offset_bits));

// The page that holds the handle if it is present, or end().
template <typename Pages>
auto PageOf(Pages& pages, uint64_t handle) {
  auto page = pages.upper_bound(handle);
  if (page == pages.begin()) return pages.end();
  --page;
  return (page->first & kUpperHalf) == (handle & kUpperHalf) ? page : pages.end();
}

template <typename Page>
auto LowerBoundIn(Page& page, uint64_t handle) {
  return std::partition_point(page.begin(), page.end(), [&](const auto& entry) {
    return entry.handle_low < static_cast<uint32_t>(handle);
  });
}

}  // namespace

uint64_t ChunkFileBytesOnDisk(uint64_t length_bytes) {
  return (kChunkPrefixBytes + length_bytes + KiB(4) - 1) / KiB(4) * KiB(4);
}

ChunkIndex::Entry ChunkIndex::Pack(const Chunk& chunk) {
  CHECK_LE(chunk.facts.length_bytes, kChunkBytesMax);
  Entry entry{.handle_low = static_cast<uint32_t>(chunk.handle.value()),
              .crc = chunk.facts.crc32c.value,
              .verified_s = chunk.verified_s,
              .state_and_container = static_cast<uint32_t>(chunk.facts.state) << 30,
              .length_and_offset = chunk.facts.length_bytes};
  if (chunk.place.packed()) {
    const uint64_t length = chunk.facts.length_bytes - 1;
    const bool large = IsLargeRecord(chunk.facts.length_bytes);
    const auto [offset_bits, unit_bytes] = LayoutOf(large);
    const uint32_t units = chunk.place.offset_bytes / unit_bytes;
    CHECK(length < kLargeChunkBytesMax && chunk.place.container <= ChunkPlace::kContainerMax &&
          units >> offset_bits == 0 && chunk.place.offset_bytes % unit_bytes == 0);
    const uint64_t bits = uint64_t{large} << kLargeBit | length << offset_bits | units;
    entry.state_and_container |=
        chunk.place.container << kHighPlaceBits | static_cast<uint32_t>(bits >> 32);
    entry.length_and_offset = static_cast<uint32_t>(bits);
  }
  return entry;
}

ChunkIndex::Chunk ChunkIndex::Unpack(uint64_t page_key, const Entry& entry) {
  Chunk chunk;
  chunk.handle = ChunkHandle((page_key & kUpperHalf) | entry.handle_low);
  chunk.verified_s = entry.verified_s;
  chunk.facts.length_bytes = entry.length_and_offset;
  chunk.facts.crc32c = Crc32c{entry.crc};
  chunk.facts.state = static_cast<ReplicaState>(entry.state_and_container >> 30);
  chunk.place.container = entry.state_and_container >> kHighPlaceBits & ChunkPlace::kContainerMax;
  if (chunk.place.packed()) {
    const uint64_t bits = uint64_t{entry.state_and_container % (1U << kHighPlaceBits)} << 32 |
                          entry.length_and_offset;
    const auto [offset_bits, unit_bytes] = LayoutOf(bits >> kLargeBit != 0);
    chunk.facts.length_bytes =
        static_cast<uint32_t>(bits % (uint64_t{1} << kLargeBit) >> offset_bits) + 1;
    chunk.place.offset_bytes = entry.length_and_offset % (1U << offset_bits) * unit_bytes;
  }
  return chunk;
}

const ChunkIndex::Entry* ChunkIndex::FindEntry(ChunkHandle handle) const {
  const auto page = PageOf(pages_, handle.value());
  if (page == pages_.end()) return nullptr;
  const auto entry = LowerBoundIn(page->second, handle.value());
  return entry != page->second.end() && entry->handle_low == static_cast<uint32_t>(handle.value())
             ? &*entry
             : nullptr;
}

ChunkIndex::Entry* ChunkIndex::FindEntry(ChunkHandle handle) {
  return const_cast<Entry*>(std::as_const(*this).FindEntry(handle));
}

void ChunkIndex::Count(const Chunk& chunk) {
  ++size_;
  if (chunk.facts.state == ReplicaState::kCorrupt) corrupt_.insert(chunk.handle.value());
  if (chunk.place.packed()) return;
  ++file_count_;
  bytes_on_disk_ += ChunkFileBytesOnDisk(chunk.facts.length_bytes);
}

void ChunkIndex::Uncount(const Chunk& chunk) {
  --size_;
  corrupt_.erase(chunk.handle.value());
  if (chunk.place.packed()) return;
  --file_count_;
  bytes_on_disk_ -= ChunkFileBytesOnDisk(chunk.facts.length_bytes);
}

bool ChunkIndex::Insert(ChunkHandle handle, const ReplicaFacts& facts) {
  return Insert(handle, facts, ChunkPlace());
}

bool ChunkIndex::Insert(ChunkHandle handle, const ReplicaFacts& facts, ChunkPlace place) {
  const uint64_t value = handle.value();
  auto page = PageOf(pages_, value);
  if (page == pages_.end()) page = pages_.try_emplace(value & kUpperHalf).first;
  auto position = LowerBoundIn(page->second, value);
  if (position != page->second.end() && position->handle_low == static_cast<uint32_t>(value)) {
    return false;
  }
  if (Page& full = page->second; full.size() == kPageEntriesMax) {
    const auto middle = full.begin() + kPageEntriesMax / 2;
    const uint64_t key = (value & kUpperHalf) | middle->handle_low;
    const auto upper = pages_.try_emplace(key, middle, full.end()).first;
    full = Page(full.begin(), middle);
    if (value >= key) page = upper;
    position = LowerBoundIn(page->second, value);
  }
  Page& entries = page->second;
  const auto index = position - entries.begin();
  if (entries.size() == entries.capacity()) entries.reserve(entries.size() + kPageGrowthEntries);
  const Chunk chunk{.handle = handle, .facts = facts, .place = place};
  entries.insert(entries.begin() + index, Pack(chunk));
  Count(chunk);
  return true;
}

void ChunkIndex::Move(ChunkHandle handle, const ReplicaFacts& facts, ChunkPlace place) {
  Entry* const entry = FindEntry(handle);
  CHECK(entry != nullptr) << handle;
  Uncount(Unpack(handle.value(), *entry));
  const Chunk chunk{handle, facts, place, entry->verified_s};
  *entry = Pack(chunk);
  Count(chunk);
}

bool ChunkIndex::SetState(ChunkHandle handle, ReplicaState state) {
  const Entry* const entry = FindEntry(handle);
  if (entry == nullptr) {
    return false;
  }
  Chunk chunk = Unpack(handle.value(), *entry);
  chunk.facts.state = state;
  Move(handle, chunk.facts, chunk.place);
  return true;
}

bool ChunkIndex::SetVerified(ChunkHandle handle, uint32_t at_s) {
  return SetState(handle, ReplicaState::kVerified) && SetTime(handle, at_s);
}

bool ChunkIndex::SetTime(ChunkHandle handle, uint32_t at_s) {
  Entry* const entry = FindEntry(handle);
  if (entry == nullptr) {
    return false;
  }
  entry->verified_s = at_s;
  return true;
}

std::vector<ChunkHandle> ChunkIndex::Corrupt(size_t chunks_max) const {
  std::vector<ChunkHandle> out;
  for (auto it = corrupt_.begin(); it != corrupt_.end() && out.size() < chunks_max; ++it) {
    out.emplace_back(*it);
  }
  return out;
}

void ChunkIndex::MergeWithNext(Pages::iterator page) {
  const auto next = std::next(page);
  if (next == pages_.end() || (next->first & kUpperHalf) != (page->first & kUpperHalf) ||
      page->second.size() + next->second.size() > kPageEntriesMax * 3 / 4) {
    return;
  }
  page->second.reserve(page->second.size() + next->second.size());
  page->second.insert(page->second.end(), next->second.begin(), next->second.end());
  pages_.erase(next);
}

bool ChunkIndex::Erase(ChunkHandle handle) {
  const Entry* const entry = FindEntry(handle);
  if (entry == nullptr) {
    return false;
  }
  Uncount(Unpack(handle.value(), *entry));
  const auto page = PageOf(pages_, handle.value());
  Page& entries = page->second;
  entries.erase(entries.begin() + (entry - entries.data()));
  if (entries.empty()) {
    pages_.erase(page);
    return true;
  }
  if (entries.capacity() - entries.size() > kPageGrowthEntries) entries.shrink_to_fit();
  MergeWithNext(page);
  if (page != pages_.begin()) MergeWithNext(std::prev(page));
  return true;
}

std::optional<ReplicaFacts> ChunkIndex::Find(ChunkHandle handle) const {
  const Entry* const entry = FindEntry(handle);
  if (entry == nullptr) {
    return std::nullopt;
  }
  return Unpack(handle.value(), *entry).facts;
}

ChunkPlace ChunkIndex::PlaceOf(ChunkHandle handle) const {
  const Entry* const entry = FindEntry(handle);
  return entry == nullptr ? ChunkPlace() : Unpack(handle.value(), *entry).place;
}

void ChunkIndex::VisitFrom(uint64_t first, absl::FunctionRef<bool(const Chunk&)> visit) const {
  auto page = PageOf(pages_, first);
  if (page == pages_.end()) page = pages_.upper_bound(first);
  for (; page != pages_.end(); ++page) {
    const Page& entries = page->second;
    auto entry = page->first <= first ? LowerBoundIn(entries, first) : entries.begin();
    for (; entry != entries.end(); ++entry) {
      if (!visit(Unpack(page->first, *entry))) return;
    }
  }
}

void ChunkIndex::VisitChunks(ChunkHandle after, absl::FunctionRef<bool(const Chunk&)> visit) const {
  if (after.value() < std::numeric_limits<uint64_t>::max()) VisitFrom(after.value() + 1, visit);
}

void ChunkIndex::VisitShard(ShardId shard, uint64_t from,
                            absl::FunctionRef<bool(ChunkHandle, const ReplicaFacts&)> visit) const {
  VisitFrom(ChunkHandle(shard, from).value(), [&](const Chunk& chunk) {
    return chunk.handle.shard() == shard && visit(chunk.handle, chunk.facts);
  });
}

void ChunkIndex::Visit(ChunkHandle after,
                       absl::FunctionRef<bool(ChunkHandle, const ReplicaFacts&)> visit) const {
  VisitChunks(after, [&](const Chunk& chunk) { return visit(chunk.handle, chunk.facts); });
}

void ChunkIndex::VisitVerifications(
    ChunkHandle after,
    absl::FunctionRef<bool(ChunkHandle, const ReplicaFacts&, uint32_t)> visit) const {
  VisitChunks(after, [&](const Chunk& chunk) {
    return visit(chunk.handle, chunk.facts, chunk.verified_s);
  });
}

}  // namespace ballast::chunkserver
