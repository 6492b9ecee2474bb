// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "node/options.h"

namespace ballast::standalone {

// False for a store of an earlier release whose directory has such a name.
bool HasDiskUrls(const Options& options);

// Replaces the URLs with this machine's paths, and makes their hosts the peers.
// Requires: HasDiskUrls, and the S3 flags and secrets are resolved. INVALID_ARGUMENT.
absl::Status ResolveMinioHosts(Options& options);

}  // namespace ballast::standalone
