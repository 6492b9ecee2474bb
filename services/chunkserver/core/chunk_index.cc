// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/chunk_index.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/uuid.h"
#include "common/types/error.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/core/little_endian.h"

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
  if (!origins_.contains(chunk.handle)) shared_bytes_ += LinkedBytes(chunk.handle);
}

void ChunkIndex::Uncount(const Chunk& chunk) {
  --size_;
  corrupt_.erase(chunk.handle.value());
  if (chunk.place.packed()) return;
  --file_count_;
  bytes_on_disk_ -= ChunkFileBytesOnDisk(chunk.facts.length_bytes);
  if (!origins_.contains(chunk.handle)) shared_bytes_ -= LinkedBytes(chunk.handle);
}

bool ChunkIndex::HasOwnFile(ChunkHandle handle) const {
  return FindEntry(handle) != nullptr && !PlaceOf(handle).packed() && !origins_.contains(handle);
}

uint64_t ChunkIndex::LinkedBytes(ChunkHandle origin) const {
  const auto first = links_.lower_bound({origin, ChunkHandle(0)});
  return first == links_.end() || first->first != origin
             ? 0
             : ChunkFileBytesOnDisk(Find(first->second)->length_bytes);
}

void ChunkIndex::SetOrigin(ChunkHandle link, ChunkHandle origin) {
  ClearOrigin(link);
  if (!HasOwnFile(link)) return;
  shared_bytes_ -= LinkedBytes(link);
  origins_.emplace(link, origin);
  const bool is_shared = HasOwnFile(origin) || LinkedBytes(origin) > 0;
  links_.emplace(origin, link);
  if (is_shared) shared_bytes_ += LinkedBytes(origin);
}

void ChunkIndex::ClearOrigin(ChunkHandle link) {
  const std::optional<ChunkHandle> origin = OriginOf(link);
  if (!origin.has_value()) return;
  const uint64_t bytes = LinkedBytes(*origin);
  links_.erase({*origin, link});
  if (HasOwnFile(*origin) || LinkedBytes(*origin) > 0) shared_bytes_ -= bytes;
  origins_.erase(link);
  shared_bytes_ += LinkedBytes(link);
}

std::optional<ChunkHandle> ChunkIndex::OriginOf(ChunkHandle handle) const {
  const auto found = origins_.find(handle);
  return found == origins_.end() ? std::nullopt : std::optional(found->second);
}

std::vector<ChunkHandle> ChunkIndex::OtherNames(ChunkHandle handle) const {
  const ChunkHandle origin = OriginOf(handle).value_or(handle);
  std::vector<ChunkHandle> names;
  if (origin != handle && HasOwnFile(origin)) names.push_back(origin);
  for (auto link = links_.lower_bound({origin, ChunkHandle(0)});
       link != links_.end() && link->first == origin; ++link) {
    if (link->second != handle) names.push_back(link->second);
  }
  return names;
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
  if (place.packed() || facts.length_bytes != Find(handle)->length_bytes) ClearOrigin(handle);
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
  ClearOrigin(handle);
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

namespace {

constexpr absl::string_view kMagic = "BLSTCHNK";

// Offsets in the header page; all integers little-endian.
constexpr size_t kVersionAt = 8;
constexpr size_t kHeaderBytesAt = 12;
constexpr size_t kClusterAt = 16;  // 36 characters, then 4 zero bytes
constexpr size_t kClusterBytes = 36;
constexpr size_t kHandleAt = 56;
constexpr size_t kLengthAt = 64;
constexpr size_t kBlockBytesAt = 72;
constexpr size_t kBlockCountAt = 76;
constexpr size_t kChunkCrcAt = 80;
constexpr size_t kTableCrcAt = 84;
constexpr size_t kFlagsAt = 88;
constexpr size_t kReservedAt = 92;  // zero up to the header's checksum
constexpr size_t kHeaderCrcAt = kChunkHeaderBytes - 4;

using little_endian::Get;
using little_endian::Put;

absl::Status Damaged(absl::string_view text) {
  return MakeError(v1::REASON_CHECKSUM_MISMATCH, absl::StrCat("chunk file: ", text));
}

bool AllZero(absl::string_view bytes) {
  return std::ranges::all_of(bytes, [](char c) { return c == 0; });
}

}  // namespace

std::string EncodeChunkPrefix(const ChunkHeader& header) {
  CHECK(header.length_bytes >= 1 && header.length_bytes <= kChunkBytesMax) << header.length_bytes;
  CHECK(IsUuid(header.cluster_id)) << header.cluster_id;
  CHECK_NE(header.handle.value(), 0u);
  std::string out(kChunkPrefixBytes, '\0');
  for (size_t i = 0; i < header.blocks.size(); ++i) {
    Put(out, kChunkHeaderBytes + 4 * i, header.blocks[i].value);
  }
  const Crc32c table_crc = ComputeCrc32c(absl::string_view(out).substr(kChunkHeaderBytes));
  kMagic.copy(out.data(), kMagic.size());
  Put(out, kVersionAt, kChunkFormatVersion);
  Put(out, kHeaderBytesAt, static_cast<uint32_t>(kChunkHeaderBytes));
  header.cluster_id.copy(out.data() + kClusterAt, kClusterBytes);
  Put(out, kHandleAt, header.handle.value());
  Put(out, kLengthAt, uint64_t{header.length_bytes});
  Put(out, kBlockBytesAt, static_cast<uint32_t>(kBlockBytes));
  Put(out, kBlockCountAt, static_cast<uint32_t>(header.blocks.size()));
  Put(out, kChunkCrcAt, CombineBlocks(header.blocks, header.length_bytes).value);
  Put(out, kTableCrcAt, table_crc.value);
  Put(out, kFlagsAt, uint32_t{0});
  Put(out, kHeaderCrcAt, ComputeCrc32c(absl::string_view(out).substr(0, kHeaderCrcAt)).value);
  return out;
}

absl::StatusOr<ChunkHeader> DecodeChunkPrefix(absl::string_view prefix, uint64_t file_bytes) {
  if (prefix.size() < kChunkPrefixBytes) {
    return Damaged(absl::StrCat("only ", prefix.size(), " bytes, shorter than its header"));
  }
  if (prefix.substr(0, kMagic.size()) != kMagic) {
    return Damaged("invalid magic bytes");
  }
  // The checksum sits at the same place in every version, so that an unknown version is believed
  // only if it really was written.
  if (Get<uint32_t>(prefix, kHeaderCrcAt) != ComputeCrc32c(prefix.substr(0, kHeaderCrcAt)).value) {
    return Damaged("header checksum mismatch");
  }
  const uint32_t version = Get<uint32_t>(prefix, kVersionAt);
  if (version != kChunkFormatVersion) {
    return absl::FailedPreconditionError(absl::StrCat("chunk file: format version ", version,
                                                      ", this build supports only ",
                                                      kChunkFormatVersion));
  }
  // From here on a wrong field means that a wrong writer made it; it is refused all the same.
  ChunkHeader header;
  header.cluster_id = std::string(prefix.substr(kClusterAt, kClusterBytes));
  header.handle = ChunkHandle(Get<uint64_t>(prefix, kHandleAt));
  const uint64_t length = Get<uint64_t>(prefix, kLengthAt);
  if (Get<uint32_t>(prefix, kHeaderBytesAt) != kChunkHeaderBytes ||
      Get<uint32_t>(prefix, kBlockBytesAt) != kBlockBytes || Get<uint32_t>(prefix, kFlagsAt) != 0 ||
      !IsUuid(header.cluster_id) ||
      !AllZero(prefix.substr(kClusterAt + kClusterBytes, kHandleAt - kClusterAt - kClusterBytes)) ||
      !AllZero(prefix.substr(kReservedAt, kHeaderCrcAt - kReservedAt)) ||
      header.handle.value() == 0 || length < 1 || length > kChunkBytesMax ||
      Get<uint32_t>(prefix, kBlockCountAt) != BlockCount(length)) {
    return Damaged("a header field is out of range");
  }
  header.length_bytes = static_cast<uint32_t>(length);
  if (file_bytes != kChunkPrefixBytes + length) {
    return Damaged(absl::StrCat("it is ", file_bytes, " bytes long, its header says ",
                                kChunkPrefixBytes + length));
  }
  const absl::string_view table = prefix.substr(kChunkHeaderBytes, kChunkTableBytes);
  if (Get<uint32_t>(prefix, kTableCrcAt) != ComputeCrc32c(table).value) {
    return Damaged("block table checksum mismatch");
  }
  const uint64_t count = BlockCount(length);
  header.blocks.reserve(count);
  for (uint64_t i = 0; i < count; ++i) {
    header.blocks.push_back(Crc32c{Get<uint32_t>(table, 4 * i)});
  }
  header.crc32c = Crc32c{Get<uint32_t>(prefix, kChunkCrcAt)};
  if (!AllZero(table.substr(4 * count)) || header.crc32c != CombineBlocks(header.blocks, length)) {
    return Damaged("the block table does not match the chunk checksum");
  }
  return header;
}

absl::Status VerifyBlocks(const ChunkHeader& header, uint64_t first_block, absl::string_view data) {
  for (uint64_t block = first_block; !data.empty(); ++block) {
    CHECK_LT(block, header.blocks.size());
    const uint64_t bytes = BlockLength(header.length_bytes, block);
    CHECK_GE(data.size(), bytes);
    if (ComputeCrc32c(data.substr(0, bytes)) != header.blocks[block]) {
      return MakeError(
          v1::REASON_CHECKSUM_MISMATCH,
          absl::StrCat("chunk ", header.handle.ToString(), ": the stored bytes of block ", block,
                       " do not fit their checksum"));
    }
    data.remove_prefix(bytes);
  }
  return absl::OkStatus();
}

}  // namespace ballast::chunkserver
