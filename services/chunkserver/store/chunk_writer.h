// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/env/files/file_system.h"
#include "common/types/ids.h"

namespace ballast::chunkserver {

class ChunkStore;

// Bytes whose block checksums have been verified: the only thing a writer takes. The pieces it was
// made from must outlive it.
class VerifiedBlocks {
 public:
  // `pieces` together are whole blocks (the last may be short), one checksum each.
  //   INVALID_ARGUMENT                 the number of checksums does not fit
  //   DATA_LOSS / CHECKSUM_MISMATCH    bytes and checksums differ
  static absl::StatusOr<VerifiedBlocks> Verify(std::vector<absl::string_view> pieces,
                                               std::vector<Crc32c> blocks);

  const std::vector<absl::string_view>& pieces() const { return pieces_; }
  const std::vector<Crc32c>& blocks() const { return blocks_; }
  uint64_t bytes() const { return bytes_; }

 private:
  VerifiedBlocks() = default;
  std::vector<absl::string_view> pieces_;
  std::vector<Crc32c> blocks_;
  uint64_t bytes_ = 0;
};

// A chunk being written, under a temporary name. Used by one thread at a time; every method blocks.
// Blocks of zeros are not written, and long runs of them take no space once prepared.
// A chunk that will be packed stays in memory, and becomes durable only in Commit.
// Prepare and Commit wait for the disk, about 25 ms for a hard disk: writers of different disks belong on
// different threads.
// After an error only destruction makes sense. Destroyed without Commit it removes what it wrote
// (also blocking).
class ChunkWriter {
 public:
  ~ChunkWriter();
  ChunkWriter(const ChunkWriter&) = delete;
  ChunkWriter& operator=(const ChunkWriter&) = delete;

  // Appends at the end; all but the chunk's last call must be whole blocks.
  //   INVALID_ARGUMENT      beyond kChunkBytesMax, or after a short block
  //   RESOURCE_EXHAUSTED / NO_SPACE
  absl::Status Append(const VerifiedBlocks& blocks);

  // Completes the file and makes its content durable; still invisible.
  //   INVALID_ARGUMENT                  length differs from what was appended, or is 0
  //   DATA_LOSS / CHECKSUM_MISMATCH     the whole checksum does not fit
  absl::Status Prepare(uint64_t length_bytes, Crc32c crc32c);

  // Makes the chunk visible and its name durable; once, after Prepare. On failure the chunk is not
  // visible, though a restart may find it.
  absl::Status Commit();

  // Prepare and Commit in one, with their errors. Concurrent calls share the syncs.
  absl::Status Finish(uint64_t length_bytes, Crc32c crc32c);

  // Finish for a handle that nothing refers to unless this write is acknowledged, unlike that of a copy.
  // It is as durable on return, with one journal commit instead of two. A power loss before that may
  // leave a damaged file, which is garbage.
  absl::Status FinishNew(uint64_t length_bytes, Crc32c crc32c);

  // From now on the chunk is written to a file of its own.
  absl::Status StopPacking();

  // Drops the chunk from the page cache once it is durable. Call it before Prepare or Finish.
  void KeepOutOfCache() { uncached_ = true; }

  uint64_t length_bytes() const { return length_; }

 private:
  friend class ChunkStore;
  friend class FileCommits;
  ChunkWriter(ChunkStore& store, ChunkHandle handle);
  absl::Status CreateFile();
  absl::Status AppendToFile(const VerifiedBlocks& blocks);
  absl::Status MakeRoom(uint64_t data_bytes);
  absl::Status WriteBlocks(const VerifiedBlocks& blocks);
  absl::Status AppendZeros(uint64_t bytes);
  void NoteZeros(uint64_t offset, uint64_t bytes);

  // The steps of Prepare and Commit, in order. StartSync is optional, and all but the first are only
  // for a file. The last two need a ChangeMarkers::Change.
  absl::Status Complete(uint64_t length_bytes, Crc32c crc32c);
  void StartSync();
  absl::Status SyncFile();
  absl::Status RenameFile();
  absl::Status SyncNameAndPublish();
  // What a group does before and after RenameFile. One of them calls SyncFile.
  absl::Status BeforeRename();
  absl::Status AfterRename();

  // Data that reads as zero because it was never written.
  struct ZeroRun {
    uint64_t offset = 0;
    uint64_t bytes = 0;
  };

  ChunkStore& store_;
  const ChunkHandle handle_;
  std::string path_;  // empty: there is no file
  std::unique_ptr<File> file_;
  bool packing_;  // all data is in packed_
  std::string packed_;
  uint64_t length_hint_bytes_ = 0;
  uint64_t reserved_bytes_ = 0;  // on disk and counted by the store
  uint64_t length_ = 0;          // of data appended
  uint64_t writeback_started_ = 0;
  std::vector<Crc32c> blocks_;
  std::vector<ZeroRun> zero_runs_;  // ascending, not touching
  Crc32c crc32c_;
  bool uncached_ = false;
  bool new_handle_ = false;
  bool prepared_ = false;
  bool committed_ = false;
};

}  // namespace ballast::chunkserver
