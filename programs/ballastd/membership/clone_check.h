// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/membership/cloned_files.h"
#include "programs/ballastd/store.h"

// Looks for another process with the identity on this machine's disks (docs/operations/cluster.md).
// These functions block, and use the credentials that the process has applied. A store
// that is not secured has no other machines, and passes.

namespace ballast::standalone {

// Whether --cluster-address replaces the stored address.
bool ChangesAddress(const security::StoredSecurity& stored, const StoreOptions& options);

// Before the node's controller starts. Waits without limit for kUnique or kDuplicate.
//   CANCELLED   a stop signal is pending
absl::StatusOr<CloneVerdict> AwaitCloneVerdict(const security::StoredSecurity& stored,
                                               const StoreOptions& options);

// After kUnique, before the logs are opened. If a copy has run as this node meanwhile, these disks lack
// what that has acknowledged, and their vote could elect a leader without it. Waits without limit until
// the other voters need no such vote. Ends with GuardCopiedLogs, which writes to the metadata.
//   CANCELLED   a stop signal is pending
absl::Status AwaitOthersIfSuperseded(const CloneVerdict& verdict,
                                     const security::StoredSecurity& stored,
                                     const StoreOptions& options, mirror::Mirror& mirror,
                                     absl::FunctionRef<bool()> others_have_majority);

// One attempt: INVALID_ARGUMENT if this node responds at its stored address on another machine.
// `own` is this process's controller, or null if that is not running.
absl::Status CheckOriginalIsAbsent(const security::StoredSecurity& stored,
                                   const shardctl::Server* own);

// Those of a joining node's `disks` whose chunk servers another node provably still has. If any disk has
// a chunk server, it waits for the cluster without limit.
absl::StatusOr<std::vector<std::string>> FindClonedDisks(FileSystem& fs,
                                                         const std::vector<std::string>& disks,
                                                         const security::StoredSecurity& stored);

}  // namespace ballast::standalone
