// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "services/master/metadata/shard.h"

// Reads of the past, and the entries that snapshots hold (docs/internals/protocols/history.md).

namespace ballast::master {

const ObjectRecord* Shard::FindEntryAt(absl::string_view key, const Moment& moment) const {
  const ObjectRecord* const current = objects_.Find(key);
  if (current != nullptr && moment.Existed(*current)) return current;
  const ObjectTable& table = versions_.records();
  if (table.database() != nullptr && table.size() > 0) {
    return table.database()->FindAt(table.id(), key, moment);
  }
  std::optional<Generation> found;
  table.Scan(std::string(key) + '\0', "", [&](const ObjectRecord& entry) {
    if (moment.Existed(entry)) found = entry.generation();
    return !found.has_value();
  });
  return found.has_value() ? versions_.Find(key, *found) : nullptr;
}

void Shard::AdoptSnapshots(mlog::BucketRules& rules) const {
  if (!rules.has_snapshots()) return;
  const mlog::BucketRules* const before = FindRules(rules.bucket());
  const auto& known =
      (before != nullptr ? before->snapshots() : mlog::Snapshots::default_instance()).snapshots();
  for (mlog::Snapshots::Snapshot& snapshot : *rules.mutable_snapshots()->mutable_snapshots()) {
    const auto same = std::find_if(known.begin(), known.end(), [&snapshot](const auto& other) {
      return other.id() == snapshot.id();
    });
    const bool is_new = same == known.end();
    snapshot.set_generation(is_new ? last_generation_ : same->generation());
    snapshot.set_held_versions(is_new ? 0 : same->held_versions());
    snapshot.set_held_bytes(is_new ? 0 : same->held_bytes());
  }
}

// If the first snapshot after an entry does not show it, a newer entry hides it in all later ones too.
absl::Status Shard::CheckNotInSnapshot(const ObjectRecord& entry) const {
  const mlog::BucketRules* const rules = FindRules(BucketOfKey(entry.key()));
  if (rules == nullptr) return absl::OkStatus();
  const mlog::Snapshots::Snapshot* first = nullptr;
  for (const mlog::Snapshots::Snapshot& snapshot : rules->snapshots().snapshots()) {
    if (snapshot.generation() >= entry.generation().value() &&
        (first == nullptr || snapshot.generation() < first->generation())) {
      first = &snapshot;
    }
  }
  if (first == nullptr) return absl::OkStatus();
  const ObjectRecord* const shown =
      FindEntryAt(entry.key(), {.last_generation = Generation(first->generation())});
  if (shown == nullptr || shown->generation() != entry.generation()) return absl::OkStatus();
  return MakeError(v1::REASON_OBJECT_LOCKED,
                   absl::StrCat("the version is held by the snapshot '", first->name(), "'"));
}

void Shard::CountHeld(const ObjectRecord& entry, int change) {
  const mlog::BucketRules* const known = FindRules(BucketOfKey(entry.key()));
  if (known == nullptr || known->snapshots().snapshots().empty() || entry.is_delete_marker())
    return;
  mlog::BucketRules* const rules = rules_.FindOwn(known->bucket());
  // A restore that drops unreadable versions can leave the counters too low.
  const auto changed = [change](uint64_t count, uint64_t amount) {
    return change > 0 ? count + amount : count - std::min(count, amount);
  };
  for (auto& snapshot : *rules->mutable_snapshots()->mutable_snapshots()) {
    if (entry.generation().value() > snapshot.generation()) continue;
    snapshot.set_held_versions(changed(snapshot.held_versions(), 1));
    snapshot.set_held_bytes(changed(snapshot.held_bytes(), entry.size_bytes()));
  }
}

}  // namespace ballast::master
