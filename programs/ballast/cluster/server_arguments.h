// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "catalog/protocol/request.h"
#include "programs/ballast/command.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {

// The registered servers, removed ones included, without the settings.
absl::StatusOr<v1::Registry> FetchRegistry(Command& command);

// The name that ballastd gives the server of the directory `what`, which may be relative or a link, if
// only that name is registered. Otherwise `what`.
std::string RegisteredSpelling(const v1::Registry& registry, const std::string& what);

// Adds the command's server arguments to the field `servers`.
template <typename Request>
Request WithServers(const Command& command, const v1::Registry& registry, Request request) {
  for (const std::string& what : command.options.servers)
    request.add_servers(RegisteredSpelling(registry, what));
  return request;
}

}  // namespace ballast::client
