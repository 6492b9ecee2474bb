// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "programs/ballastd/options.h"

namespace ballast::standalone {

// False for a store of an earlier release whose directory has such a name.
bool HasDiskUrls(const Options& options);

// Replaces the URLs with this machine's paths, and makes their hosts the peers.
// Requires: HasDiskUrls, and the S3 flags and secrets are resolved. INVALID_ARGUMENT.
absl::Status ResolveMinioHosts(Options& options);

// Signs of a MinIO that runs on its disks. It holds no lock on them.

// FAILED_PRECONDITION if a process that this one can see is a MinIO server with one of `disks`.
// Processes in other containers are not seen.
absl::Status CheckNoMinioRuns(const std::vector<std::string>& disks);

// When a MinIO last started on one of `disks` or wrote to it, in nanoseconds of Unix time; 0: not known.
int64_t LastMinioWrite(const std::vector<std::string>& disks);
// The same for its last change of an identity, a policy or a bucket's settings.
int64_t LastChangeOfMinioRights(const std::vector<std::string>& disks);

}  // namespace ballast::standalone
