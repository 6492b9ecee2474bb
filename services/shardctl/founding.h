// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "services/shardctl/options.h"

// `shardctl format` for the first controller of a cluster that is secured from its beginning.

namespace ballast::shardctl {

// True if the options describe a new cluster that other machines reach, or ask for credentials.
bool FoundsSecuredCluster(const Options& options);

struct FoundedCluster {
  std::string id;
  std::vector<std::string> voter_credentials;  // a security directory for each other voter
};

// Like Format, but the log begins with a certificate authority, and with the credentials of every
// voter, since no leader could issue them. With options.out, also those of an administrator and a client.
// After another error than the following, or a crash, the directory must be removed.
//   INVALID_ARGUMENT   the node is not the first voter
//   ALREADY_EXISTS     the directory is formatted, or there are such credentials; nothing is changed
absl::StatusOr<FoundedCluster> FoundSecuredCluster(FileSystem& fs, const Options& options);

}  // namespace ballast::shardctl
