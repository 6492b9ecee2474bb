// SPDX-License-Identifier: Apache-2.0
#include "client/admin/server_names.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "client/admin/disk_states.h"
#include "common/base/printable.h"
#include "common/types/cluster/server_place.h"

namespace ballast::client {
namespace {

// A store that took over a disk of MinIO is in a directory of that disk, and named after it.
constexpr char kNestedStoreSuffix[] = "/.ballast";

bool IsQualifiedNameOf(const v1::RegisteredServer& server, absl::string_view what) {
  return !server.name().empty() && absl::ConsumeSuffix(&what, server.name()) &&
         absl::ConsumeSuffix(&what, ":") && !what.empty() &&
         (what == server.zone() || what == HostOfAddress(server.address()));
}

}  // namespace

ServerNames NamesOf(v1::Registry registry) {
  return [registry = std::move(registry)](const std::string& id) {
    for (const v1::RegisteredServer& server : registry.servers()) {
      if (server.server_id() == id) return QualifiedName(registry, server);
    }
    return id;
  };
}

std::vector<v1::RegisteredServer> MatchServers(const v1::Registry& registry,
                                               const std::string& what) {
  std::vector<v1::RegisteredServer> found;
  const std::string nested = what + kNestedStoreSuffix;
  for (const v1::RegisteredServer& server : registry.servers()) {
    if (server.server_id() == what || server.name() == what || server.address() == what ||
        IsQualifiedNameOf(server, what) || server.name() == nested ||
        IsQualifiedNameOf(server, nested) ||
        (what.size() >= kServerIdPrefixMin && absl::StartsWith(server.server_id(), what))) {
      found.push_back(server);
    }
  }
  const auto was_removed = [](const v1::RegisteredServer& server) {
    return server.state() == v1::SERVER_STATE_REMOVED;
  };
  if (!std::all_of(found.begin(), found.end(), was_removed)) {
    std::erase_if(found, was_removed);
  }
  return found;
}

absl::StatusOr<v1::RegisteredServer> FindServer(const v1::Registry& registry,
                                                const std::string& what) {
  const std::vector<v1::RegisteredServer> found = MatchServers(registry, what);
  if (found.size() == 1) {
    return found[0];
  }
  const std::string ids = absl::StrJoin(found, ", ", [](std::string* out, const auto& server) {
    absl::StrAppend(out, server.server_id(), " at ", server.address());
  });
  if (!found.empty() && found.front().name() == found.back().name() &&
      QualifiedName(registry, found.front()) != QualifiedName(registry, found.back())) {
    std::set<std::string> names;
    for (const v1::RegisteredServer& server : found) names.insert(QualifiedName(registry, server));
    return absl::NotFoundError(absl::StrCat(found.size(), " disks match '", what,
                                            "': name the machine (", absl::StrJoin(names, ", "),
                                            ") or use the id (", ids, ")"));
  }
  return absl::NotFoundError(
      found.empty()
          ? absl::StrCat("no disk matches '", what, "'; see 'ballast disk list'")
          : absl::StrCat(found.size(), " disks match '", what, "': use the id (", ids, ")"));
}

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

std::string LostKeysText(const v1::CheckRemovalResponse& check) {
  std::string text = absl::StrJoin(check.keys_lost(), ", ", [](std::string* out, const auto& key) {
    out->append(PrintableKey(key));
  });
  const uint64_t named = static_cast<uint64_t>(check.keys_lost_size());
  if (check.objects_lost() > named) {
    absl::StrAppend(&text, " and ", check.objects_lost() - named, " more");
  }
  return text;
}

}  // namespace ballast::client
