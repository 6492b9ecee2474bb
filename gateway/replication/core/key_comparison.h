// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gateway/replication/core/key_stores.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

struct KeyDifference {
  enum class Kind { kNone, kMissing, kDifferent, kExtra };

  Kind kind = Kind::kNone;
  std::string detail = "";            // of the newest entry that differs
  std::vector<uint64_t> resend = {};  // the generations that can be repaired by sending them again
  bool has_gap = false;               // an older entry differs that cannot be
};

// Compares the entries of a key that have a receipt with the destination's. Both are oldest first, and nothing of
// the key is pending. Older replicas that the source no longer has are no difference.
// A current version that somebody else wrote is recognized only if it is described. Pure.
KeyDifference CompareKey(const std::vector<v1::ObjectInfo>& source,
                         const std::vector<RemoteEntry>& remote, const KeyRules& rules);

}  // namespace ballast::replication
