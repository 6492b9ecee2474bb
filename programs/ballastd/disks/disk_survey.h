// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/mirror/disk_set.h"
#include "common/mirror/metadata_directories.h"
#include "common/mirror/record.h"
#include "common/mirror/start_proof.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/disks/disk_access.h"
#include "protos/shardctl_service.pb.h"

// What ballastd finds in the directories that it is given, before it changes any of them.

namespace ballast::standalone {

inline constexpr char kNewStoreNote[] = "created a new, empty store";

struct SurveyedDisk {
  enum class Content {
    kAbsent,       // no such directory
    kEmpty,        // nothing of a store, and nothing is known of an earlier disk at this path
    kReplacement,  // empty, where the store had a disk, and mounted as that one was
    kUnmounted,    // absent or empty, and the file system that the store had here is not mounted
    kUsed,         // holds a part of a store, or cannot be read
  };

  std::string path;  // absolute
  Content content = Content::kAbsent;
  std::string server_id;  // empty if the chunk server is not formatted, or is damaged
  uint64_t boot_epoch = 0;
  absl::Status problem;  // the disk is not used at all
};

// What this machine knows about the store, apart from the content of its disks.
struct HostView {
  mirror::HostRecord record;
  std::set<std::string> unmounted;  // according to `record`
  std::vector<std::string> hung;    // at the start; must not be touched while `still_hangs`
  std::function<bool(const std::string&)> still_hangs = [](const std::string&) { return false; };
  mirror::EpochWitness witness;  // keeps the record up to date; may be null
};

struct Survey {
  std::vector<SurveyedDisk> disks;
  std::vector<mirror::MetadataDirectory> metadata;
  // Set if there is no store yet: the disk on which to create the metadata.
  std::string first_disk;
  // The newest registry that a master saved on these disks, and the store's host at that time.
  v1::Registry registry;
  std::string host;
  // Of a node of a secured cluster, whose `registry` has only its own servers; else empty.
  std::string node_address;
  std::string cluster_id;  // empty if no disk names one
  // Missing according to that registry, which may not know yet that they were removed.
  std::vector<std::string> required;
  HostView host_view;
  bool may_be_stale = false;  // a missing disk may have newer metadata, which --degraded gives up

  bool Has(const std::string& path) const;
  std::vector<std::string> UsablePaths() const;  // of the disks without a problem
  std::set<std::string> ServerIds() const;
  void SetRegistry(v1::Registry whole);
};

// Creates new disks and metadata directories, unless the start is refused:
//   INVALID_ARGUMENT      a directory is given twice
//   FAILED_PRECONDITION   a disk belongs to another store, is in use or is being restored; or, unless
//                         `degraded`, one is not named, or is missing and may have newer metadata
absl::StatusOr<Survey> SurveyDisks(FileSystem& fs, const std::vector<std::string>& directories,
                                   const std::vector<mirror::MetadataDirectory>& metadata,
                                   bool degraded, const std::string& node_address = "",
                                   const HostView& host = {});

// INVALID_ARGUMENT if it is empty. Links are resolved.
absl::StatusOr<std::string> AbsolutePath(const std::string& directory);

// The directory for the store's files on a disk that the operator names: backup::StoreDirectory, or
// DISK/.ballast if that is one of the store's `places`, because its replacement is empty.
std::string StoreDirectoryAmong(const std::string& disk, const std::vector<mirror::Place>& places);
// The same for all disks of a start, with the places that they have recorded.
std::vector<std::string> StoreDirectories(FileSystem& fs, std::vector<std::string> disks);

// The refusal to add a disk whose server was removed.
absl::Status DiskRemoved(const std::string& path, const std::string& server_id);

// Surveys one directory for a store that is running, and creates it if it is new. `places` are those of the
// mirror. Errors as SurveyDisks; FAILED_PRECONDITION also for an unmounted disk, a disk of another
// machine, and a copy of one in `store`.
absl::StatusOr<SurveyedDisk> SurveyAddedDisk(FileSystem& fs, const Survey& store,
                                             const std::vector<mirror::Place>& places,
                                             const std::string& path);

// What a start does with the disks, for the operator.
std::vector<std::string> NotesOn(const Survey& survey, uint32_t replicas);

// Credentials can outlive their store, when only its other directories are deleted.
absl::Status CheckCredentialsFit(const security::StoredSecurity& stored, const Survey& survey);

// For a survey with the controller's registry: FAILED_PRECONDITION if a required disk is missing.
absl::Status CheckRequiredDisks(const Survey& survey);

// Whether a server in the survey's registry is or was a disk of this ballastd.
bool IsDiskOf(const Survey& survey, const v1::RegisteredServer& server);

// The paths of the disks in this state that are neither among the surveyed ones nor replaced.
std::vector<std::string> MissingDisks(const Survey& survey, v1::ServerState state);

// The disk's entry, by server id or else the newest one with its path; null if there is none.
const v1::RegisteredServer* FindServer(const v1::Registry& registry, const SurveyedDisk& disk);

}  // namespace ballast::standalone
