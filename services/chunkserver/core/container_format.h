// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "common/base/crc.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/chunkserver/core/chunk_index.h"

namespace ballast::chunkserver {

// The file that holds many small chunks: a header, deletion marks, records, and an index once it is
// sealed. services/chunkserver/FORMATS.md specifies the bytes. Pure; decoders accept any input.

// The longest chunk in a container of format 1. It is one block, so its checksum is also its only
// block checksum.
inline constexpr uint64_t kPackedChunkBytesMax = kBlockBytes;
// Every record of a chunk ends at or before this offset.
// Small containers bound the scan after a crash, and the reserve for compaction on a full disk.
inline constexpr uint64_t kContainerBytesMax = MiB(8);
inline constexpr uint64_t kRecordHeaderBytes = 32;
inline constexpr uint64_t kRecordAlignmentBytes = 8;
// No two chunk records begin in the same aligned range of this size, which has one deletion mark.
inline constexpr uint64_t kRecordBytesMin = KiB(2);
inline constexpr uint64_t kMarkBytes = 4;
inline constexpr uint64_t kContainerHeaderBytes = KiB(4);
// The header and the deletion marks.
inline constexpr uint64_t kContainerPrefixBytes =
    kContainerHeaderBytes + kContainerBytesMax / kRecordBytesMin * kMarkBytes;
inline constexpr uint64_t kIndexEntryBytes = 20;
inline constexpr uint64_t kIndexTrailerBytes = 16;

// Longer chunks are *large* records, with a table of block checksums. They have containers of their
// own, of format 2.
inline constexpr uint64_t kLargeChunkBytesMax = MiB(4);
inline constexpr uint64_t kLargeContainerBytesMax = MiB(64);
inline constexpr uint64_t kLargeRecordAlignmentBytes = KiB(2);
inline constexpr uint64_t kLargeContainerFileBytesMax = kLargeContainerBytesMax + KiB(128);
constexpr bool IsLargeRecord(uint64_t length_bytes) { return length_bytes > kPackedChunkBytesMax; }

// The default of --pack-bytes.
inline constexpr uint64_t kPackBytesDefault = MiB(1);

// What the checksums of a container depend on besides its bytes.
struct ContainerKey {
  absl::string_view cluster_id;
  uint64_t id = 0;  // random, so that the data of a chunk cannot imitate a record
};

struct ContainerRecord {
  ChunkHandle handle;
  uint32_t offset_bytes = 0;  // of the record's header
  uint32_t length_bytes = 0;  // of the chunk: 1..kLargeChunkBytesMax
  Crc32c crc32c;
  friend bool operator==(const ContainerRecord&, const ContainerRecord&) = default;
};

std::string ContainerName(uint64_t id);
std::optional<uint64_t> ParseContainerName(absl::string_view name);

// The size of the record of a chunk, with header and padding.
uint64_t RecordBytes(uint64_t length_bytes);
// Of the chunk's first byte, from the start of its record.
uint64_t RecordDataOffset(uint64_t length_bytes);
// Where the record of such a chunk begins in a file that ends at `end_bytes`.
uint64_t NextRecordOffset(uint64_t end_bytes, uint64_t length_bytes);
// Whether a container can hold this record.
bool IsInRange(const ContainerRecord& record);

// The first kContainerPrefixBytes of a new container.
std::string EncodeContainerPrefix(const ContainerKey& key, bool large = false);

enum class ContainerHeader {
  kIntact,
  kDamaged,
  kForeign,  // intact, but of another cluster or id
  kNewer,    // intact, but of an unknown format version
};
ContainerHeader CheckContainerHeader(const ContainerKey& key, absl::string_view prefix);

// What precedes the data of a record. `blocks` is used only for a large one.
std::string EncodeRecordHead(const ContainerKey& key, const ContainerRecord& record,
                             absl::Span<const Crc32c> blocks);
// The block checksums of the large record that `bytes` begins with. None unless its header is exactly
// this record's, and they combine to its checksum.
std::optional<std::vector<Crc32c>> DecodeRecordBlocks(const ContainerKey& key,
                                                      const ContainerRecord& record,
                                                      absl::string_view bytes);
std::vector<Crc32c> ComputeBlocks(absl::string_view data);
void AppendRecord(const ContainerKey& key, const ContainerRecord& record, absl::string_view data,
                  std::string& out);
// The record that states that everything before `offset_bytes` has been synced.
std::string EncodeCommitRecord(const ContainerKey& key, uint32_t offset_bytes);
// Whether `bytes` begins with exactly this record's header and matching data.
bool IsRecordIntact(const ContainerKey& key, const ContainerRecord& record,
                    absl::string_view bytes);

uint64_t MarkOffset(const ContainerRecord& record);
std::string EncodeMark(const ContainerKey& key, const ContainerRecord& record);
// False also if the mark is damaged or `prefix` is too short.
bool IsMarkedDeleted(const ContainerKey& key, const ContainerRecord& record,
                     absl::string_view prefix);

// The index with its trailer.
std::string EncodeContainerIndex(const ContainerKey& key,
                                 absl::Span<const ContainerRecord> records);
// The size of the index that ends with this trailer; none if it is not a trailer.
std::optional<uint64_t> IndexBytes(absl::string_view trailer);
std::optional<std::vector<ContainerRecord>> DecodeContainerIndex(const ContainerKey& key,
                                                                 absl::string_view index);

struct ScannedRecord {
  ContainerRecord record;
  bool damaged = false;  // it was synced, and its data no longer matches
};
struct ContainerScan {
  std::vector<ScannedRecord> records;  // including deleted ones, without torn ones
  uint64_t unidentified_bytes = 0;     // synced, but in no record with an intact header
};
// Finds the records of a file without its index, also those behind damage. `tail` is the file from
// `begin_bytes` on, where the prefix, a record or a commit record has ended.
ContainerScan ScanContainer(const ContainerKey& key, absl::string_view tail, uint64_t begin_bytes);

// The records of a label file (services/chunkserver/FORMATS.md). Pure.

inline constexpr size_t kLabelRecordBytes = 128;

// INVALID_ARGUMENT unless the label describes a stripe of which `fragment` is a part.
absl::Status ValidateLabel(ChunkHandle fragment, const v1::StripeLabel& label);

// Requires: ValidateLabel.
std::string EncodeLabel(ChunkHandle fragment, const v1::StripeLabel& label);

// The fragment that a record is for, without checking it. Requires: kLabelRecordBytes.
ChunkHandle FragmentOfLabelRecord(absl::string_view record);

// Nothing if the record is damaged, or of an unknown version.
std::optional<v1::StripeLabel> DecodeLabel(absl::string_view record);

// The file that lists a store's chunks and containers: a header, and frames of entries that override
// earlier ones. services/chunkserver/FORMATS.md specifies the bytes. Pure; decoders accept any
// input.

inline constexpr uint64_t kIndexFileHeaderBytes = 64;
inline constexpr uint64_t kFrameHeaderBytes = 16;
inline constexpr uint64_t kFrameEntryBytes = 24;
inline constexpr size_t kFrameEntriesMax = 32768;
inline constexpr uint64_t kFrameBytesMax = kFrameHeaderBytes + kFrameEntriesMax * kFrameEntryBytes;

struct IndexedContainer {
  uint32_t number = 0;  // as in ChunkPlace
  uint64_t id = 0;
  uint32_t file_bytes = 0;  // the index has the records up to here
  bool active = false;      // more may have been appended
  bool sealed = false;
  bool large = false;
  uint32_t hole_bytes = 0;  // of file_bytes, which take no space on the disk
  friend bool operator==(const IndexedContainer&, const IndexedContainer&) = default;
};
struct RemovedContainer {
  uint32_t number = 0;
};
struct RemovedChunk {
  ChunkHandle handle;
};
// Follows each entry of a chunk that is a link.
struct IndexedLink {
  ChunkHandle handle;
  ChunkHandle origin;
};
// Of a chunk's state, only whether it is corrupt is stored.
using IndexEntry =
    std::variant<ChunkIndex::Chunk, RemovedChunk, IndexedContainer, RemovedContainer, IndexedLink>;

// What the entries so far amount to. A chunk may refer to a container that is not listed.
struct IndexContents {
  void Apply(const IndexEntry& entry);

  ChunkIndex chunks;
  std::map<uint32_t, IndexedContainer> containers;
  uint32_t last_number = 0;  // the highest that any entry has mentioned
  uint64_t file_bytes = 0;   // up to the end of the last intact frame
};

// `snapshot_bytes`: where the frames end that were written before the file got its name.
std::string EncodeIndexFileHeader(absl::string_view cluster_id, uint64_t snapshot_bytes);
// Returns snapshot_bytes. DATA_LOSS: damaged, of another cluster or of another version.
absl::StatusOr<uint64_t> DecodeIndexFileHeader(absl::string_view cluster_id,
                                               absl::string_view header);

// Requires 1 to kFrameEntriesMax entries.
std::string EncodeIndexFrame(uint64_t offset_bytes, absl::Span<const IndexEntry> entries);
// The entries of the frame that `bytes` begins with, if it is intact and belongs at this offset.
std::optional<std::vector<IndexEntry>> DecodeIndexFrame(uint64_t offset_bytes,
                                                        absl::string_view bytes);
// Whether the rest of a file, which does not begin with an intact frame, can be one interrupted append.
bool IsTornFrame(uint64_t offset_bytes, absl::string_view rest);

}  // namespace ballast::chunkserver
