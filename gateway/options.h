// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "gateway/cluster_backend.h"

namespace ballast::gateway {

// The flags of the gateway.
struct Options {
  RemoteBackendOptions remote;  // no addresses: the embedded cluster
  EmbeddedBackendOptions embedded;
  bool verbose = false;         // log lines of information, too
  std::string metrics_address;  // empty: none
  uint64_t memory_bytes = 0;    // for AdoptMemoryBudget

  bool IsRemote() const { return !remote.cluster.empty(); }
};

// INVALID_ARGUMENT with one line that explains the mistake.
absl::Status Validate(const Options& options);

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

}  // namespace ballast::gateway
