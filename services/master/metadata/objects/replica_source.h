// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>

#include "common/types/objects/storage_class.h"
#include "protos/internal/master_log.pb.h"

// How objects follow the setting default_replicas. Part of the log's meaning: never to be changed.

namespace ballast::master {

using ReplicaSource = v1::master_log::ReplicaSource;

// Keys in one FollowDefaultReplicas command.
inline constexpr size_t kFollowKeysMax = 256;

// How many replicas an object wants, why, and in which class. The source BUCKET also stands for the protection of
// that class.
struct ReplicaRule {
  ReplicaSource source = {};
  uint32_t wanted = 0;
  StorageClass storage_class = StorageClass::kStandard;

  friend auto operator<=>(const ReplicaRule&, const ReplicaRule&) = default;
};

// The setting, as it applies to one shard.
struct DefaultReplicas {
  uint32_t count = 0;
  bool may_lower = true;  // false: the shard has followed a newer setting

  // The number of replicas for an object that now wants `wanted`; 0, an inline object's, stays 0.
  uint32_t For(ReplicaSource source, uint32_t wanted) const {
    if (wanted == 0 || source == v1::master_log::REPLICA_SOURCE_EXPLICIT ||
        source == v1::master_log::REPLICA_SOURCE_BUCKET) {
      return wanted;
    }
    return source == v1::master_log::REPLICA_SOURCE_DEFAULT && may_lower ? count
                                                                         : std::max(wanted, count);
  }

  // The rule of an object that is to follow `source`, whose number is `count`.
  ReplicaRule Rebind(const ReplicaRule& now, ReplicaSource source) const {
    const bool follows = now.source == v1::master_log::REPLICA_SOURCE_DEFAULT ||
                         now.source == v1::master_log::REPLICA_SOURCE_BUCKET;
    if (!follows) return {now.source, For(now.source, now.wanted), now.storage_class};
    return {source, For(v1::master_log::REPLICA_SOURCE_DEFAULT, now.wanted), now.storage_class};
  }
};

}  // namespace ballast::master
