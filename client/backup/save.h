// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/backup/backup_file.h"
#include "client/master/master_api.h"
#include "common/env/files/file_system.h"

namespace ballast::backup {

struct SaveOptions {
  std::string path;
  std::vector<std::string> controllers;  // host:port, at least one
  absl::Duration timeout;                // for retries; a transfer in progress is not cut short
  client::Cancellation* cancel = nullptr;
  std::function<void(absl::string_view)> on_waiting;
};

struct SavedBackup {
  format::Header header;
  uint64_t size_bytes = 0;
};

// Writes a backup of a running cluster that holds everything acknowledged before the call, with one
// piece in memory at a time. Waits for shard migrations, and starts over if a server fails. On an
// error an earlier file at the path is unchanged.
absl::StatusOr<SavedBackup> SaveBackup(FileSystem& fs, client::MasterApi& api,
                                       const SaveOptions& options);

// The same to `output` instead of options.path. Each attempt starts at offset 0.
absl::StatusOr<SavedBackup> SendBackup(client::MasterApi& api, const SaveOptions& options,
                                       const BackupWriter::Output& output);

}  // namespace ballast::backup
