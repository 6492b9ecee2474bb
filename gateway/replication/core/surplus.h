// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "gateway/replication/core/key_stores.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

// The entries of one key at a Ballast that the source does not have: versions, oldest first, and then markers.
// They may be foreign. Without `whole_history`, only a current version whose key the source has deleted counts.
std::vector<RemoteEntry> FindSurplus(const std::vector<v1::ObjectInfo>& source,
                                     const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                                     bool whole_history);

}  // namespace ballast::replication
