// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/mirror/layout.h"
#include "programs/ballastd/hold/holding_file_system.h"

namespace ballast::hold {

// The formats of a hold (programs/ballastd/FORMATS.md), and the decisions of a start. Pure.

// What tells a file from its copies.
struct FileIdentity {
  uint64_t inode = 0;
  uint64_t born_ns = 0;  // 0: the file system does not record it
  uint64_t changed_ns = 0;
};

std::string EncodeIdentity(const FileIdentity& identity);
std::optional<FileIdentity> DecodeIdentity(absl::string_view text);

enum class Origin { kOriginal, kCopy, kUnknown };
Origin JudgeOrigin(const FileIdentity& recorded, const FileIdentity& found);

// The files of one directory at the start of a hold. Paths are relative to it.
struct Manifest {
  using Files = std::map<std::string, uint64_t>;  // with their lengths; 0: any

  uint64_t directories = 0;  // that the hold covers
  FileIdentity origin;
  Files saved;  // in the hold's own directory
  Files kept;   // in their places
};

std::string EncodeManifest(const Manifest& manifest);
// DATA_LOSS if it is damaged, or a path leads out of the directory.
absl::StatusOr<Manifest> DecodeManifest(absl::string_view text);

// What a start finds of one hold, summed over its directories.
struct FoundHold {
  std::string id;
  uint64_t directories = 0;    // as in Manifest
  uint64_t copied = 0;         // directories that have a copy of all saved files
  uint64_t missing_files = 0;  // of the kept ones
  bool continued = false;      // a directory is the original, or has been used since
  bool chosen = false;         // a rollback to it has begun
  bool doubtful = false;       // a directory has Origin::kUnknown
};

// The hold to which a start with `given` directories of a store rolls back; null if there is none.
// `holds` are in the order in which they began.
const FoundHold* ChooseHold(const std::vector<FoundHold>& holds, uint64_t given);

// No hold takes the last of this space on a disk.
inline constexpr uint64_t kFreeBytesMin = uint64_t{16} << 20;

// Whether holds that keep `kept_bytes` of deleted data on a disk must end so that writes continue.
bool IsShortOfSpace(uint64_t capacity_bytes, uint64_t free_bytes, uint64_t kept_bytes);

// The files that holds leave in a directory of ballastd (programs/ballastd/FORMATS.md).
// All functions block on the machine's file system.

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

// Writes DIRECTORY/file-holds/NAME in each directory: the state that changes in place and the list of
// the other files, as a crash at one moment would have left them. Writers wait for half a second
// at most. Requires that files are held. After a failure it can be called again.
//   DEADLINE_EXCEEDED    that time was not enough
//   RESOURCE_EXHAUSTED   a disk has no space for it
absl::Status Capture(HoldingFileSystem& fs, const std::vector<std::string>& directories,
                     const std::string& name);

inline constexpr char kAfterHoldName[] = "after-hold";

// Returns a directory that no process uses to its state at the start of the hold `name`, and discards
// its holds. Newer files are moved to DIRECTORY/after-hold. Durable on return. After a failure or a crash
// the hold is still listed as active, and another call completes the work.
absl::Status RollBack(const std::string& directory, const std::string& name);

// What a start knows about directories that were copied from a running store.
struct CopiedStore {
  std::string rolled_back;  // a note for the operator; empty: they were not
  std::string defect;       // why data may be missing; empty: there is no such reason

  // Requires a defect. `unreadable_objects` is absent while they have not been counted.
  std::string DefectNote(std::optional<uint64_t> unreadable_objects) const;
  // Adds the defect to a failure of the start that it may have caused.
  absl::Status Explain(const absl::Status& failure) const;
};

// Rolls a copy that was made under a hold back to the start of that hold. Another copy of a running store
// loses its chunk indexes, so that the start finds out what is missing. Changes nothing in an original, also
// after a crash, or in directories that a process uses. A hold that was interrupted according to the
// state directory `host` has no valid copy, so files that list it are the moved original.
//   FAILED_PRECONDITION   the operator must say whether this is a copy; or the rollback failed
absl::StatusOr<CopiedStore> PrepareCopiedStore(const std::vector<std::string>& directories,
                                               const std::string& host);

}  // namespace ballast::hold
