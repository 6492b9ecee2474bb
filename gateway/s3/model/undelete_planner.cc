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

uint64_t UndeletePlanner::Key::newest_generation() const {
  if (!markers.empty()) return markers.front().generation();
  return version.has_value() ? version->generation() : 0;
}

uint64_t UndeletePlanner::Key::DeletedUnixMs(const v1::ObjectInfo& marker) const {
  const v1::ObjectInfo* first = &marker;
  while (restored_markers.contains(first->generation()))
    first = &restored_markers.at(first->generation());
  return first->modified_unix_ms();
}

void UndeletePlanner::AddDeleted(const v1::DeletedEntry& deleted) {
  const v1::ObjectInfo& object = deleted.object();
  const uint64_t became = deleted.restored_generation();
  key_.has_deleted |= !object.is_delete_marker();
  if (options_.generation.has_value()) {
    if (!object.is_delete_marker() && object.generation() == *options_.generation)
      key_.wanted = deleted;
    return;
  }
  const bool replaced = deleted.cause() == v1::DeletedEntry::CAUSE_REPLACED;
  const bool is_missing = became == 0 && !replaced && Selects(deleted);
  if (object.is_delete_marker()) {
    if (became > object.generation()) key_.restored_markers[became] = object;
    if (options_.since_unix_ms == 0) return;
    if (is_missing && !key_.wanted.has_value()) key_.purged_marker = object;
  } else if (!key_.wanted.has_value() && deleted.removed_unix_ms() >= options_.since_unix_ms) {
    // An object stands in the way only of one that was current when it was deleted.
    if (!key_.exists() || (!replaced && object.noncurrent_unix_ms() == 0)) key_.wanted = deleted;
  }
  if (!options_.all_versions || key_.is_restored) return;
  key_.is_restored = became != 0 && became == key_.newest_generation();
  if (is_missing) key_.missing.push_back(object);
}

bool UndeletePlanner::Selects(const v1::DeletedEntry& deleted) const {
  return options_.generation.has_value() ||
         (deleted.removed_unix_ms() >= options_.since_unix_ms &&
          (options_.expired || deleted.cause() != v1::DeletedEntry::CAUSE_EXPIRED));
}

UndeleteStep UndeletePlanner::Finish(const std::string& key) {
  Key known = std::exchange(key_, {});
  UndeleteStep step{.key = key, .has_deleted = known.has_deleted || !known.markers.empty()};
  std::erase_if(known.missing, [&](const v1::ObjectInfo& entry) {
    return entry.is_delete_marker() && known.DeletedUnixMs(entry) >= options_.since_unix_ms;
  });
  if (known.exists()) {
    step.current_generation = known.version->generation();
    step.current_bytes = known.version->size_bytes();
  }
  if (known.is_restored && !known.missing.empty()) {
    step.kind = UndeleteStep::Kind::kRestore;
    step.entries.assign(known.missing.rbegin(), known.missing.rend());
  } else if (known.exists()) {
    PlanExisting(known, step);
  } else {
    PlanAbsent(known, step);
  }
  step.stays_deleted = step.entries.empty() ? step.has_deleted && !known.exists()
                                            : step.entries.back().is_delete_marker();
  return step;
}

void UndeletePlanner::PlanExisting(Key& key, UndeleteStep& step) const {
  using Kind = UndeleteStep::Kind;
  if (!key.wanted.has_value() || !Selects(*key.wanted)) return;
  const uint64_t became = key.wanted->restored_generation();
  if (became == step.current_generation || key.is_restored) {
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
    if (key.DeletedUnixMs(key.markers.back()) < options_.since_unix_ms) {
      if (key.is_restored) step.kind = Kind::kDone;
      return;
    }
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
  const uint64_t hidden_unix_ms = key.purged_marker.has_value()
                                      ? key.DeletedUnixMs(*key.purged_marker)
                                      : wanted.object().noncurrent_unix_ms();
  const bool was_hidden =
      hidden_unix_ms != 0 && hidden_unix_ms < (key.markers.empty() ? options_.purged_since_unix_ms
                                                                   : options_.since_unix_ms);
  // Its versions then return only behind their marker.
  const bool has_all =
      !key.version.has_value() && !key.missing.empty() &&
      (was_hidden ? key.missing.front().is_delete_marker()
                  : key.missing.front().generation() == wanted.object().generation());
  if (was_hidden && !has_all) return;
  step.kind = Kind::kRestore;
  if (has_all) {
    step.entries.assign(key.missing.rbegin(), key.missing.rend());
  } else {
    step.entries = {wanted.object()};
  }
}

}  // namespace ballast::s3
