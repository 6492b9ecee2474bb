// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/mirror/mirror.h"
#include "common/security/security_directory.h"
#include "node/disks/disk_survey.h"

// Creating and opening the directories of a ballastd's controller and master.

namespace ballast::standalone {

// Creates the metadata on the disk `home`: of a new store or, if `joined` has a certificate, the
// empty logs of a node that the cluster has yet to add to its groups. Repeatable after a crash.
absl::Status FormatMetadata(FileSystem& fs, const std::string& home, const std::string& address,
                            const security::StoredSecurity& joined);

absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey);
// `accept_stale` is that of MirrorOptions.
absl::StatusOr<std::unique_ptr<mirror::Mirror>> OpenMirror(FileSystem& fs, const Survey& survey,
                                                           bool accept_stale);

// Gives the only member of a group this address; a group of three keeps its own. Returns its address.
absl::StatusOr<std::string> MoveLoneMember(FileSystem& fs, const std::string& folder,
                                           const char* service, const std::string& address);

}  // namespace ballast::standalone
