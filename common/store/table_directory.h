// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/match.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/disk_reserve.h"
#include "common/env/files/file_system.h"
#include "common/store/ordered_store.h"

namespace ballast::store {

inline bool IsTableName(absl::string_view name) { return absl::StartsWith(name, "table-"); }

// A start verifies this much of a snapshot's tables. The rest is verified when it is read or scrubbed.
inline constexpr uint64_t kTableBytesVerifiedAtStart = uint64_t{32} << 20;

// Restores the file at `path` from another copy of it. OK if it now matches `file`.
using TableRepairer = std::function<absl::Status(const std::string& path, const TableFile& file)>;

class Table;

// The table files in the snapshot directory of a log, which snapshots and running stores share.
//
// A table that a checkpoint has named is removed by the log, once no snapshot names it and it is not
// in use. Any other is removed with its Table object.
// Thread-safe. Must be owned by a shared_ptr; the file system outlives it.
class TableDirectory : public std::enable_shared_from_this<TableDirectory> {
 public:
  struct Options {
    std::string path;
    uint64_t seed = 0;  // part of new names; differs per member and per start
    std::shared_ptr<DiskReserve> reserve = nullptr;  // for writes that meet a full disk
    uint64_t reserve_kept_bytes = 0;                 // of that, for the log
    TableRepairer repair = nullptr;
  };

  TableDirectory(FileSystem& fs, Options options) : fs_(fs), options_(std::move(options)) {}

  // A table with a new name, still to be written.
  std::shared_ptr<Table> Create();
  // A table of a checkpoint. DATA_LOSS for an invalid name.
  absl::StatusOr<std::shared_ptr<Table>> Adopt(TableFile file);
  bool IsInUse(const std::string& name) const;

  // As OrderedStore::IsSoleCopy. The log keeps it up to date.
  void SetSoleCopy(bool sole) { sole_copy_ = sole; }
  bool sole_copy() const { return sole_copy_; }
  // For the store that is opened next: a table of its checkpoint does not match its checksum.
  void ReportDamage() { damage_reported_ = true; }
  bool TakeDamageReport() { return damage_reported_.exchange(false); }

 private:
  friend class Table;

  FileSystem& fs_;
  const Options options_;
  std::atomic<bool> sole_copy_{false};
  std::atomic<bool> damage_reported_{false};
  mutable absl::Mutex mu_;
  uint32_t created_ ABSL_GUARDED_BY(mu_) = 0;
  std::multiset<std::string> in_use_ ABSL_GUARDED_BY(mu_);
};

// One table file, which is in use while this object exists. One thread writes it; after Finish, any may
// call the other methods.
class Table {
 public:
  Table(std::shared_ptr<TableDirectory> directory, TableFile file, bool published);
  ~Table();
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  absl::Status Append(absl::string_view data);
  // Syncs and closes the file.
  absl::Status Finish();

  const TableFile& file() const { return file_; }
  absl::StatusOr<std::unique_ptr<File>> OpenForReading() const;
  // DATA_LOSS if there is no intact copy.
  absl::Status Repair() const;

  // Leaves the file's removal to the log.
  void Publish() { published_ = true; }
  bool published() const { return published_; }

 private:
  std::string path() const { return JoinPath(directory_->options_.path, file_.name); }
  absl::Status Write(absl::string_view data);

  const std::shared_ptr<TableDirectory> directory_;
  TableFile file_;
  std::atomic<bool> published_;
  std::unique_ptr<File> writer_;
  uint64_t synced_bytes_ = 0;
};

}  // namespace ballast::store
