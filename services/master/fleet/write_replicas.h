// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>

#include "services/master/fleet/protection_policy.h"
#include "services/master/metadata/draft_table.h"

namespace ballast::master {

// The replicas for the next chunk of `draft`: those that it began with, or more if the protection
// that it follows has been raised since.
inline ReplicaRule ReplicasOfNextChunk(const DraftTable& drafts, const Draft& draft,
                                       const ProtectionPolicy& policy) {
  const Draft& whole = draft.is_part() ? *drafts.Find(draft.upload) : draft;
  ReplicaRule rule{whole.replica_source, whole.wanted_replicas};
  if (rule.source == v1::master_log::REPLICA_SOURCE_DEFAULT ||
      rule.source == v1::master_log::REPLICA_SOURCE_BUCKET) {
    rule.wanted =
        std::max(rule.wanted, policy.BucketReplicas(whole.key).value_or(policy.default_replicas()));
  }
  return rule;
}

// Whether the chunk belongs to a write whose protection has been raised. Its record then wants
// fewer replicas than it will after the commit.
inline bool AwaitsMoreReplicas(const DraftTable& drafts, uint64_t sequence,
                               const ProtectionPolicy& policy) {
  if (!drafts.Owns(sequence)) return false;
  bool awaits = false;
  drafts.ForEach([&](const Draft& draft) {
    awaits |= draft.Owns(sequence) &&
              ReplicasOfNextChunk(drafts, draft, policy).wanted > draft.wanted_replicas;
  });
  return awaits;
}

}  // namespace ballast::master
