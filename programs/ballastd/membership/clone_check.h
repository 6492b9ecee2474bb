// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/env/files/file_system.h"
#include "common/mirror/mirror.h"
#include "common/rpc/trust/trust_agent.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/membership/cloned_files.h"
#include "protos/membership_service.pb.h"
#include "services/shardctl/server.h"

// Looks for another process with the identity on this machine's disks (docs/operations/cluster.md).
// These functions block, and use the credentials that the process has applied. A store
// that is not secured has no other machines, and passes.

namespace ballast::standalone {

struct StoreOptions;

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

// After a restore, the machines that keep their metadata could continue as a second cluster with the same id.
// Whichever side starts later finds the other's leader and does not serve. If both start while
// the other has no leader, they still do not mix: the restored node has a new id and credentials.

// Where a node looks for a leader.
struct KnownNodes {
  std::string cluster_id;
  std::set<std::string> addresses;
  std::set<std::string> own_addresses = {};  // its present and earlier ones
  bool only_voter = false;                   // so no other node can lead its cluster
};

// Whether the members that a directory has stored prove that no other node can lead. Pure.
bool IsOnlyVoter(const v1::GetMembersResponse& stored, bool formatted_as_spare);

// From `stored` and the directory of the node's shard controller, which is not running and may be empty or damaged.
KnownNodes ReadKnownNodes(FileSystem& fs, const std::string& directory,
                          const security::StoredSecurity& stored);

// Asks all addresses at once; one that does not respond within a second is no obstacle. `listening`: this node's
// controller runs, and is not asked.
//   FAILED_PRECONDITION   this node is the only voter, and another one leads
//   INVALID_ARGUMENT      a leader has an authority that this node does not trust, which changes nothing; or a
//                         trusted leader has locked it out or does not know it, which `trust` stores
absl::Status CheckForSecondCluster(const KnownNodes& known, TrustAgent& trust, bool listening);

// Whether a trusted leader at one of the addresses has locked out this process's credentials, or does not know them.
bool IsExcludedAt(const std::set<std::string>& addresses, const std::string& cluster_id);

// During a rotation, a node trusts two authorities.
bool TrustsAuthority(const security::Credentials& credentials, const std::string& fingerprint);

}  // namespace ballast::standalone
