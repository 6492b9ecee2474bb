// SPDX-License-Identifier: Apache-2.0
#include "client/cli/server_lookup.h"

#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "client/admin/disk_states.h"
#include "client/cli/server_names.h"
#include "common/base/status_macros.h"
#include "common/types/server_place.h"

namespace ballast::client {
namespace {

// The name that ballastd gives the server of directory `what`, if only that name is registered.
std::string RegisteredSpelling(const v1::Registry& registry, const std::string& what) {
  if (what.empty() || !MatchServers(registry, what).empty()) return what;
  if (const std::string bare(absl::StripSuffix(what, "/"));
      !bare.empty() && !MatchServers(registry, bare).empty()) {
    return bare;
  }
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(what, error);
  for (const std::filesystem::path& path :
       {absolute.lexically_normal(), std::filesystem::weakly_canonical(absolute, error)}) {
    std::string name(absl::StripSuffix(path.native(), "/"));
    if (!name.empty() && !MatchServers(registry, name).empty()) return name;
  }
  return what;
}

// For NODE:/path where the node's name is not its zone: the same with the node's host.
std::string WithHostOfNode(Command& command, const std::string& what) {
  const size_t colon = what.find(":/");
  if (colon == std::string::npos) return what;
  const auto listed =
      command.client->controller().Call<v1::ListNodesResponse>(v1::ListNodesRequest());
  if (!listed.ok()) return what;
  for (const v1::Node& node : listed->nodes()) {
    if (node.state() != v1::NODE_STATE_REMOVED && node.name() == what.substr(0, colon)) {
      return absl::StrCat(HostOfAddress(node.address()), what.substr(colon));
    }
  }
  return what;
}

}  // namespace

absl::StatusOr<NamedServers> ChooseServers(const v1::Registry& registry,
                                           const std::set<std::string>& running_ids,
                                           const std::string& what) {
  std::vector<v1::RegisteredServer> found = MatchServers(registry, what);
  const auto is_running = [&](const v1::RegisteredServer& server) {
    return running_ids.contains(server.server_id());
  };
  const auto in_same_place = [&](const v1::RegisteredServer& server) {
    return InSamePlace(server, found.front());
  };
  if (found.empty() || !absl::c_all_of(found, in_same_place) ||
      absl::c_count_if(found, is_running) > 1) {
    return FindServer(registry, what).status();
  }
  const auto current = std::find_if(found.begin(), found.end() - 1, is_running);
  NamedServers named;
  named.current = *current;
  found.erase(current);
  named.replaced = std::move(found);
  return named;
}

absl::StatusOr<NamedServers> LookUpServers(Command& command, const v1::Registry& registry,
                                           const std::string& what) {
  std::string name = RegisteredSpelling(registry, what);
  if (MatchServers(registry, name).empty()) {
    name = RegisteredSpelling(registry, WithHostOfNode(command, what));
  }
  std::set<std::string> running_ids;
  if (MatchServers(registry, name).size() > 1) {
    ASSIGN_OR_RETURN(const ClusterStatus status, command.client->Status(&command.cancel));
    // One that has not reported yet may be running.
    for (const DiskState& disk : DiskStates(status)) {
      if (!disk.lost()) running_ids.insert(disk.server_id);
    }
  }
  return ChooseServers(registry, running_ids, name);
}

absl::StatusOr<v1::RegisteredServer> LookUpServer(Command& command, const v1::Registry& registry,
                                                  const std::string& what) {
  ASSIGN_OR_RETURN(const NamedServers named, LookUpServers(command, registry, what));
  return named.current;
}

}  // namespace ballast::client
