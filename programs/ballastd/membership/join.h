// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/files/file_system.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

inline constexpr size_t kClusterSecretBytesMin = 16;
inline constexpr char kClusterSecretNeededText[] =
    "--peers needs a --cluster-secret of at least 16 characters, such as the output of "
    "'openssl rand -hex 16'";

struct JoinOptions {
  std::string token;
  std::vector<std::string> peers;  // excludes `token`, and requires `cluster_secret` to join
  std::string cluster_secret;
  std::string s3_address;                // HOST:PORT or :PORT; checked before the token is spent
  bool bootstrap_alone = false;          // see MayFoundCluster
  std::vector<std::string> rejoin = {};  // ids of nodes that may start over with `cluster_secret`
  std::string advice = {};               // about peers that keep the cluster from forming
};

// What --join and --peers do before the store starts: enrolls this machine unless it is a node
// already, or is the one to found the cluster, and completes `store`. A refused join changes
// nothing. An interrupted one continues when it is repeated. It waits for a leader without
// limit, and with peers also for a cluster that does not respond at all. With a new token, a clone
// of a node sets its files aside and joins as a new node.
//   CANCELLED   a stop signal is pending
absl::Status PrepareJoin(FileSystem& fs, const JoinOptions& join, StoreOptions& store);

// The given name, or else this machine's host name, reduced to what a node name allows.
std::string NodeNameOf(const StoreOptions& options);

}  // namespace ballast::standalone
