// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "common/mirror/mirror.h"
#include "protos/membership_service.pb.h"

// Keeps the logs of a starting node from voting if they may be old copies (common/raft/suspect_log.h).

namespace ballast::standalone {

struct LogOrigin {
  bool moves = false;            // the node starts at a new address
  bool superseded = false;       // a copy has run as this node meanwhile
  bool vouched = false;          // the operator accepts the logs as they are
  v1::GetMembersResponse group;  // the controllers, as a running one has reported them
};

// Before the logs are opened. Makes them suspect if the node is superseded, or has changed both its address
// and its machine. Deletes nothing; durable on return.
//   INVALID_ARGUMENT   it is a copy of a lone voter, and another node has newer entries; nothing was changed
absl::Status GuardCopiedLogs(mirror::Mirror& mirror, const LogOrigin& origin);

}  // namespace ballast::standalone
