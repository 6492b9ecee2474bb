// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "protos/maintenance.pb.h"

namespace ballast::client {

// "1.0 MiB/s, ETA 5s", or "waiting" while nothing is copied for a reason that `repair` names.
std::string RepairPaceText(const v1::RepairState& repair);

}  // namespace ballast::client
