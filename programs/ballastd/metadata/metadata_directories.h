// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/mirror/mirror.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"
#include "programs/ballastd/disks/disk_survey.h"

namespace ballast::standalone {

// What a start does for the directories of --metadata (docs/operations/disks.md#metadata-on-ssds).

using MetadataDirectories = std::vector<mirror::MetadataDirectory>;

// `values` are those of the flag: none if it was not given. Changes nothing. Errors as
// mirror::ChooseMetadataDirectories.
absl::StatusOr<MetadataDirectories> ResolveMetadataDirectories(
    FileSystem& fs, const std::vector<std::string>& disks, const std::vector<std::string>& values,
    bool degraded);

// `disks`, then the directories that have no problem.
std::vector<std::string> WithMetadata(std::vector<std::string> disks,
                                      const MetadataDirectories& metadata);

// The security directories of the working `disks` and of the metadata directories that stay. That of a
// former metadata directory is removed, once one of these has its content.
absl::StatusOr<std::vector<std::string>> ArrangeSecurityDirectories(
    FileSystem& fs, const std::vector<std::string>& disks, const Survey& survey);

// For a failure to open the mirror. OK unless the metadata may be in a directory that is not used, in
// which case it must not be given up for another node's copy.
absl::Status ExplainMissingMetadata(const Survey& survey, const absl::Status& failure);

// Tells the operator where the metadata is, if the store has or had metadata directories, and
// whether the start had only a stale copy.
void NoteMetadataDirectories(const Survey& survey, const mirror::Mirror& mirror,
                             std::vector<std::string>& notes);

// Adds a report for each stale copy that cannot be replaced for lack of space.
void ReportStaleCopies(const mirror::Mirror& mirror, NodeStorage& storage);

// Creating and opening the directories of a ballastd's controller and master.

// Creates the metadata on the disk `home`: of a new store or, if `joined` has a certificate, the
// empty logs of a node that the cluster has yet to add to its groups. Repeatable after a crash.
absl::Status FormatMetadata(FileSystem& fs, const std::string& home, const std::string& address,
                            const security::StoredSecurity& joined);

// `accept_stale` is that of MirrorOptions.
absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey,
                                                           bool accept_stale);

// Gives the only member of a group this address; a group of three keeps its own. Returns its address.
absl::StatusOr<std::string> MoveLoneMember(FileSystem& fs, const std::string& folder,
                                           const char* service, const std::string& address);

}  // namespace ballast::standalone
