// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/index_format.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kIndexFileMagic = "BLSTLIST";
constexpr uint32_t kIndexFileVersion = 1;
constexpr size_t kSnapshotBytesAt = 48;
constexpr size_t kIndexFileCrcAt = 60;

enum EntryKind : uint32_t {
  kChunkEntry = 1,
  kCorruptChunkEntry = 2,
  kRemovedChunkEntry = 3,
  kContainerEntry = 4,
  kRemovedContainerEntry = 5,
};
enum ContainerFlag : uint32_t { kActiveFlag = 1, kSealedFlag = 2, kLargeFlag = 4 };

struct EntryFields {
  uint32_t kind = 0;
  uint32_t number = 0;
  uint64_t id = 0;
  uint32_t length = 0;
  uint32_t crc_or_flags = 0;
  uint32_t offset = 0;
};

struct FieldsOfEntry {
  EntryFields operator()(const ChunkIndex::Chunk& chunk) const {
    return {chunk.facts.state == ReplicaState::kCorrupt ? kCorruptChunkEntry : kChunkEntry,
            chunk.place.container,
            chunk.handle.value(),
            chunk.facts.length_bytes,
            chunk.facts.crc32c.value,
            chunk.place.offset_bytes};
  }
  EntryFields operator()(const RemovedChunk& chunk) const {
    return {.kind = kRemovedChunkEntry, .id = chunk.handle.value()};
  }
  EntryFields operator()(const IndexedContainer& container) const {
    return {kContainerEntry, container.number, container.id, container.file_bytes,
            (container.active ? kActiveFlag : 0U) | (container.sealed ? kSealedFlag : 0U) |
                (container.large ? kLargeFlag : 0U)};
  }
  EntryFields operator()(const RemovedContainer& container) const {
    return {.kind = kRemovedContainerEntry, .number = container.number};
  }
};

std::optional<IndexEntry> DecodeEntry(absl::string_view in) {
  using little_endian::Get;
  const auto kind = Get<uint32_t>(in, 0) & 0xff;
  const auto number = Get<uint32_t>(in, 0) >> 8;
  const auto id = Get<uint64_t>(in, 4);
  const auto length = Get<uint32_t>(in, 12);
  const auto crc_or_flags = Get<uint32_t>(in, 16);
  const auto offset = Get<uint32_t>(in, 20);
  if (kind == kRemovedChunkEntry) return RemovedChunk{ChunkHandle(id)};
  if (kind == kRemovedContainerEntry) return RemovedContainer{number};
  if (kind == kContainerEntry && number != 0) {
    return IndexedContainer{number,
                            id,
                            length,
                            (crc_or_flags & kActiveFlag) != 0,
                            (crc_or_flags & kSealedFlag) != 0,
                            (crc_or_flags & kLargeFlag) != 0};
  }
  const bool in_range = number == 0 ? id != 0 && length <= kChunkBytesMax && offset == 0
                                    : IsInRange({ChunkHandle(id), offset, length, {}});
  if ((kind != kChunkEntry && kind != kCorruptChunkEntry) || !in_range) return std::nullopt;
  return ChunkIndex::Chunk{
      ChunkHandle(id),
      {length, Crc32c{crc_or_flags},
       kind == kChunkEntry ? ReplicaState::kUnverified : ReplicaState::kCorrupt},
      {number, offset}};
}

}  // namespace

void IndexContents::Apply(const IndexEntry& entry) {
  last_number = std::max(last_number, std::visit(FieldsOfEntry(), entry).number);
  if (const auto* chunk = std::get_if<ChunkIndex::Chunk>(&entry)) {
    if (!chunks.Insert(chunk->handle, chunk->facts, chunk->place)) {
      chunks.Move(chunk->handle, chunk->facts, chunk->place);
    }
  } else if (const auto* removed = std::get_if<RemovedChunk>(&entry)) {
    chunks.Erase(removed->handle);
  } else if (const auto* container = std::get_if<IndexedContainer>(&entry)) {
    containers[container->number] = *container;
  } else {
    containers.erase(std::get<RemovedContainer>(entry).number);
  }
}

std::string EncodeIndexFileHeader(absl::string_view cluster_id, uint64_t snapshot_bytes) {
  std::string out = absl::StrCat(kIndexFileMagic, "....", cluster_id);
  CHECK_EQ(out.size(), kSnapshotBytesAt);
  out.resize(kIndexFileHeaderBytes);
  little_endian::Put(out, kIndexFileMagic.size(), kIndexFileVersion);
  little_endian::Put(out, kSnapshotBytesAt, snapshot_bytes);
  little_endian::Put(out, kIndexFileCrcAt,
                     ComputeCrc32c(absl::string_view(out).substr(0, kIndexFileCrcAt)).value);
  return out;
}

absl::StatusOr<uint64_t> DecodeIndexFileHeader(absl::string_view cluster_id,
                                               absl::string_view header) {
  if (header.size() == kIndexFileHeaderBytes) {
    const auto snapshot_bytes = little_endian::Get<uint64_t>(header, kSnapshotBytesAt);
    if (header == EncodeIndexFileHeader(cluster_id, snapshot_bytes)) return snapshot_bytes;
  }
  return absl::DataLossError(
      "the header of the index is damaged, or of another cluster or version");
}

std::string EncodeIndexFrame(uint64_t offset_bytes, absl::Span<const IndexEntry> entries) {
  using little_endian::Put;
  CHECK(!entries.empty() && entries.size() <= kFrameEntriesMax);
  std::string out(kFrameHeaderBytes + entries.size() * kFrameEntryBytes, '\0');
  Put(out, 4, static_cast<uint32_t>(entries.size()));
  Put(out, 8, offset_bytes);
  size_t at = kFrameHeaderBytes;
  for (const IndexEntry& entry : entries) {
    const EntryFields fields = std::visit(FieldsOfEntry(), entry);
    Put(out, at, fields.kind | fields.number << 8);
    Put(out, at + 4, fields.id);
    Put(out, at + 12, fields.length);
    Put(out, at + 16, fields.crc_or_flags);
    Put(out, at + 20, fields.offset);
    at += kFrameEntryBytes;
  }
  Put(out, 0, ComputeCrc32c(absl::string_view(out).substr(4)).value);
  return out;
}

std::optional<std::vector<IndexEntry>> DecodeIndexFrame(uint64_t offset_bytes,
                                                        absl::string_view bytes) {
  using little_endian::Get;
  if (bytes.size() < kFrameHeaderBytes || Get<uint64_t>(bytes, 8) != offset_bytes) {
    return std::nullopt;
  }
  const uint64_t count = Get<uint32_t>(bytes, 4);
  const uint64_t end = kFrameHeaderBytes + count * kFrameEntryBytes;
  if (count == 0 || count > kFrameEntriesMax || end > bytes.size() ||
      Get<uint32_t>(bytes, 0) != ComputeCrc32c(bytes.substr(4, end - 4)).value) {
    return std::nullopt;
  }
  std::vector<IndexEntry> entries;
  entries.reserve(count);
  for (size_t at = kFrameHeaderBytes; at < end; at += kFrameEntryBytes) {
    const std::optional<IndexEntry> entry = DecodeEntry(bytes.substr(at, kFrameEntryBytes));
    if (!entry.has_value()) return std::nullopt;
    entries.push_back(*entry);
  }
  return entries;
}

bool IsTornFrame(uint64_t offset_bytes, absl::string_view rest) {
  if (rest.size() > kFrameBytesMax) return false;
  for (size_t at = kFrameHeaderBytes; at < rest.size(); at += 8) {
    if (DecodeIndexFrame(offset_bytes + at, rest.substr(at)).has_value()) return false;
  }
  return true;
}

}  // namespace ballast::chunkserver
