// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/public/cancellation.h"
#include "common/base/steady_time.h"
#include "common/env/files/file_system.h"
#include "common/env/periodic_job.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"

namespace ballast::client {
class Client;
}  // namespace ballast::client

namespace ballast::standalone {

inline constexpr char kBackupDirectoryName[] = "metadata-backups";

struct BackupOptions {
  absl::Duration interval = absl::Hours(24);  // 0: none are taken
  uint32_t keep = 7;
  std::string directory;  // empty: kBackupDirectoryName on each working disk in turn
};

// Takes metadata backups on a thread of its own, and removes the oldest. The files are numbered, so a wrong
// clock cannot make it remove the newest. Thread-safe.
class BackupKeeper {
 public:
  struct Source {
    std::string cluster_id;
    std::vector<std::string> controllers;
    // The working disks; none while this node is not to take backups. Called on the keeper's thread.
    std::function<std::vector<std::string>()> disks;
    const security::SecurityStore& security;  // outlives the keeper
    client::Client* client = nullptr;  // likewise; it migrates system records before a backup
  };

  BackupKeeper(FileSystem& fs, BackupOptions options, Source source);
  ~BackupKeeper();

  // Why the last attempt failed; empty if it did not.
  std::string problem() const;
  // Adds a report to `storage` if the backups would be lost with its disks. Never waits for a disk.
  void AddAdvice(NodeStorage& storage) const;

 private:
  void FindDevice();
  std::vector<std::string> ListDirectories() const;
  JobResult Tick();
  absl::Status TakeIfDue();

  FileSystem& fs_;
  const BackupOptions options_;
  const Source source_;
  client::Cancellation cancel_;
  SteadyTime early_until_;  // the first regular check
  SteadyTime next_backup_;  // the earliest; used by the job
  mutable absl::Mutex mu_;
  std::string problem_ ABSL_GUARDED_BY(mu_);
  uint64_t device_ ABSL_GUARDED_BY(mu_) = 0;  // of options_.directory; 0: unknown
  PeriodicJob job_;
};

}  // namespace ballast::standalone
