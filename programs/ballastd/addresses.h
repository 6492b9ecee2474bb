// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/types/cluster/nodes.h"

namespace ballast::standalone {

// Where a server listens that others know under `address`: a name may lead to the loopback interface on its
// own machine.
inline std::string ListenAddress(const std::string& address) {
  return IsLoopbackAddress(address) ? address : WithHost(address, "0.0.0.0");
}

}  // namespace ballast::standalone
