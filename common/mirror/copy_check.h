// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "absl/status/status.h"
#include "common/env/file_system.h"
#include "common/mirror/lineage.h"

// Reads one copy of the metadata without changing it.

namespace ballast::mirror {

// UNIMPLEMENTED if a newer release wrote the record. An unreadable directory counts as metadata.
absl::StatusOr<Finding> InspectDisk(FileSystem& fs, const std::string& disk);

// OK if the member in `directory` has an identity, a whole log, and the snapshot that the log needs.
absl::Status CheckMember(FileSystem& fs, const std::string& directory);
// The same, but does not read the tables that are in `verified`, to which it adds the intact ones.
absl::Status CheckMember(FileSystem& fs, const std::string& directory,
                         std::set<std::string>& verified);

// As CheckMember, but a table only has to be there with its length.
bool IsSalvageable(FileSystem& fs, const std::string& directory);

// True if the member's identity or its whole log is absent. Much cheaper than CheckMember.
bool LacksFiles(FileSystem& fs, const std::string& directory);

// Turns the error of the best copy into one that tells the operator what to do. OK and
// FAILED_PRECONDITION, which is not damage, are returned as they are.
absl::Status WithRemedy(const absl::Status& status);

}  // namespace ballast::mirror
