// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/undelete_planner.h"

#include <utility>

namespace ballast::s3 {

void UndeletePlanner::AddEntry(const v1::ObjectInfo& entry) {
  if (key_.version.has_value()) return;
  if (entry.is_delete_marker()) {
    key_.markers.push_back(entry);
  } else {
    key_.version = entry;
  }
}

void UndeletePlanner::AddDeleted(const v1::DeletedEntry& deleted) {
  const v1::ObjectInfo& object = deleted.object();
  if (object.is_delete_marker()) return;
  key_.has_deleted = true;
  if (options_.generation.has_value()) {
    if (object.generation() == *options_.generation) key_.wanted = deleted;
    return;
  }
  const bool replaced = deleted.cause() == v1::DeletedEntry::CAUSE_REPLACED;
  // An object stands in the way only of one that was current when it was deleted.
  if (!key_.wanted.has_value() &&
      (!key_.exists() || (!replaced && object.noncurrent_unix_ms() == 0))) {
    key_.wanted = deleted;
  }
  if (!options_.all_versions || key_.restored_generation != 0) return;
  key_.restored_generation = deleted.restored_generation();
  if (key_.restored_generation == 0 && !replaced && Selects(deleted))
    key_.missing.push_back(object);
}

bool UndeletePlanner::Selects(const v1::DeletedEntry& deleted) const {
  return options_.generation.has_value() ||
         (deleted.removed_unix_ms() >= options_.since_unix_ms &&
          (options_.expired || deleted.cause() != v1::DeletedEntry::CAUSE_EXPIRED));
}

UndeleteStep UndeletePlanner::Finish(const std::string& key) {
  Key known = std::exchange(key_, {});
  UndeleteStep step{.key = key, .has_deleted = known.has_deleted || !known.markers.empty()};
  if (known.exists()) {
    PlanExisting(known, step);
  } else {
    PlanAbsent(known, step);
  }
  return step;
}

void UndeletePlanner::PlanExisting(Key& key, UndeleteStep& step) const {
  using Kind = UndeleteStep::Kind;
  step.current_generation = key.version->generation();
  step.current_bytes = key.version->size_bytes();
  if (key.restored_generation == step.current_generation && !key.missing.empty()) {
    step.kind = Kind::kRestore;
    step.entries.assign(key.missing.rbegin(), key.missing.rend());
    return;
  }
  if (!key.wanted.has_value() || !Selects(*key.wanted)) return;
  const uint64_t became = key.wanted->restored_generation();
  if (became == step.current_generation) {
    step.kind = Kind::kDone;
  } else if (became == 0 || options_.generation.has_value()) {
    step.kind = options_.overwrite ? Kind::kRestore : Kind::kOccupied;
    step.entries = {key.wanted->object()};
  }
}

void UndeletePlanner::PlanAbsent(Key& key, UndeleteStep& step) const {
  using Kind = UndeleteStep::Kind;
  if (options_.generation.has_value()) {
    if (!key.wanted.has_value()) return;
    step.kind = Kind::kRestore;
    step.entries = {key.wanted->object()};
    return;
  }
  // The markers hid the version that is left, unless a newer one was still there.
  if (key.version.has_value() &&
      (!key.wanted.has_value() || key.wanted->object().generation() < key.version->generation() ||
       key.wanted->removed_unix_ms() < key.markers.back().modified_unix_ms())) {
    if (key.markers.back().modified_unix_ms() < options_.since_unix_ms) return;
    step.kind = options_.keeps_markers ? Kind::kCopy : Kind::kRemoveMarkers;
    step.entries = {*key.version};
    step.markers.assign(key.markers.rbegin(), key.markers.rend());
    return;
  }
  if (!key.wanted.has_value() || !Selects(*key.wanted)) return;
  const v1::DeletedEntry& wanted = *key.wanted;
  // What followed it has been erased, so it is not what the key had last.
  if (wanted.restored_generation() != 0 ||
      (wanted.cause() == v1::DeletedEntry::CAUSE_REPLACED && key.markers.empty())) {
    return;
  }
  const uint64_t hidden_unix_ms = wanted.object().noncurrent_unix_ms();
  if (hidden_unix_ms != 0 && hidden_unix_ms < (key.markers.empty() ? options_.purged_since_unix_ms
                                                                   : options_.since_unix_ms)) {
    return;
  }
  step.kind = Kind::kRestore;
  if (!key.version.has_value() && !key.missing.empty() &&
      key.missing.front().generation() == wanted.object().generation()) {
    step.entries.assign(key.missing.rbegin(), key.missing.rend());
  } else {
    step.entries = {wanted.object()};
  }
}

}  // namespace ballast::s3
