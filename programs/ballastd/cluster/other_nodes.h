// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/security/security_directory.h"

namespace ballast::standalone {

// Whether the node record shows a cluster with other nodes. A node that has just joined lists only
// the founder, node 1, whose own entry may in turn be an address from which it has moved.
inline bool KnowsOtherNodes(const security::StoredSecurity& stored) {
  if (!stored.has_certificate() || stored.node_id == 0 || stored.controllers.empty()) return false;
  return stored.controllers.size() > 1 ||
         (stored.node_id != 1 && stored.controllers.front() != stored.address);
}

}  // namespace ballast::standalone
