// SPDX-License-Identifier: Apache-2.0
#include "common/types/cluster/server_place.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace ballast {

bool OnSameHost(absl::string_view a, absl::string_view b) {
  return HostOfAddress(a) == HostOfAddress(b);
}

bool InSamePlace(const v1::RegisteredServer& a, const v1::RegisteredServer& b) {
  return a.name() == b.name() &&
         (a.name().empty() ? a.address() == b.address() : OnSameHost(a.address(), b.address()));
}

bool OnSameMachine(const v1::RegisteredServer& a, const v1::RegisteredServer& b) {
  return a.zone() == b.zone() && OnSameHost(a.address(), b.address());
}

std::string MachineOfServer(absl::string_view server_id) {
  return absl::StrCat(kMachineOfPrefix, server_id);
}

bool WasReplaced(const v1::Registry& registry, const v1::RegisteredServer& server) {
  return !server.name().empty() &&
         absl::c_any_of(registry.servers(), [&](const v1::RegisteredServer& other) {
           return other.server_index() > server.server_index() && InSamePlace(server, other);
         });
}

}  // namespace ballast
