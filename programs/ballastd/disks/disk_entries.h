// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "importer/backup/install.h"

// What ballastd recognizes in a directory by the names of its entries.

namespace ballast::standalone {

// On a disk: metadata that is being replaced, and the request to replace it (metadata_repair.h).
inline constexpr char kDamagedMetadataName[] = "damaged-metadata";
inline constexpr char kResetRequestName[] = "damaged-metadata/pending";

// True if a store has used the directory.
bool IsExistingDisk(const std::string& directory);

// True if the directory has metadata, or the record of where the metadata is.
bool HasMetadata(const std::string& directory);

std::vector<std::string> SecurityDirectories(const std::vector<std::string>& disks);

// Moves the metadata of a node to DISK/metadata.before-join-N, removes its credentials, and keeps the chunks. The
// credentials go last, so that an interrupted call is repeated at the next start. Returns the new directories.
absl::StatusOr<std::vector<std::string>> DiscardMembership(FileSystem& fs,
                                                           const std::vector<std::string>& disks);

// True if MinIO has used the directory.
using backup::HasMinioData;

// True if a store may create an entry of this name in its directory.
bool IsStoreEntry(const std::string& name);

// Makes the store's entries private, and the directory itself unless something else uses it too.
void MakeDiskPrivate(const std::string& directory);

// What a directory loses when it leaves its store. All functions are repeatable, and durable on return.

// Overwrites each file below `path` with zeros, and then removes the tree. OK if there is none. Symbolic
// links are not followed, and a file that has another name is not overwritten.
absl::Status EraseTree(FileSystem& fs, const std::string& path);

// Erases the disk's keys, also those that a restore or a hold has moved aside, and its backups.
absl::Status EraseKeysAndBackups(FileSystem& fs, const std::string& disk);

// Distinguishes a node whose removal has moved all its data from one that was locked out with it
// (common/security/FORMATS.md). The Helm chart drops only a pod whose log has
// the event ballastd.removal_complete.

// For a node that was drained and then locked out. Logs the event, and records it where possible.
void RecordCompleteRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Requires: that node's store has stopped, or it would write the keys again. Logs what fails.
void EraseKeysAfterRemoval(FileSystem& fs, const std::vector<std::string>& disks);

// Logs the event again if it was recorded for the node with this certificate.
void LogIfRemovalIsComplete(FileSystem& fs, const std::vector<std::string>& disks,
                            const std::string& certificate);

}  // namespace ballast::standalone
