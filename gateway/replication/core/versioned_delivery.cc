// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "common/base/status_macros.h"
#include "gateway/replication/core/key_attempt.h"
#include "gateway/replication/core/remote_history.h"

// A versioned destination gets every entry, in order.

namespace ballast::replication {
namespace {

absl::Status AppendEntries(KeyAttempt& attempt, std::optional<RemoteEntry> newest) {
  while (!attempt.entries.empty()) {
    const SourceEntry& entry = attempt.entries.front();
    const RemoteEntry* const condition = newest.has_value() ? &*newest : nullptr;
    absl::StatusOr<RemoteEntry> written =
        entry.is_marker() ? attempt.stores.AddMarker(*entry.object, condition)
                          : attempt.stores.Put(*entry.object, entry.origin, condition);
    if (absl::IsNotFound(written.status())) {
      attempt.Gone();
      continue;
    }
    ASSIGN_OR_RETURN(newest, std::move(written));
    attempt.Delivered(newest->version_id);
  }
  return absl::OkStatus();
}

// For when the destination's newest entry does not show what it has.
absl::Status CompareAndAppend(KeyAttempt& attempt) {
  RemoteHistory history(attempt.rules, attempt.stores);
  RETURN_IF_ERROR(history.Read(attempt.receipts));
  RETURN_IF_ERROR(history.Search(attempt.entries));
  while (!attempt.entries.empty()) {
    const SourceEntry& entry = attempt.entries.front();
    const RemoteEntry* const replica = history.ReplicaOf(entry);
    if (!history.IsInSource(entry)) {
      attempt.Gone();
    } else if (replica == nullptr) {
      if (!history.HasNewerThan(entry)) break;
      attempt.Skipped();  // versions cannot be inserted
    } else {
      RETURN_IF_ERROR(attempt.Found(*replica));
    }
  }
  if (attempt.entries.empty()) return absl::OkStatus();
  if (history.NewestIsForeign()) return ForeignObjectError();
  const RemoteEntry* const newest = history.newest();
  if (newest != nullptr && IsLaterFromPredecessor(*newest, attempt.entries.back(), attempt.rules)) {
    // An attempt need not have the key's newest entry.
    ASSIGN_OR_RETURN(const auto now, attempt.stores.ListSource());
    if (!now.empty() &&
        IsLaterFromPredecessor(*newest, SourceEntry(now.back(), attempt.rules), attempt.rules))
      return LaterObjectError();
  }
  return AppendEntries(attempt, newest == nullptr ? std::nullopt : std::optional(*newest));
}

absl::Status SendEntries(KeyAttempt& attempt) {
  ASSIGN_OR_RETURN(std::optional<RemoteEntry> newest, attempt.ReadNewest());
  const SourceEntry& first = attempt.entries.front();
  // Entries are sent in order, so none of them is below an older one.
  if (!newest.has_value() || (!newest->is_foreign && newest->origin.has_value() &&
                              newest->origin->Precedes(first.origin))) {
    return AppendEntries(attempt, std::move(newest));
  }
  if (attempt.entries.size() == 1 && !first.is_rewritten && first.IsOriginOf(*newest) &&
      !first.Contradicts(*newest)) {
    return attempt.Found(*newest);
  }
  return CompareAndAppend(attempt);
}

// Sends the first `count`.
absl::Status SendRemovals(KeyAttempt& attempt, size_t count) {
  if (count == 0) return absl::OkStatus();
  RemoteHistory history(attempt.rules, attempt.stores);
  RETURN_IF_ERROR(history.Read(attempt.receipts));
  for (; count > 0; --count) {
    const v1::PendingKey::Removal& removal = *attempt.removals.front();
    ASSIGN_OR_RETURN(const std::string id, history.Take(removal));
    if (!id.empty()) {
      RETURN_IF_ERROR(attempt.rules.retains ? attempt.stores.Retain({.version_id = id})
                                            : attempt.stores.Remove(id));
    }
    attempt.acknowledgement.add_removals(removal.generation());
    attempt.removals.erase(attempt.removals.begin());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status AppendToVersioned(KeyAttempt& attempt) {
  // An undeleted entry gets its kept id only if that is free. A failure, as for a lock, delays no entry.
  const auto frees_id = [&attempt](const v1::PendingKey::Removal* removal) {
    return removal->version_id() != 0 && removal->version_id() != removal->generation() &&
           absl::c_any_of(attempt.entries, [removal](const SourceEntry& entry) {
             return entry.object->version_id() == removal->version_id();
           });
  };
  const auto others = absl::c_stable_partition(attempt.removals, frees_id);
  const absl::Status freed = SendRemovals(attempt, others - attempt.removals.begin());
  if (absl::IsUnavailable(freed) || absl::IsCancelled(freed)) return freed;
  if (!attempt.entries.empty()) RETURN_IF_ERROR(SendEntries(attempt));
  return SendRemovals(attempt, attempt.removals.size());
}

}  // namespace ballast::replication
