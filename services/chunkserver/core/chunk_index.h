// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/types/chunks/blocks.h"
#include "common/types/ids.h"
#include "common/types/limits.h"

namespace ballast::chunkserver {

enum class ReplicaState : uint8_t {
  kUnverified = 0,  // its header is whole; the data were not read since this server's start
  kVerified = 1,  // all of its bytes were read from the disk and checked since this server's start
  kCorrupt = 2,   // a check failed, or the disk cannot read it; kept, never served
};

// What is known of a replica without opening its file.
struct ReplicaFacts {
  uint32_t length_bytes = 0;
  Crc32c crc32c;  // of the whole chunk
  ReplicaState state = ReplicaState::kUnverified;
  friend bool operator==(const ReplicaFacts&, const ReplicaFacts&) = default;
};

// Where a replica is stored: in a container, or in a file of its own.
struct ChunkPlace {
  static constexpr uint32_t kContainerMax = (1 << 24) - 1;
  uint32_t container = 0;     // a number that is valid in this process; 0: a file of its own
  uint32_t offset_bytes = 0;  // of its record
  bool packed() const { return container != 0; }
  friend bool operator==(const ChunkPlace&, const ChunkPlace&) = default;
};

// The chunks on this server, by handle and thus by shard. About 21 bytes a chunk, and 50 more for a link.
//
// A *link* is a further name of a chunk file. Its *origin* is the handle for which that file was written.
//
// Concurrency: none; its owner serialises. Pure.
class ChunkIndex {
 public:
  // Adds a chunk; false if it is there already, which is then unchanged.
  // Requires length_bytes <= kChunkBytesMax, and of a packed chunk the limits of core/container_format.h.
  bool Insert(ChunkHandle handle, const ReplicaFacts& facts, ChunkPlace place = {});
  // Replaces the facts and the place, and keeps the time. A link that is packed ceases to be one. Requires that the chunk is there.
  void Move(ChunkHandle handle, const ReplicaFacts& facts, ChunkPlace place);
  // Not packed() if there is no such chunk.
  ChunkPlace PlaceOf(ChunkHandle handle) const;
  // False if there is no such chunk.
  bool SetState(ChunkHandle handle, ReplicaState state);
  // Its state is verified, since `at_s` by the owner's clock. False if there is no such chunk.
  bool SetVerified(ChunkHandle handle, uint32_t at_s);
  // Its bytes were looked at last, or came, at `at_s`; the state stays. False likewise.
  bool SetTime(ChunkHandle handle, uint32_t at_s);
  bool Erase(ChunkHandle handle);
  std::optional<ReplicaFacts> Find(ChunkHandle handle) const;

  // Makes a chunk file a link. Does nothing if it is unknown or packed. A link of unknown origin names itself.
  void SetOrigin(ChunkHandle link, ChunkHandle origin);
  // None unless it is a link.
  std::optional<ChunkHandle> OriginOf(ChunkHandle handle) const;
  // The other chunks whose file has the same origin. An origin that was stored again counts, though its file is new.
  std::vector<ChunkHandle> OtherNames(ChunkHandle handle) const;
  uint64_t link_count() const { return origins_.size(); }
  // The part of bytes_on_disk() that those chunks do not take, because they share a file.
  uint64_t shared_bytes() const { return shared_bytes_; }

  // Calls `visit` in ascending order for the chunks of the shard from sequence `from` on, until it
  // returns false.
  void VisitShard(ShardId shard, uint64_t from,
                  absl::FunctionRef<bool(ChunkHandle, const ReplicaFacts&)> visit) const;

  struct Chunk {
    ChunkHandle handle;
    ReplicaFacts facts;
    ChunkPlace place;
    uint32_t verified_s = 0;  // the time of SetVerified or SetTime; 0 if there was none
  };
  // The same for all chunks with handles above `after`.
  void VisitChunks(ChunkHandle after, absl::FunctionRef<bool(const Chunk&)> visit) const;

  uint64_t size() const { return size_; }
  // How many chunks have a file of their own.
  uint64_t file_count() const { return file_count_; }
  uint64_t corrupt_count() const { return corrupt_.size(); }
  // The corrupt ones, ascending, at most so many.
  std::vector<ChunkHandle> Corrupt(size_t chunks_max) const;
  // What the files take on disk (see ChunkFileBytesOnDisk), without packed chunks.
  uint64_t bytes_on_disk() const { return bytes_on_disk_; }

 private:
  struct Entry {
    uint32_t handle_low;
    uint32_t crc;
    uint32_t verified_s;
    uint32_t state_and_container;  // 2 and 24 bits, then the upper 6 bits of a packed place
    uint32_t length_and_offset;    // a file's length, or the lower 32 bits of a packed place
  };
  // Sorted and not empty. Its handles are at least its key, and have the key's upper 32 bits.
  using Page = std::vector<Entry>;
  using Pages = std::map<uint64_t, Page>;
  static Entry Pack(const Chunk& chunk);
  static Chunk Unpack(uint64_t page_key, const Entry& entry);
  const Entry* FindEntry(ChunkHandle handle) const;
  Entry* FindEntry(ChunkHandle handle);
  void VisitFrom(uint64_t first, absl::FunctionRef<bool(const Chunk&)> visit) const;
  void MergeWithNext(Pages::iterator page);
  void Count(const Chunk& chunk);
  void Uncount(const Chunk& chunk);
  void ClearOrigin(ChunkHandle link);
  // It is in a file that is no link.
  bool HasOwnFile(ChunkHandle handle) const;
  // What the file of this origin's links takes; 0 if it has none.
  uint64_t LinkedBytes(ChunkHandle origin) const;

  Pages pages_;
  uint64_t size_ = 0;
  uint64_t file_count_ = 0;
  std::set<uint64_t> corrupt_;
  uint64_t bytes_on_disk_ = 0;
  absl::btree_map<ChunkHandle, ChunkHandle> origins_;           // by link
  absl::btree_set<std::pair<ChunkHandle, ChunkHandle>> links_;  // the same, by origin
  // The sum, over all origins, of LinkedBytes(origin) * (its links + HasOwnFile(origin) - 1).
  uint64_t shared_bytes_ = 0;
};

// Bytes that the file of a chunk of this length takes: header, table and data in 4 KiB pages.
uint64_t ChunkFileBytesOnDisk(uint64_t length_bytes);

// The file that holds one chunk: a header page, a page of block checksums, the data. The bytes are
// fixed for ever by services/chunkserver/FORMATS.md; this is its only implementation. Pure.

inline constexpr uint32_t kChunkFormatVersion = 1;
inline constexpr uint64_t kChunkHeaderBytes = KiB(4);
inline constexpr uint64_t kChunkTableBytes = kBlocksPerChunkMax * 4;
// Header and table: everything before the data. The data begins page-aligned.
inline constexpr uint64_t kChunkPrefixBytes = kChunkHeaderBytes + kChunkTableBytes;
static_assert(kChunkPrefixBytes == KiB(8));

// What the prefix of a chunk file says.
// Invariants: 1 <= length_bytes <= kChunkBytesMax; blocks.size() == BlockCount(length_bytes);
// crc32c == CombineBlocks(blocks, length_bytes); cluster_id is a UUID; handle != 0.
struct ChunkHeader {
  std::string cluster_id;
  ChunkHandle handle;
  uint32_t length_bytes = 0;
  Crc32c crc32c;  // of the whole data
  std::vector<Crc32c> blocks;
};

// The first kChunkPrefixBytes of the file of such a chunk. Requires the invariants of ChunkHeader,
// except that crc32c is computed here.
std::string EncodeChunkPrefix(const ChunkHeader& header);

// Reads a prefix; `file_bytes` is the length of the whole file. Any input is safe.
//   DATA_LOSS / CHECKSUM_MISMATCH   cut short, damaged anywhere, or file_bytes does not fit
//   FAILED_PRECONDITION             whole, but of a format version this build does not know
absl::StatusOr<ChunkHeader> DecodeChunkPrefix(absl::string_view prefix, uint64_t file_bytes);

// Checks `data`, which begins at block `first_block` and consists of whole blocks of the chunk (the
// chunk's last one may be short).
//   DATA_LOSS / CHECKSUM_MISMATCH naming the first block that does not fit
absl::Status VerifyBlocks(const ChunkHeader& header, uint64_t first_block, absl::string_view data);

}  // namespace ballast::chunkserver
