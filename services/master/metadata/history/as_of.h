// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <limits>
#include <optional>

#include "common/types/ids.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {

// A moment of one shard's past (AsOf in protos/versions.proto). A key's newest entry at that moment is the first, from
// the newest on, that existed then.
struct Moment {
  std::optional<uint64_t> unix_ms = std::nullopt;
  Generation last_generation = Generation(std::numeric_limits<uint64_t>::max());

  bool operator==(const Moment&) const = default;

  bool Existed(Generation generation, uint64_t modified_unix_ms) const {
    return generation <= last_generation && modified_unix_ms <= unix_ms.value_or(modified_unix_ms);
  }
  bool Existed(const ObjectRecord& entry) const {
    return Existed(entry.generation(), entry.modified_unix_ms());
  }
  // Whether that entry was already hidden by one that has been removed since.
  bool WasHidden(const ObjectRecord& entry) const {
    return unix_ms.has_value() && entry.noncurrent_unix_ms() != 0 &&
           entry.noncurrent_unix_ms() <= *unix_ms;
  }
  bool Shows(const ObjectRecord& entry) const {
    return !entry.is_delete_marker() && !WasHidden(entry);
  }
};

inline Moment MomentOf(const mlog::Snapshots::Snapshot& snapshot) {
  return {.unix_ms = snapshot.unix_ms() == 0 ? std::nullopt : std::optional(snapshot.unix_ms()),
          .last_generation = Generation(snapshot.generation())};
}

// Null if there is none, or `rules` is null.
inline const mlog::Snapshots::Snapshot* FindSnapshot(const mlog::BucketRules* rules, uint64_t id) {
  if (rules == nullptr) return nullptr;
  for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
    if (snapshot.id() == id) return &snapshot;
  }
  return nullptr;
}

}  // namespace ballast::master
