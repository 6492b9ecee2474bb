// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "common/types/node_addresses.h"
#include "protos/shardctl_service.pb.h"

// Where a chunk server is: its host, and its name on that host. Names repeat across hosts.

namespace ballast {

bool OnSameHost(absl::string_view a, absl::string_view b);

// True if both have the same name, or without a name the same address, on one host: one of them is
// a new disk in the place of the other.
bool InSamePlace(const v1::RegisteredServer& a, const v1::RegisteredServer& b);

// The same host and the same zone: they fail together.
bool OnSameMachine(const v1::RegisteredServer& a, const v1::RegisteredServer& b);

// In avoid_server_ids, this prefix and a server's id stand for all servers of its machine.
inline constexpr absl::string_view kMachineOfPrefix = "machine/";
std::string MachineOfServer(absl::string_view server_id);

// True if `server` has a name, and a later server is in the same place.
bool WasReplaced(const v1::Registry& registry, const v1::RegisteredServer& server);

}  // namespace ballast
