// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "protos/object_info.pb.h"
#include "replication/core/key_stores.h"

namespace ballast::replication {

struct KeyDifference {
  enum class Kind { kNone, kMissing, kDifferent, kExtra, kExpired };

  Kind kind = Kind::kNone;
  std::string detail = "";            // of the newest entry that differs
  std::vector<uint64_t> resend = {};  // the generations that can be repaired by sending them again
  bool has_gap = false;               // an older entry differs that cannot be

  bool is_loss() const { return kind == Kind::kMissing || kind == Kind::kDifferent; }
};

// Compares the entries of a key that have a receipt with the destination's. Both are oldest first, and nothing of
// the key is pending. Older replicas that the source no longer has are no difference.
// A current version that somebody else wrote is recognized only if it is described. Pure.
KeyDifference CompareKey(const std::vector<v1::ObjectInfo>& source,
                         const std::vector<RemoteEntry>& remote, const KeyRules& rules);

// Whether the destination's own lifecycle rules may have removed the replica of an entry.
using MayHaveExpired = std::function<bool(const v1::ObjectInfo& entry, bool is_current)>;

// As CompareKey, without the older entries that have expired or that the destination never held. kExpired if the
// current version has.
KeyDifference CompareUnexpired(const std::vector<v1::ObjectInfo>& source,
                               const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                               const MayHaveExpired& may_have_expired);

// Withdraws the repair of an entry that the destination keeps losing.
void LimitRepairs(const std::vector<v1::ObjectInfo>& source, const KeyRules& rules,
                  KeyDifference& difference);

struct ReplicaPair {
  const v1::ObjectInfo* version;
  const RemoteEntry* replica;
  bool is_newest;  // on both sides
};

// The versions whose replicas look intact, newest first. They point into the arguments.
std::vector<ReplicaPair> PairReplicas(const std::vector<v1::ObjectInfo>& source,
                                      const std::vector<RemoteEntry>& remote,
                                      const KeyRules& rules);

// For a replica whose data differs or cannot be read. It is replaced only if its origin shows that the source sent it.
KeyDifference DamageOf(const ReplicaPair& pair, const KeyRules& rules, bool unreadable);

// The entries of one key at a Ballast that the source does not have: versions, oldest first, and then markers.
// They may be foreign. Without `whole_history`, only a current version whose key the source has deleted counts.
std::vector<RemoteEntry> FindSurplus(const std::vector<v1::ObjectInfo>& source,
                                     const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                                     bool whole_history);

}  // namespace ballast::replication
