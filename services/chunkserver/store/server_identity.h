// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "common/env/files/disk_reserve.h"
#include "common/env/files/file_system.h"
#include "services/chunkserver/core/fence_table.h"

namespace ballast::chunkserver {

// Makes a new, empty chunk server in `folder`, which is created if missing (its parent must exist):
// the sub-folders, epoch 0, no fences, and last the identity, so that a crash leaves an unformatted
// folder that can be formatted again. Durable on return.
//   ALREADY_EXISTS        the folder is formatted
//   FAILED_PRECONDITION   it holds something else, or a process is using it
//   INVALID_ARGUMENT      the ids are no UUIDs
absl::Status FormatFolder(FileSystem& fs, const std::string& folder, absl::string_view cluster_id,
                          absl::string_view server_id);

// What a folder may hold. Releases without that feature refuse its format.
enum class DirectoryFormat { kContainers = 2, kLargeRecords = 3, kLinks = 4 };

// Changes the identity file to at least this format. Durable on return. The caller holds the folder's lock.
absl::Status RaiseDirectoryFormat(FileSystem& fs, const std::string& folder,
                                  DirectoryFormat format);

// Who this process is: holds the folder's lock until destroyed.
//
// Guarantees: at most one process has a folder open; boot_epoch() is durable, and higher than in
// all earlier successful opens of it. What it writes finds room on a full disk, too: a small reserve
// is kept for that. Concurrency: thread-safe but for StoreFences, which its one caller serialises.
// All methods but the getters block.
class ServerIdentity {
 public:
  // Locks the folder, reads who it is and counts the start.
  //   NOT_FOUND             unformatted
  //   FAILED_PRECONDITION   another process has it
  //   DATA_LOSS             a file of it is damaged; the folder is not to be used
  static absl::StatusOr<std::unique_ptr<ServerIdentity>> Open(FileSystem& fs,
                                                              const std::string& folder);

  struct Stored {
    std::string server_id;
    std::string cluster_id;
    uint64_t boot_epoch = 0;
  };
  // Reads a directory without locking or changing it. Fields that cannot be read are empty.
  static Stored Peek(FileSystem& fs, const std::string& folder);

  const std::string& server_id() const { return server_id_; }
  const std::string& cluster_id() const { return cluster_id_; }
  uint64_t boot_epoch() const { return boot_epoch_.load(); }

  // Looks whether the folder is still there, and still this process's.
  //   NOT_FOUND             it is gone: moved away, or unmounted
  //   FAILED_PRECONDITION   another server's is in its place
  //   ABORTED               another process has started on it since: this one must end
  //   UNAVAILABLE           out of file descriptors: nothing is known
  //   DATA_LOSS             its files cannot be read, or are damaged
  absl::Status CheckFolder() const ABSL_LOCKS_EXCLUDED(epoch_mu_);

  // Raises boot_epoch() above `taken`, which somebody else has used who has this server's id: a
  // copy of the folder was started. Only for a process that the masters know as this server. Codes
  // as CheckFolder; then nothing has changed.
  absl::Status RaiseBootEpoch(uint64_t taken) ABSL_LOCKS_EXCLUDED(epoch_mu_);

  // The fence pairs as last stored. DATA_LOSS if the file is damaged.
  absl::StatusOr<FenceTable> LoadFences() const;
  // Durable on return. Fails if the folder is gone, or not this process's any more.
  absl::Status StoreFences(absl::string_view encoded);

 private:
  ServerIdentity(FileSystem& fs, std::string folder) : fs_(fs), folder_(std::move(folder)) {}
  absl::Status Read();
  absl::Status CheckFolderLocked() const ABSL_SHARED_LOCKS_REQUIRED(epoch_mu_);
  // Replaces one of the folder's small files. Durable on return.
  absl::Status WriteRecord(const std::string& path, absl::string_view content);

  FileSystem& fs_;
  const std::string folder_;
  std::unique_ptr<FileLock> lock_;
  absl::Mutex reserve_mu_;                // held while a record is written
  std::unique_ptr<DiskReserve> reserve_;  // set by Open
  bool index_kept_ = false;               // by the release that started last
  std::string server_id_;
  std::string cluster_id_;
  mutable absl::Mutex epoch_mu_;  // held while boot_epoch_ and its file may differ
  std::atomic<uint64_t> boot_epoch_{0};
};

// The server's small files are text that a person can read, closed by a line with its checksum
// (services/chunkserver/FORMATS.md).

// `body`: a title line and further lines, each with its line feed.
std::string SealText(absl::string_view body);

// The lines between title and checksum; `path` is for the message. Any input is safe.
//   DATA_LOSS   it is damaged, or has another title
absl::StatusOr<std::vector<std::string>> UnsealText(absl::string_view path, absl::string_view title,
                                                    absl::string_view content);

}  // namespace ballast::chunkserver
