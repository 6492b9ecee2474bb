// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

// Keeps a node whose disks were all replaced from creating a second, empty store.

namespace ballast::standalone {

// What a node sends to the first port of a node that it misses.
inline constexpr char kMemberCall[] = "ballast: this address is a node of a cluster\n";

// Records in the user's state directory whether these disks belong to a cluster of several machines.
// Best effort: there may be no such directory.
void RememberMembership(const std::vector<std::string>& disks, bool is_member);

// Before a store is created at `address` (empty: the default). FAILED_PRECONDITION if that record
// exists, or if a cluster calls the address. Listens for half a second, unless it is a loopback one.
absl::Status CheckNotFormerMember(const std::vector<std::string>& disks,
                                  const std::string& address);

}  // namespace ballast::standalone
