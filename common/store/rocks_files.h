// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "common/store/ordered_store.h"
#include "common/store/table_directory.h"

namespace ballast::store {

// The directory of the database, as RocksDB sees it.
inline constexpr char kRocksDirectory[] = "/database";

// RocksDB's file system. Its sorted tables are files of a TableDirectory. All other files are in
// memory, and become durable only as the catalog of a checkpoint (services/master/FORMATS.md).
//
// Thread-safe.
class RocksFiles final : public rocksdb::FileSystemWrapper {
 public:
  // `memory` holds the other files, and outlives this object.
  RocksFiles(rocksdb::Env& memory, std::shared_ptr<TableDirectory> directory)
      : FileSystemWrapper(memory.GetFileSystem()),
        memory_(memory),
        directory_(std::move(directory)) {}

  // Before the database opens. DATA_LOSS if the catalog is malformed.
  absl::Status Restore(absl::string_view catalog);
  // The arguments are the results of DB::GetLiveFiles. Requires: file deletions are disabled.
  absl::StatusOr<Checkpoint> Capture(const std::vector<std::string>& files,
                                     uint64_t manifest_bytes);

  // Repairs the table that an error names, or all tables if it names none. OK: try again.
  absl::Status Repair(const rocksdb::Status& error);
  // Set when that fails.
  bool damaged() const { return damaged_; }
  void set_damaged(bool damaged) { damaged_ = damaged; }

  const std::shared_ptr<TableDirectory>& directory() const { return directory_; }
  // Null unless the table is complete.
  std::shared_ptr<Table> Find(absl::string_view path) const;

  // Of tables that only snapshots still need, since the last Capture.
  uint64_t obsolete_bytes() const { return obsolete_bytes_; }
  uint64_t live_bytes() const { return live_bytes_; }

  // Until `time`, only threads that have called MarkFlushThread can create tables.
  void PauseCompactions(SteadyTime time);
  static void MarkFlushThread();

  const char* Name() const override { return "ballast"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus FileExists(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                uint64_t* bytes, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus GetChildren(const std::string& path, const rocksdb::IOOptions& options,
                                std::vector<std::string>* names,
                                rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

 private:
  class Writer;

  void Add(absl::string_view path, std::shared_ptr<Table> table);

  rocksdb::Env& memory_;
  const std::shared_ptr<TableDirectory> directory_;
  std::atomic<uint64_t> obsolete_bytes_{0};
  std::atomic<uint64_t> live_bytes_{0};
  std::atomic<bool> damaged_{false};
  mutable absl::Mutex mu_;
  // By RocksDB's name, such as "000012.sst".
  std::map<std::string, std::shared_ptr<Table>> tables_ ABSL_GUARDED_BY(mu_);
  SteadyTime paused_until_ ABSL_GUARDED_BY(mu_);
};

// RESOURCE_EXHAUSTED for a full disk, UNAVAILABLE for what may pass, and otherwise DATA_LOSS.
absl::Status FromRocks(const rocksdb::Status& status);

// The database never flushes by itself and never delays a write: its owner decides both.
rocksdb::Options RocksOptions(std::shared_ptr<rocksdb::Cache> cache);

// Speeds up write buffers of about `buffer_bytes`. `run_of` may be null.
void TuneWriteBuffers(uint64_t buffer_bytes, RunOfKey run_of, rocksdb::Options& options);

// Reads the data blocks of a RocksDB table in sequence. RocksDB's own reader stops at the first
// damaged block, and reads nothing if the index or the footer is damaged.

struct LiveTable {
  std::shared_ptr<Table> table;
  std::string first_key;
  std::string last_key;
};

// Whether the table matches its checksum, if necessary after a repair from another copy.
absl::StatusOr<bool> IsIntactOrRepaired(const Table& table);

// Repeats the writes of the intact blocks in `target`, and adds the rest to `gaps`.
absl::Status CopyIntactBlocks(const LiveTable& source, OrderedStore& target,
                              std::vector<Gap>& gaps);

}  // namespace ballast::store
