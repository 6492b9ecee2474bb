// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/mirror/layout.h"
#include "node/hold/manifest.h"

// The files that holds leave in a directory of ballastd (docs/internals/formats/file_holds.md).
// All functions block on the machine's file system.

namespace ballast::hold {

inline constexpr char kHoldsName[] = "file-holds";
inline constexpr char kManifestName[] = "manifest";
inline constexpr char kOriginName[] = "origin";
inline constexpr char kChosenName[] = "chosen";
inline constexpr char kRolledBackName[] = "rolled-back";
inline constexpr char kBootEpochPath[] = "chunkserver/boot_epoch";
inline constexpr char kContainersPath[] = "chunkserver/containers";

// The state that changes in place. A hold saves it, and a rollback replaces it.
inline constexpr const char* kSavedEntries[] = {"master",
                                                "shardctl",
                                                mirror::kNextMasterName,
                                                mirror::kFormerMasterName,
                                                mirror::kRecordName,
                                                "security",
                                                "added-disks",
                                                kBootEpochPath,
                                                "chunkserver/fences",
                                                "chunkserver/damaged",
                                                "chunkserver/labels"};

std::string HoldName(uint64_t id);
// DIRECTORY/file-holds/NAME
std::string HoldPath(const std::string& directory, const std::string& name);

// The names of the holds that are in force, oldest first.
std::vector<std::string> ReadActiveHolds(const std::string& directory);
// Durable on return. An empty list needs no space.
absl::Status WriteActiveHolds(const std::string& directory, const std::vector<std::string>& names);
// Empties that list, and then removes what the holds have saved.
absl::Status DiscardHolds(const std::string& directory);

// The chunk files and containers, relative to `directory`.
absl::StatusOr<std::vector<std::string>> ListDataFiles(const std::string& directory);
absl::Status CreateDirectories(const std::string& path);
absl::StatusOr<FileIdentity> IdentityOf(const std::string& path);

// The mark of a disk in use, which is only a hint: these ignore errors.
void MarkRunning(const std::string& directory, bool running);
enum class RunMark { kNone, kOwn, kCopied };
RunMark ReadRunMark(const std::string& directory);

// The mark of a disk whose sessions are valid. A copy lacks it, because it names its own file and
// machine. These ignore errors, and directories that are no data disk. Clearing a mark is durable and
// needs no space.
void RenewStartMark(const std::string& directory);
void ClearStartMark(const std::string& directory);
// False if the disk has never had one.
bool HasLostStartMark(const std::string& directory);

// The mark of a hold that has not ended, in the machine's state directory `host`, which may be empty.
// The hold counts as interrupted once the lock is gone. Both changes are durable on return.
absl::StatusOr<std::unique_ptr<FileLock>> MarkOpen(const std::string& host,
                                                   const std::string& name);
absl::Status MarkEnded(const std::string& host, const std::string& name);
bool WasInterrupted(const std::string& host, const std::string& name);

}  // namespace ballast::hold
