// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/disk_reserve.h"
#include "common/env/files/file_system.h"
#include "common/raft/storage/log_cache.h"
#include "common/raft/storage/wal_format.h"
#include "common/types/limits.h"

namespace ballast {

// What the records of a write-ahead log say when read in order; also kept by its writer, for the
// BASE record of the next segment. Pure.
//
// Reading may start at any segment: its BASE then stands for entries of older segments, which
// counts as damage unless a later record makes them unneeded (older segments are removed exactly
// when their entries are).
class WalReplay {
 public:
  // DATA_LOSS, naming the contradiction, if the record cannot follow the earlier ones; then the
  // replay is of no further use.
  absl::Status Apply(const WalRecord& record);

  // DATA_LOSS if the records up to now do not make a whole log.
  absl::Status Finish() const;

  uint64_t term() const { return term_; }
  uint64_t vote() const { return vote_; }
  // The log; its base is what was trimmed or reset to.
  const LogCache& log() const { return log_; }
  LogCache TakeLog() { return std::move(log_); }

 private:
  absl::Status Add(const WalHard& record);
  absl::Status Add(const WalEntries& record);
  absl::Status Add(const WalReset& record);
  absl::Status Add(const WalTrim& record);
  absl::Status Add(const WalBase& record);

  bool begun_ = false;
  uint64_t term_ = 0;
  uint64_t vote_ = 0;
  // Entries trim_index_+1 .. missing_last_ were in segments that are gone; then log_ begins.
  uint64_t trim_index_ = 0;
  uint64_t trim_term_ = 0;
  uint64_t missing_last_ = 0;
  LogCache log_;
};

// The write-ahead log of one replicated log: segments "wal-<number>.log" in a folder of its own,
// preallocated, appended to, removed from the front when nothing in them is needed.
//
// Guarantees: what a Write returned OK for is there after any crash, and nothing written before
// it is missing. A torn last write is cut off when the log is opened. Damage anywhere else
// (checksums, order, missing segments) refuses the log with DATA_LOSS and changes nothing.
// A disk that is short of room gets smaller segments, and at last what the reserve gives back.
// Concurrency: none; all methods block and are called by one thread at a time.
// Failure: a full disk costs nothing but time: see Write. After any other failed write or sync
// nothing is known of what the disk holds, so that error is final: every later Write fails, and the
// log is usable again only after it was opened anew.
class Wal {
 public:
  struct Options {
    std::string cluster_id;  // 1..kClusterIdBytesMax bytes
    uint32_t group = 0;
    uint64_t salt = 0;  // differs per start; see WalHeader
    uint64_t segment_bytes = kLogSegmentBytes;
    DiskReserve* reserve = nullptr;  // outlives the log; may be null
  };

  // Makes a log with these records in an existing, empty folder. Durable on return.
  // ALREADY_EXISTS if there is a log.
  static absl::Status Create(FileSystem& fs, const std::string& folder, const Options& options,
                             const std::vector<WalRecord>& records);

  // Reads the log into *replay (fresh) and opens it for writing, also on a full disk.
  // NOT_FOUND: no log in the folder. FAILED_PRECONDITION / WRONG_CLUSTER: of another cluster or
  // group. DATA_LOSS: damaged; the text names the segment.
  static absl::StatusOr<std::unique_ptr<Wal>> Open(FileSystem& fs, const std::string& folder,
                                                   const Options& options, WalReplay* replay);

  // Reads the log as Open does, and changes nothing.
  static absl::Status Read(FileSystem& fs, const std::string& folder, const Options& options,
                           WalReplay* replay);

  // Appends all records with one write and one sync (more only where a segment ends in between).
  // Durable on return.
  // RESOURCE_EXHAUSTED: there is no room now. Some of the records may be written; the next call must
  // have the same ones and goes on behind those.
  absl::Status Write(const std::vector<WalRecord>& records);

  // Tests whether the disk still accepts a write and a sync, without adding a record. An error is
  // final, as for Write; a write that finds the disk full is not an error.
  absl::Status Probe();
  // Whether a Write since the last call succeeded but could not drop an unneeded segment.
  bool TakeDropFailed() { return std::exchange(drop_failed_, false); }

  // Files that no start reads, of segments that nobody needs since a TRIM or RESET. Who takes them removes
  // them once the folder is synced; those that are left the next start removes.
  std::vector<std::string> TakeUnneeded() { return std::exchange(unneeded_, {}); }

  // Calls of Sync on segments since Open.
  uint64_t syncs() const { return syncs_; }
  size_t segment_count() const { return segments_.size(); }

 private:
  struct Segment {
    uint64_t number = 0;
    uint64_t index_max = 0;  // of the entries in it, overwritten ones included
  };

  Wal(FileSystem& fs, std::string folder, Options options)
      : fs_(fs), folder_(std::move(folder)), options_(std::move(options)) {}

  // Returns the names of the files that are not needed.
  absl::StatusOr<std::vector<std::string>> ReadSegments(WalReplay* replay);
  absl::Status Recover(WalReplay* replay);
  absl::Status ReadSegment(const Segment& segment, bool last, WalReplay* replay);
  // A new segment with room for `record_bytes` more.
  absl::Status StartSegment(size_t record_bytes);
  absl::Status WriteAll(const std::vector<WalRecord>& records);
  absl::Status Add(const WalRecord& record);
  absl::Status Flush();
  void ZeroAhead();
  void DropUnneeded();
  void Note(const WalRecord& record);
  std::string SegmentPath(uint64_t number) const;

  FileSystem& fs_;
  const std::string folder_;
  const Options options_;

  absl::Status failed_;
  std::deque<Segment> segments_;  // ascending, without gaps; the last is written to
  WalHeader header_;              // of the last
  std::unique_ptr<File> file_;    // the last
  uint64_t offset_ = 0;           // in it, where the next write goes
  uint64_t segment_end_ = 0;      // in it, where its room ends; 0: a new one is needed
  uint64_t zeroed_end_ = 0;       // in it, up to where zeros were written
  std::string last_batch_;        // the bytes before offset_ that share a sync; until Open returns
  uint64_t next_lsn_ = 1;
  uint64_t batch_ = 0;  // lsn of the first record of buffer_
  std::string buffer_;  // records of the current batch that are not written yet
  // How far Write came in its records: the next record, and the next entry of that.
  size_t next_record_ = 0;
  size_t next_entry_ = 0;
  uint64_t syncs_ = 0;
  WalBase state_;  // what all records up to now say
  bool trimmed_ = false;
  bool drop_failed_ = false;
  std::vector<std::string> unneeded_;
};

}  // namespace ballast
