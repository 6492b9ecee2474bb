// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/backup/backup_file.h"
#include "common/env/files/file_system.h"

namespace ballast::backup {

struct RestoreOptions {
  std::vector<std::string> disks;  // existing, distinct directories; none only for a dry run
  bool force = false;              // move existing metadata aside; accept disks without chunks
  bool dry_run = false;            // only verify and report
  bool drop_missing = false;       // delete the objects of RestoreReport::missing_objects
  bool separate = false;           // one directory, for a cluster whose chunk servers are elsewhere
  absl::Time now;
  bool new_authority = false;  // replace the backup's even if the disks show no later rotation
};

struct RestoreReport {
  format::Header header;
  std::vector<format::Group> groups;
  uint64_t objects = 0;
  std::string home;                      // the disk with the restored metadata; empty for a dry run
  std::vector<std::string> moved_aside;  // directories
  // The rest compares the backup with the disks, and is empty if there are none or with `separate`.
  std::set<std::string> missing_objects;    // keys with a chunk that none of the disks holds
  std::vector<std::string> absent_servers;  // registered in the backup, but not among the disks
  std::vector<std::string> absent_places;   // those that no other machine brings back
  uint64_t newer_chunks = 0;
  bool has_other_machines = false;  // according to the disks, whatever the backup says
  // The node of the backup whose name and address disks without a node get.
  std::string takes_place_of;
  bool secured = false;  // at the backup
  // The backup is older than the disks' credentials, which were moved aside.
  bool unsecured = false;
  bool knows_revocations = false;  // the disks remember those from after the backup
  uint64_t unrecorded_revocations =
      0;                  // of those, the ones that the restored store has no room for
  bool old_keys = false;  // the backup is from before the end of a rotation
  std::vector<std::string> missing_sealing_keys;  // ids that the backup names and no disk has
  std::set<std::string> access_keys;              // ids; any of them may have been revoked since
  bool new_authority = false;                     // it replaces the backup's
};

// Recreates the metadata of a stopped store from a backup (docs/recover/backup.md). Everything is verified
// before anything is changed. Durable on return; crash safety: see InstallMetadata.
//   INVALID_ARGUMENT      the options contradict each other
//   FAILED_PRECONDITION   see `force`; the clock is behind the backup
//   the errors of BackupReader, SurveyDisks and the file system
absl::StatusOr<RestoreReport> Restore(FileSystem& fs, File& backup, const RestoreOptions& options);

// The INVALID_ARGUMENT of Restore.
absl::Status ValidateRestoreOptions(const RestoreOptions& options);

}  // namespace ballast::backup
