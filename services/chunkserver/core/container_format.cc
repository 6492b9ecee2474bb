// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/core/container_format.h"
#include "common/types/blocks.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "services/chunkserver/core/little_endian.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kContainerMagic = "BLSTPACK";
constexpr absl::string_view kIndexMagic = "BLSTINDX";
constexpr uint32_t kContainerVersion = 1;
constexpr uint32_t kLargeContainerVersion = 2;
constexpr size_t kContainerCrcAt = 56;

using little_endian::Get;

template <typename T>
void AppendInteger(std::string& out, T value) {
  for (size_t i = 0; i < sizeof(T); ++i) out.push_back(static_cast<char>(value >> (8 * i)));
}

std::string IdBytes(const ContainerKey& key) {
  std::string out;
  AppendInteger(out, key.id);
  return out;
}

uint32_t KeyedCrc(const ContainerKey& key, absl::string_view bytes) {
  return ExtendCrc32c(ExtendCrc32c(ComputeCrc32c(key.cluster_id), IdBytes(key)), bytes).value;
}

void AppendEntry(std::string& out, const ContainerRecord& record) {
  AppendInteger(out, record.handle.value());
  AppendInteger(out, record.offset_bytes);
  AppendInteger(out, record.length_bytes);
  AppendInteger(out, record.crc32c.value);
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

std::string EncodePrefix(const ContainerKey& key, uint32_t version) {
  std::string out(kContainerMagic);
  AppendInteger(out, version);
  absl::StrAppend(&out, key.cluster_id, IdBytes(key));
  CHECK_EQ(out.size(), kContainerCrcAt);
  AppendInteger(out, ComputeCrc32c(out).value);
  out.resize(kContainerPrefixBytes);
  return out;
}

std::string EncodeRecordHeader(const ContainerKey& key, const ContainerRecord& record) {
  std::string out = IdBytes(key);
  AppendEntry(out, record);
  AppendInteger(out, KeyedCrc(key, absl::string_view(out).substr(sizeof(key.id))));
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

std::string EncodeContainerPrefix(const ContainerKey& key) {
  return EncodePrefix(key, kContainerVersion);
}

std::string EncodeLargeContainerPrefix(const ContainerKey& key) {
  return EncodePrefix(key, kLargeContainerVersion);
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
    for (const Crc32c block : blocks) AppendInteger(out, block.value);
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
  AppendInteger(mark, KeyedCrc(key, entry) | 0x80000001U);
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
  AppendInteger(out, static_cast<uint32_t>(records.size()));
  AppendInteger(out, KeyedCrc(key, out));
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

ContainerScan ScanContainer(const ContainerKey& key, absl::string_view file) {
  return ScanContainerTail(key, absl::ClippedSubstr(file, kContainerPrefixBytes),
                           kContainerPrefixBytes);
}

ContainerScan ScanContainerTail(const ContainerKey& key, absl::string_view tail,
                                uint64_t begin_bytes) {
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

}  // namespace ballast::chunkserver
