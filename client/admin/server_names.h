// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <set>

#include "absl/status/statusor.h"
#include "protos/maintenance.pb.h"
#include "protos/shardctl_service.pb.h"

// How people call chunk servers. Pure.

namespace ballast::client {

inline constexpr size_t kServerIdPrefixMin = 8;

// How a chunk server is called where only its id is known.
using ServerNames = std::function<std::string(const std::string& server_id)>;

ServerNames NamesOf(v1::Registry registry);

// By id, the beginning of an id (8 characters or more), name or address. A name may be preceded
// by its zone or host and a colon. One that was removed is
// meant only if no other is called so.
absl::StatusOr<v1::RegisteredServer> FindServer(const v1::Registry& registry,
                                                const std::string& what);
// All that FindServer chooses from, oldest first.
std::vector<v1::RegisteredServer> MatchServers(const v1::Registry& registry,
                                               const std::string& what);

// After a disk was replaced, the old and the new server have the same name and address.
struct NamedServers {
  v1::RegisteredServer current;
  std::vector<v1::RegisteredServer> replaced;
};

// Like FindServer, but several matches on one host are a server and its predecessors: the current
// one is running or, if none is, the newest. NOT_FOUND for no match or an ambiguous one. Pure.
absl::StatusOr<NamedServers> ChooseServers(const v1::Registry& registry,
                                           const std::set<std::string>& running_ids,
                                           const std::string& what);

// "a/b, c/d and 3 more": the objects that a removal loses.
std::string LostKeysText(const v1::CheckRemovalResponse& check);

}  // namespace ballast::client
