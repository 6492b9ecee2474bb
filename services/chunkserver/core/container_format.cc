// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/container_format.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/types/chunks/blocks.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/error.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kContainerMagic = "BLSTPACK";
constexpr absl::string_view kIndexMagic = "BLSTINDX";
constexpr uint32_t kContainerVersion = 1;
constexpr uint32_t kLargeContainerVersion = 2;
constexpr size_t kContainerCrcAt = 56;

using little_endian::Append;
using little_endian::Get;
using little_endian::Put;

std::string IdBytes(const ContainerKey& key) {
  std::string out;
  Append(out, key.id);
  return out;
}

uint32_t KeyedCrc(const ContainerKey& key, absl::string_view bytes) {
  return ExtendCrc32c(ExtendCrc32c(ComputeCrc32c(key.cluster_id), IdBytes(key)), bytes).value;
}

void AppendEntry(std::string& out, const ContainerRecord& record) {
  Append(out, record.handle.value());
  Append(out, record.offset_bytes);
  Append(out, record.length_bytes);
  Append(out, record.crc32c.value);
}

ContainerRecord EntryAt(absl::string_view in, size_t at) {
  return {.handle = ChunkHandle(Get<uint64_t>(in, at)),
          .offset_bytes = Get<uint32_t>(in, at + 8),
          .length_bytes = Get<uint32_t>(in, at + 12),
          .crc32c = Crc32c{Get<uint32_t>(in, at + 16)}};
}

uint64_t RoundUp(uint64_t bytes, uint64_t unit) { return (bytes + unit - 1) / unit * unit; }

uint64_t AlignmentOf(uint64_t length_bytes) {
  return IsLargeRecord(length_bytes) ? kLargeRecordAlignmentBytes : kRecordAlignmentBytes;
}

// No two records of such a length begin in the same aligned range of this size.
uint64_t MarkRangeOf(uint64_t length_bytes) {
  return IsLargeRecord(length_bytes) ? kBlockBytes : kRecordBytesMin;
}

std::string EncodeRecordHeader(const ContainerKey& key, const ContainerRecord& record) {
  std::string out = IdBytes(key);
  AppendEntry(out, record);
  Append(out, KeyedCrc(key, absl::string_view(out).substr(sizeof(key.id))));
  return out;
}

}  // namespace

std::string ContainerName(uint64_t id) { return absl::StrFormat("%016x", id); }

std::optional<uint64_t> ParseContainerName(absl::string_view name) {
  uint64_t id = 0;
  if (!absl::SimpleHexAtoi(name, &id) || ContainerName(id) != name) return std::nullopt;
  return id;
}

uint64_t RecordDataOffset(uint64_t length_bytes) {
  return kRecordHeaderBytes + (IsLargeRecord(length_bytes) ? 4 * BlockCount(length_bytes) : 0);
}

uint64_t RecordBytes(uint64_t length_bytes) {
  return std::max(kRecordBytesMin,
                  RoundUp(RecordDataOffset(length_bytes) + length_bytes, kRecordAlignmentBytes));
}

uint64_t NextRecordOffset(uint64_t end_bytes, uint64_t length_bytes) {
  return RoundUp(end_bytes, AlignmentOf(length_bytes));
}

bool IsInRange(const ContainerRecord& record) {
  return record.handle.value() != 0 && record.length_bytes >= 1 &&
         record.length_bytes <= kLargeChunkBytesMax &&
         record.offset_bytes >= kContainerPrefixBytes &&
         record.offset_bytes % AlignmentOf(record.length_bytes) == 0 &&
         record.offset_bytes + RecordBytes(record.length_bytes) <=
             (IsLargeRecord(record.length_bytes) ? kLargeContainerBytesMax : kContainerBytesMax);
}

std::string EncodeContainerPrefix(const ContainerKey& key, bool large) {
  std::string out(kContainerMagic);
  Append(out, large ? kLargeContainerVersion : kContainerVersion);
  absl::StrAppend(&out, key.cluster_id, IdBytes(key));
  CHECK_EQ(out.size(), kContainerCrcAt);
  Append(out, ComputeCrc32c(out).value);
  out.resize(kContainerPrefixBytes);
  return out;
}

ContainerHeader CheckContainerHeader(const ContainerKey& key, absl::string_view prefix) {
  if (prefix.size() < kContainerCrcAt + 4 || !absl::StartsWith(prefix, kContainerMagic) ||
      Get<uint32_t>(prefix, kContainerCrcAt) !=
          ComputeCrc32c(prefix.substr(0, kContainerCrcAt)).value) {
    return ContainerHeader::kDamaged;
  }
  if (const auto version = Get<uint32_t>(prefix, kContainerMagic.size());
      version != kContainerVersion && version != kLargeContainerVersion) {
    return ContainerHeader::kNewer;
  }
  return absl::EndsWith(prefix.substr(0, kContainerCrcAt),
                        absl::StrCat(key.cluster_id, IdBytes(key)))
             ? ContainerHeader::kIntact
             : ContainerHeader::kForeign;
}

std::string EncodeRecordHead(const ContainerKey& key, const ContainerRecord& record,
                             absl::Span<const Crc32c> blocks) {
  CHECK(IsInRange(record)) << record.handle;
  std::string out = EncodeRecordHeader(key, record);
  if (IsLargeRecord(record.length_bytes)) {
    CHECK_EQ(blocks.size(), BlockCount(record.length_bytes));
    for (const Crc32c block : blocks) Append(out, block.value);
  }
  return out;
}

std::optional<std::vector<Crc32c>> DecodeRecordBlocks(const ContainerKey& key,
                                                      const ContainerRecord& record,
                                                      absl::string_view bytes) {
  CHECK(IsLargeRecord(record.length_bytes));
  const uint64_t end = RecordDataOffset(record.length_bytes);
  if (bytes.size() < end || !absl::StartsWith(bytes, EncodeRecordHeader(key, record))) {
    return std::nullopt;
  }
  std::vector<Crc32c> blocks;
  for (size_t at = kRecordHeaderBytes; at < end; at += 4) {
    blocks.push_back(Crc32c{Get<uint32_t>(bytes, at)});
  }
  if (CombineBlocks(blocks, record.length_bytes) != record.crc32c) return std::nullopt;
  return blocks;
}

std::vector<Crc32c> ComputeBlocks(absl::string_view data) {
  std::vector<Crc32c> blocks;
  for (size_t at = 0; at < data.size(); at += kBlockBytes) {
    blocks.push_back(ComputeCrc32c(data.substr(at, kBlockBytes)));
  }
  return blocks;
}

void AppendRecord(const ContainerKey& key, const ContainerRecord& record, absl::string_view data,
                  std::string& out) {
  CHECK_EQ(data.size(), record.length_bytes);
  const size_t end = out.size() + RecordBytes(data.size());
  out.append(EncodeRecordHead(
      key, record, IsLargeRecord(data.size()) ? ComputeBlocks(data) : std::vector<Crc32c>()));
  out.append(data.data(), data.size()).resize(end);
}

std::string EncodeCommitRecord(const ContainerKey& key, uint32_t offset_bytes) {
  return EncodeRecordHeader(
      key,
      {.handle = ChunkHandle(0), .offset_bytes = offset_bytes, .length_bytes = 0, .crc32c = {}});
}

bool IsRecordIntact(const ContainerKey& key, const ContainerRecord& record,
                    absl::string_view bytes) {
  const absl::string_view data =
      absl::ClippedSubstr(bytes, RecordDataOffset(record.length_bytes), record.length_bytes);
  if (data.size() != record.length_bytes) return false;
  return IsLargeRecord(record.length_bytes)
             ? DecodeRecordBlocks(key, record, bytes) == ComputeBlocks(data)
             : absl::StartsWith(bytes, EncodeRecordHeader(key, record)) &&
                   ComputeCrc32c(data) == record.crc32c;
}

uint64_t MarkOffset(const ContainerRecord& record) {
  return kContainerHeaderBytes +
         record.offset_bytes / MarkRangeOf(record.length_bytes) * kMarkBytes;
}

std::string EncodeMark(const ContainerKey& key, const ContainerRecord& record) {
  std::string entry;
  AppendEntry(entry, record);
  std::string mark;
  // Two bits are set, so that no single flipped bit turns zeros into a mark.
  Append(mark, KeyedCrc(key, entry) | 0x80000001U);
  return mark;
}

bool IsMarkedDeleted(const ContainerKey& key, const ContainerRecord& record,
                     absl::string_view prefix) {
  const uint64_t at = MarkOffset(record);
  return at + kMarkBytes <= prefix.size() && Get<uint32_t>(prefix, at) != 0 &&
         prefix.substr(at, kMarkBytes) == EncodeMark(key, record);
}

std::string EncodeContainerIndex(const ContainerKey& key,
                                 absl::Span<const ContainerRecord> records) {
  std::string out;
  for (const ContainerRecord& record : records) AppendEntry(out, record);
  absl::StrAppend(&out, kIndexMagic);
  Append(out, static_cast<uint32_t>(records.size()));
  Append(out, KeyedCrc(key, out));
  return out;
}

std::optional<uint64_t> IndexBytes(absl::string_view trailer) {
  if (trailer.size() != kIndexTrailerBytes || !absl::StartsWith(trailer, kIndexMagic)) {
    return std::nullopt;
  }
  const uint64_t count = Get<uint32_t>(trailer, kIndexMagic.size());
  if (count > kContainerBytesMax / kRecordBytesMin) return std::nullopt;
  return count * kIndexEntryBytes + kIndexTrailerBytes;
}

std::optional<std::vector<ContainerRecord>> DecodeContainerIndex(const ContainerKey& key,
                                                                 absl::string_view index) {
  if (index.size() < kIndexTrailerBytes) return std::nullopt;
  const size_t trailer_at = index.size() - kIndexTrailerBytes;
  const size_t crc_at = index.size() - 4;
  if (IndexBytes(index.substr(trailer_at)) != index.size() ||
      Get<uint32_t>(index, crc_at) != KeyedCrc(key, index.substr(0, crc_at))) {
    return std::nullopt;
  }
  std::vector<ContainerRecord> records;
  uint64_t end = 0;
  for (size_t at = 0; at < trailer_at; at += kIndexEntryBytes) {
    const ContainerRecord& record = records.emplace_back(EntryAt(index, at));
    if (!IsInRange(record) || record.offset_bytes < end) return std::nullopt;
    end = record.offset_bytes + RecordBytes(record.length_bytes);
  }
  return records;
}

ContainerScan ScanContainer(const ContainerKey& key, absl::string_view tail, uint64_t begin_bytes) {
  const std::string marker = IdBytes(key);
  ContainerScan scan;
  uint64_t synced_bytes = 0;
  uint64_t skipped_bytes = 0;
  uint64_t end = begin_bytes;  // of the last record found
  for (size_t found = tail.find(marker);
       found != absl::string_view::npos && found + kRecordHeaderBytes <= tail.size();
       found = tail.find(marker, std::max<size_t>(found + 1, end - begin_bytes))) {
    const uint64_t at = begin_bytes + found;
    const absl::string_view header = tail.substr(found, kRecordHeaderBytes);
    const ContainerRecord record = EntryAt(header, marker.size());
    const bool is_commit = header == EncodeCommitRecord(key, static_cast<uint32_t>(at));
    if (!is_commit && (record.offset_bytes != at || !IsInRange(record) ||
                       header != EncodeRecordHeader(key, record))) {
      continue;
    }
    // A shorter gap is alignment or a damaged commit record, and held no chunk.
    if (at - end >= MarkRangeOf(record.length_bytes)) skipped_bytes += at - end;
    if (is_commit) {
      synced_bytes = at;
      scan.unidentified_bytes = skipped_bytes;
      end = at + kRecordHeaderBytes;
    } else {
      scan.records.push_back({record, !IsRecordIntact(key, record, tail.substr(found))});
      end = at + RecordBytes(record.length_bytes);
    }
  }
  std::erase_if(scan.records, [&](const ScannedRecord& found) {
    return found.damaged && found.record.offset_bytes >= synced_bytes;
  });
  return scan;
}

namespace {

constexpr uint8_t kLabelVersion = 1;
constexpr size_t kLabelChunkAt = 8;
constexpr size_t kLabelFirstAt = 16;
constexpr size_t kLabelLengthAt = 24;
constexpr size_t kLabelVersionAt = 28;
constexpr size_t kLabelDataAt = 29;
constexpr size_t kLabelParityAt = 30;
constexpr size_t kLabelChecksumsAt = 32;
constexpr size_t kLabelCrcAt = kLabelRecordBytes - 4;
static_assert(kLabelChecksumsAt + size_t{4} * kFragmentsMax <= kLabelCrcAt);

}  // namespace

absl::Status ValidateLabel(ChunkHandle fragment, const v1::StripeLabel& label) {
  const StripeGeometry geometry{ErasureProfile::Of(label), label.length_bytes()};
  const bool valid = geometry.valid() &&
                     static_cast<uint32_t>(label.crc32c_size()) == geometry.profile.fragments() &&
                     fragment.value() - label.first_fragment() < geometry.profile.fragments() &&
                     ChunkHandle(label.chunk_handle()).shard() == fragment.shard();
  return valid ? absl::OkStatus() : InvalidArgument("the label does not describe this fragment");
}

std::string EncodeLabel(ChunkHandle fragment, const v1::StripeLabel& label) {
  std::string record(kLabelRecordBytes, '\0');
  Put<uint64_t>(record, 0, fragment.value());
  Put<uint64_t>(record, kLabelChunkAt, label.chunk_handle());
  Put<uint64_t>(record, kLabelFirstAt, label.first_fragment());
  Put<uint32_t>(record, kLabelLengthAt, label.length_bytes());
  record[kLabelVersionAt] = kLabelVersion;
  record[kLabelDataAt] = static_cast<char>(label.data_fragments());
  record[kLabelParityAt] = static_cast<char>(label.parity_fragments());
  size_t at = kLabelChecksumsAt;
  for (const uint32_t crc32c : label.crc32c()) {
    Put<uint32_t>(record, at, crc32c);
    at += 4;
  }
  Put<uint32_t>(record, kLabelCrcAt, ComputeCrc32c({record.data(), kLabelCrcAt}).value);
  return record;
}

ChunkHandle FragmentOfLabelRecord(absl::string_view record) {
  return ChunkHandle(Get<uint64_t>(record, 0));
}

std::optional<v1::StripeLabel> DecodeLabel(absl::string_view record) {
  if (record.size() != kLabelRecordBytes || record[kLabelVersionAt] != kLabelVersion ||
      Get<uint32_t>(record, kLabelCrcAt) != ComputeCrc32c(record.substr(0, kLabelCrcAt)).value) {
    return std::nullopt;
  }
  v1::StripeLabel label;
  label.set_chunk_handle(Get<uint64_t>(record, kLabelChunkAt));
  label.set_first_fragment(Get<uint64_t>(record, kLabelFirstAt));
  label.set_length_bytes(Get<uint32_t>(record, kLabelLengthAt));
  label.set_data_fragments(static_cast<uint8_t>(record[kLabelDataAt]));
  label.set_parity_fragments(static_cast<uint8_t>(record[kLabelParityAt]));
  const size_t count = std::min<size_t>(ErasureProfile::Of(label).fragments(), kFragmentsMax);
  for (size_t i = 0; i < count; ++i)
    label.add_crc32c(Get<uint32_t>(record, kLabelChecksumsAt + 4 * i));
  if (!ValidateLabel(FragmentOfLabelRecord(record), label).ok()) return std::nullopt;
  return label;
}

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
  kLinkEntry = 6,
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
    return {kContainerEntry,
            container.number,
            container.id,
            container.file_bytes,
            (container.active ? kActiveFlag : 0U) | (container.sealed ? kSealedFlag : 0U) |
                (container.large ? kLargeFlag : 0U),
            container.hole_bytes};
  }
  EntryFields operator()(const RemovedContainer& container) const {
    return {.kind = kRemovedContainerEntry, .number = container.number};
  }
  EntryFields operator()(const IndexedLink& link) const {
    return {.kind = kLinkEntry,
            .id = link.handle.value(),
            .length = static_cast<uint32_t>(link.origin.value()),
            .crc_or_flags = static_cast<uint32_t>(link.origin.value() >> 32)};
  }
};

std::optional<IndexEntry> DecodeEntry(absl::string_view in) {
  const auto kind = Get<uint32_t>(in, 0) & 0xff;
  const auto number = Get<uint32_t>(in, 0) >> 8;
  const auto id = Get<uint64_t>(in, 4);
  const auto length = Get<uint32_t>(in, 12);
  const auto crc_or_flags = Get<uint32_t>(in, 16);
  const auto offset = Get<uint32_t>(in, 20);
  if (kind == kRemovedChunkEntry) return RemovedChunk{ChunkHandle(id)};
  if (kind == kRemovedContainerEntry) return RemovedContainer{number};
  if (kind == kLinkEntry) return IndexedLink{ChunkHandle(id), ChunkHandle(Get<uint64_t>(in, 12))};
  if (kind == kContainerEntry && number != 0) {
    return IndexedContainer{number,
                            id,
                            length,
                            (crc_or_flags & kActiveFlag) != 0,
                            (crc_or_flags & kSealedFlag) != 0,
                            (crc_or_flags & kLargeFlag) != 0,
                            std::min(offset, length)};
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
    if (chunks.OriginOf(chunk->handle).has_value()) chunks.Erase(chunk->handle);
    if (!chunks.Insert(chunk->handle, chunk->facts, chunk->place)) {
      chunks.Move(chunk->handle, chunk->facts, chunk->place);
    }
  } else if (const auto* link = std::get_if<IndexedLink>(&entry)) {
    chunks.SetOrigin(link->handle, link->origin);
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
  Put(out, kIndexFileMagic.size(), kIndexFileVersion);
  Put(out, kSnapshotBytesAt, snapshot_bytes);
  Put(out, kIndexFileCrcAt, ComputeCrc32c(absl::string_view(out).substr(0, kIndexFileCrcAt)).value);
  return out;
}

absl::StatusOr<uint64_t> DecodeIndexFileHeader(absl::string_view cluster_id,
                                               absl::string_view header) {
  if (header.size() == kIndexFileHeaderBytes) {
    const auto snapshot_bytes = Get<uint64_t>(header, kSnapshotBytesAt);
    if (header == EncodeIndexFileHeader(cluster_id, snapshot_bytes)) return snapshot_bytes;
  }
  return absl::DataLossError(
      "the header of the index is damaged, or of another cluster or version");
}

std::string EncodeIndexFrame(uint64_t offset_bytes, absl::Span<const IndexEntry> entries) {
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
