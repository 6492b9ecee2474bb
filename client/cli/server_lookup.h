// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/cli/command.h"

// Which chunk server an argument means. After a disk was replaced, the old and the new server have
// the same name and address.

namespace ballast::client {

struct NamedServers {
  v1::RegisteredServer current;
  std::vector<v1::RegisteredServer> replaced;
};

// Like FindServer, but several matches on one host are a server and its predecessors: the current
// one is running or, if none is, the newest. NOT_FOUND for no match or an ambiguous one. Pure.
absl::StatusOr<NamedServers> ChooseServers(const v1::Registry& registry,
                                           const std::set<std::string>& running_ids,
                                           const std::string& what);

// The same, asking the cluster who is running if that matters. A path may also be relative or end
// with a slash.
absl::StatusOr<NamedServers> LookUpServers(Command& command, const v1::Registry& registry,
                                           const std::string& what);
// Only the current one.
absl::StatusOr<v1::RegisteredServer> LookUpServer(Command& command, const v1::Registry& registry,
                                                  const std::string& what);

}  // namespace ballast::client
