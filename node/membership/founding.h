// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace ballast::standalone {

// Whether the first of --peers may create a cluster, because none of the `others` can hold one.
// Each must be running without a cluster or, with `alone`, have a host name that does not exist.
// A peer that is unreachable, and a name server that fails, prove nothing.
bool MayFoundCluster(const std::vector<std::string>& others, bool alone);

// One of `others` at which no node responds; empty if there is none.
std::string FindAbsentPeer(const std::vector<std::string>& others);

}  // namespace ballast::standalone
