// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/server_lookup.h"

#include <set>
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/disk_states.h"
#include "client/public/cluster_status.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/node_addresses.h"
#include "protos/cluster_service.pb.h"

namespace ballast::admin {
namespace {

std::string WithoutFinalSlash(const v1::Registry& registry, const std::string& what) {
  const std::string bare(absl::StripSuffix(what, "/"));
  return client::MatchServers(registry, what).empty() &&
                 !client::MatchServers(registry, bare).empty()
             ? bare
             : what;
}

// For NODE:/path where the node's name is not its zone: the same with the node's host.
std::string WithHostOfNode(Call& call, const std::string& what) {
  const size_t colon = what.find(":/");
  if (colon == std::string::npos) return what;
  const auto listed = call.AskController<v1::ListNodesResponse>(v1::ListNodesRequest());
  if (!listed.ok()) return what;
  for (const v1::Node& node : listed->nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED && node.name() == what.substr(0, colon)) {
      return absl::StrCat(HostOfAddress(node.address()), what.substr(colon));
    }
  }
  return what;
}

}  // namespace

absl::StatusOr<client::NamedServers> LookUpServers(Call& call, const v1::Registry& registry,
                                                   const std::string& what) {
  if (what.empty()) {
    return absl::NotFoundError(
        "no chunk server matches ''; 'ballast disk list' lists ids and addresses");
  }
  std::string name = WithoutFinalSlash(registry, what);
  if (client::MatchServers(registry, name).empty())
    name = WithoutFinalSlash(registry, WithHostOfNode(call, what));
  std::set<std::string> running_ids;
  if (client::MatchServers(registry, name).size() > 1) {
    ASSIGN_OR_RETURN(const client::ClusterStatus status, call.client.Status(&call.cancel));
    // One that has not reported yet may be running.
    for (const client::DiskState& disk : client::DiskStates(status)) {
      if (!disk.lost()) running_ids.insert(disk.server_id);
    }
  }
  return client::ChooseServers(registry, running_ids, name);
}

absl::StatusOr<v1::RegisteredServer> LookUpServer(Call& call, const v1::Registry& registry,
                                                  const std::string& what) {
  ASSIGN_OR_RETURN(const client::NamedServers named, LookUpServers(call, registry, what));
  return named.current;
}

}  // namespace ballast::admin
