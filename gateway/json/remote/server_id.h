// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"

namespace ballast::gateway {

// The id under which a cluster registers a server that only messages name. Computed from cluster and
// name alone, so that after a restart, or on another machine, the gateway finds the same server. A
// UUID of version 8 (from our own hash).
std::string ServerIdOf(absl::string_view cluster_id, absl::string_view name);

}  // namespace ballast::gateway
