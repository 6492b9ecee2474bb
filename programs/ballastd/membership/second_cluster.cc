// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/membership/second_cluster.h"

#include <map>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/ip_network.h"
#include "common/env/optional_thread.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/stored_members.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/certificates.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"
#include "protos/cluster_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {
namespace {

constexpr absl::Duration kLeaderProbeTimeout = absl::Seconds(1);

// The fingerprints of the leaders' authorities, by address. Needs no credentials, and so proves nothing.
std::map<std::string, std::string> FindLeaders(const std::string& cluster_id,
                                               const std::set<std::string>& addresses) {
  std::map<std::string, std::string> leaders;
  for (const std::string& address : addresses) leaders[address];
  RunInParallel(leaders.size(), [&](size_t i) {
    auto& [address, fingerprint] = *std::next(leaders.begin(), static_cast<std::ptrdiff_t>(i));
    const auto response = CallServer<v1::GetAuthorityResponse>(
        *MakeEnrollmentChannel(address, ""), "", v1::GetAuthorityRequest(), kLeaderProbeTimeout);
    if (!response.ok() || response->cluster_id() != cluster_id) return;
    fingerprint = security::FingerprintOf(response->authority()).value_or("");
  });
  std::erase_if(leaders, [](const auto& leader) { return leader.second.empty(); });
  return leaders;
}

// The name of a lost machine may now lead to this one.
bool IsAliasOfOwnAddress(const KnownNodes& known, const std::string& address) {
  const uint16_t port = PortOfAddress(address);
  return absl::c_any_of(known.own_addresses,
                        [&](const std::string& own) { return PortOfAddress(own) == port; }) &&
         IsOwnHost(address);
}

bool LeaderExcludes(const std::string& leader, const std::string& cluster_id) {
  const absl::Status status =
      CallServer<v1::ListNodesResponse>(*MakeChannel(leader), cluster_id, v1::ListNodesRequest(),
                                        kLeaderProbeTimeout)
          .status();
  return IsRevokedError(status) || IsNodeUnknown(status);
}

}  // namespace

bool IsOnlyVoter(const v1::GetMembersResponse& stored, bool formatted_as_spare) {
  // A spare that is catching up may have an old membership in which an earlier directory was the only voter.
  return !formatted_as_spare && absl::c_all_of(stored.members(), [&](const auto& member) {
    return member.voter() == (member.node_id() == stored.node_id());
  });
}

KnownNodes ReadKnownNodes(FileSystem& fs, const std::string& directory,
                          const security::StoredSecurity& stored) {
  KnownNodes known{.cluster_id = stored.cluster_id,
                   .addresses = {stored.controllers.begin(), stored.controllers.end()},
                   .own_addresses = {stored.address}};
  shardctl::Options controller;
  controller.folder = directory;
  v1::ListNodesResponse cluster;
  v1::QueryResponse shards;
  std::string authorities;
  if (!shardctl::ReadStoredCluster(fs, controller, cluster, shards, authorities).ok()) return known;
  if (cluster.nodes_size() <= 1 && known.addresses.size() <= 1) return known;
  const auto identity = ReadMemberIdentity(fs, directory);
  const auto group = ReadStoredMembers(fs, directory);
  if (!identity.ok() || !group.ok()) return known;
  known.cluster_id = identity->cluster_id;
  known.only_voter = IsOnlyVoter(*group, identity->joined);
  for (const v1::Node& node : cluster.nodes()) {
    if (node.node_id() == group->node_id()) known.own_addresses.insert(node.address());
    // A machine that is locked out has no say over a cluster that has grown again.
    const bool may_lead = known.only_voter || !stored.revoked.contains(node.principal_id());
    if (node.state() != v1::NODE_STATE_REMOVED && may_lead) known.addresses.insert(node.address());
  }
  return known;
}

absl::Status CheckForSecondCluster(const KnownNodes& known, TrustAgent& trust, bool listening) {
  const security::StoredSecurity stored = trust.store().Get();
  std::set<std::string> addresses = known.addresses;
  if (listening) {
    for (const std::string& own : known.own_addresses) addresses.erase(own);
  } else {
    addresses.erase(stored.address);
  }
  for (const auto& [leader, fingerprint] : FindLeaders(known.cluster_id, addresses)) {
    if (listening && IsAliasOfOwnAddress(known, leader)) continue;
    if (known.only_voter) {
      return absl::FailedPreconditionError(absl::StrCat(
          leader,
          " leads a second cluster with this one's id; after a restore, stop all other machines "
          "before you start the restored one"));
    }
    if (!stored.has_certificate()) continue;
    if (!TrustsAuthority(stored.credentials, fingerprint)) {
      return InvalidArgument(absl::StrCat("the cluster at ", leader,
                                          " has other keys than this machine, after a restore or a "
                                          "rotation; run 'ballast machine add' "
                                          "there and start this one with --join"));
    }
    if (LeaderExcludes(leader, stored.cluster_id)) {
      trust.store()
          .UpdateAnyway([](security::StoredSecurity& next) { next.locked_out = true; })
          .IgnoreError();
      return InvalidArgument(kLockedOutText);
    }
  }
  return absl::OkStatus();
}

bool IsExcludedAt(const std::set<std::string>& addresses, const std::string& cluster_id) {
  return absl::c_any_of(FindLeaders(cluster_id, addresses), [&](const auto& leader) {
    return LeaderExcludes(leader.first, cluster_id);
  });
}

bool TrustsAuthority(const security::Credentials& credentials, const std::string& fingerprint) {
  const auto trusted = security::ReadAuthorities(credentials.authority);
  return !trusted.ok() || absl::c_any_of(*trusted, [&](const security::Authority& one) {
    return one.fingerprint == fingerprint;
  });
}

}  // namespace ballast::standalone
