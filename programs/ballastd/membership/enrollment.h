// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"

namespace ballast::standalone {

// The conversation by which a machine obtains its place and its certificate from a cluster.

// Certificates and S3 signatures stop working if clocks differ by much more.
inline constexpr absl::Duration kClockSkewAllowed = absl::Minutes(5);

// For the first response of a controller.
inline constexpr absl::Duration kAuthorityTimeout = absl::Seconds(2);

class Enrollment {
 public:
  // Finds the leading controller among `token.addresses` and those that they name, and verifies
  // that it is the cluster's: by `token.authority_sha256` or, if that is empty, by its proof that it
  // knows `token.secret`. Sends nothing secret. One attempt at each address.
  //   UNAVAILABLE           no leader responds; with the reason of a controller, if one gave any,
  //                         or NOT_READY if one accepts connections but is too slow
  //   PERMISSION_DENIED     it is another cluster, or has another secret
  //   FAILED_PRECONDITION   the clocks differ by more than kClockSkewAllowed
  static absl::StatusOr<Enrollment> Begin(const v1::JoinToken& token,
                                          absl::Duration timeout = kAuthorityTimeout);

  const std::string& cluster_id() const { return authority_.cluster_id(); }
  const std::string& controller() const { return controller_; }

  // `request` needs a name and an address. Changes nothing.
  absl::Status Check(v1::EnrollRequest request, const std::string& key) const;
  // Enrolls the key in `store`, and stores the result there. Repeatable.
  absl::Status Finish(v1::EnrollRequest request, security::SecurityStore& store) const;

 private:
  Enrollment(std::string controller, v1::GetAuthorityResponse authority, std::string secret)
      : controller_(std::move(controller)),
        authority_(std::move(authority)),
        secret_(std::move(secret)) {}
  absl::StatusOr<v1::EnrollResponse> Call(v1::EnrollRequest request, const std::string& key) const;

  std::string controller_;
  v1::GetAuthorityResponse authority_;
  std::string secret_;
};

// Kills the process if the variable BALLAST_TEST_CRASH_AT names this step of a join.
// BALLAST_TEST_PAUSE_AT stops it there with SIGSTOP, once. Only the starting thread may call it.
void CrashIfTested(absl::string_view step);

// Keeps a node whose disks were all replaced from creating a second, empty store.

// What a node sends to the first port of a node that it misses.
inline constexpr char kMemberCall[] = "ballast: this address is a node of a cluster\n";

// Records in the user's state directory whether these disks belong to a cluster of several machines.
// Best effort: there may be no such directory.
void RememberMembership(const std::vector<std::string>& disks, bool is_member);

// Before a store is created at `address` (empty: the default). FAILED_PRECONDITION if that record
// exists, or if a cluster calls the address. Listens for half a second, unless it is a loopback one.
absl::Status CheckNotFormerMember(const std::vector<std::string>& disks,
                                  const std::string& address);

// Whether the node record shows a cluster with other nodes. A node that has just joined lists only
// the founder, node 1, whose own entry may in turn be an address from which it has moved.
inline bool KnowsOtherNodes(const security::StoredSecurity& stored) {
  if (!stored.has_certificate() || stored.node_id == 0 || stored.controllers.empty()) return false;
  return stored.controllers.size() > 1 ||
         (stored.node_id != 1 && stored.controllers.front() != stored.address);
}

}  // namespace ballast::standalone
