// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "common/types/replica_origin.h"
#include "gateway/replication/core/key_stores.h"
#include "protos/object_info.pb.h"

namespace ballast::replication {

// A version or marker of the source as one target sees it. `object` outlives it.
struct SourceEntry {
  SourceEntry(const v1::ObjectInfo& object, const KeyRules& rules);

  uint64_t generation() const { return object->generation(); }
  bool is_marker() const { return object->is_delete_marker(); }
  bool was_delivered() const { return receipt != nullptr && !receipt->skipped(); }

  // Both require a described version.
  bool IsOriginOf(const RemoteEntry& remote) const;
  // Whether their sizes or digests differ, and whether both are known to be equal.
  bool Contradicts(const RemoteEntry& remote) const;
  bool HasContentOf(const RemoteEntry& remote) const;
  // Whether a foreign version is a copy of this one, made by other means.
  bool MayTakeOver(const RemoteEntry& remote, const KeyRules& rules) const;

  const v1::ObjectInfo* object;
  SourceVersion version;  // of a marker, only the selection
  ReplicaOrigin origin;
  bool came_from_remote = false;
  bool is_rewritten =
      false;  // its metadata was replaced since its delivery, so its replica is outdated
  const v1::Receipt* receipt = nullptr;
  std::string remote_version_id;  // from the receipt; empty if that names no particular version
};

// The version id in a receipt; empty for the null version, which any write may have replaced.
std::string RemoteVersionIn(const std::string& receipt);

}  // namespace ballast::replication
