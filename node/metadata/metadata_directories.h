// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/mirror/mirror.h"
#include "common/types/node_storage.h"
#include "node/disks/disk_survey.h"

// What a start does for the directories of --metadata (docs/operations/metadata.md).

namespace ballast::standalone {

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

}  // namespace ballast::standalone
