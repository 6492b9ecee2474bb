// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "common/base/status_macros.h"
#include "gateway/replication/core/key_attempt.h"

// A destination without versioning gets only the newest entry that is meant for it.

namespace ballast::replication {
namespace {

class Replacement {
 public:
  explicit Replacement(KeyAttempt& attempt) : attempt_(attempt) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(remote_, attempt_.ReadNewest());
    RETURN_IF_ERROR(ChooseWanted());
    // Writing an earlier version over it would destroy it.
    if (attempt_.rules.retains && RemoteWasRemoved()) {
      RETURN_IF_ERROR(attempt_.stores.Retain(*remote_));
      ASSIGN_OR_RETURN(remote_, attempt_.ReadNewest());
      if (RemoteWasRemoved()) return absl::AbortedError("the destination did not delete it");
    }
    RETURN_IF_ERROR(Write());
    while (!attempt_.entries.empty()) {
      if (!arrived_ || attempt_.entries.front().generation() != wanted_->generation()) {
        attempt_.Skipped();
      } else if (was_there_) {
        RETURN_IF_ERROR(attempt_.Found(*remote_));
      } else {
        attempt_.Delivered(kNullVersionId);
      }
    }
    for (const auto* removal : std::exchange(attempt_.removals, {})) {
      attempt_.acknowledgement.add_removals(removal->generation());
    }
    return absl::OkStatus();
  }

 private:
  bool IsPending(const SourceEntry& entry) const {
    return absl::c_any_of(attempt_.entries, [&](const SourceEntry& one) {
      return one.generation() == entry.generation();
    });
  }

  absl::Status ChooseWanted() {
    const std::vector<SourceEntry>& entries = attempt_.entries;
    if (attempt_.removals.empty() && !entries.back().is_marker() &&
        entries.back().object->noncurrent_unix_ms() == 0) {
      wanted_ = entries.back();
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(objects_, attempt_.stores.ListSource());
    for (const v1::ObjectInfo& object : objects_) {
      const SourceEntry entry(object, attempt_.rules);
      const bool can_be_sent =
          entry.receipt != nullptr && (!entry.is_marker() || attempt_.rules.removes_data()) &&
          entry.version.selection == Selection::kSend && entry.version.obstacle.empty();
      if (IsPending(entry) || entry.was_delivered() || can_be_sent) wanted_ = entry;
    }
    return absl::OkStatus();
  }

  bool RemoteWasRemoved() const {
    return remote_.has_value() && !remote_->is_foreign && remote_->origin.has_value() &&
           absl::c_any_of(attempt_.removals, [&](const auto* removal) {
             const ReplicaOrigin& origin = *remote_->origin;
             return !removal->is_delete_marker() && removal->modified_unix_ms() == origin.unix_ms &&
                    (origin.bucket_id != attempt_.rules.source_id ||
                     origin.generation == removal->generation());
           });
  }

  // That is in order if the source has a newer entry too. Otherwise the copy must not count as complete.
  absl::Status KeepLaterObject() {
    if (wanted_->receipt != nullptr && !wanted_->is_rewritten) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> now, attempt_.stores.ListSource());
    if (now.empty() || now.back().generation() != wanted_->generation()) return absl::OkStatus();
    return LaterObjectError();
  }

  absl::Status Write() {
    const bool removed = RemoteWasRemoved();
    const bool has_object = remote_.has_value() && !remote_->is_marker;
    if (!wanted_.has_value()) {
      return removed ? attempt_.stores.Delete(remote_->origin->unix_ms, *remote_)
                     : absl::OkStatus();
    }
    // Without a pending entry, only a removal makes an earlier one current again.
    if (!IsPending(*wanted_) && !removed && (has_object || attempt_.removals.empty())) {
      return absl::OkStatus();
    }
    if (has_object) {
      if (wanted_->IsOriginOf(*remote_) && !wanted_->is_rewritten &&
          (wanted_->came_from_remote || !wanted_->Contradicts(*remote_))) {
        arrived_ = was_there_ = true;
        return absl::OkStatus();
      }
      // Equal bytes are written again, so that the next write finds a replica.
      if (remote_->is_foreign && !wanted_->MayTakeOver(*remote_, attempt_.rules))
        return ForeignObjectError();
      if (!removed && remote_->origin.has_value() &&
          (wanted_->origin.Precedes(*remote_->origin) ||
           IsLaterFromPredecessor(*remote_, *wanted_, attempt_.rules))) {
        return KeepLaterObject();
      }
    }
    absl::Status status;
    if (!wanted_->is_marker()) {
      const RemoteEntry* const newest = remote_.has_value() ? &*remote_ : nullptr;
      status = attempt_.stores.Put(*wanted_->object, wanted_->origin, newest).status();
    } else if (has_object) {
      status = attempt_.rules.retains ? attempt_.stores.Retain(*remote_)
                                      : attempt_.stores.Delete(wanted_->origin.unix_ms, *remote_);
    }
    arrived_ = status.ok();
    if (!absl::IsNotFound(status)) return status;
    // An older entry may be the wanted one now.
    std::erase_if(attempt_.entries, [&](const SourceEntry& entry) {
      return entry.generation() == wanted_->generation();
    });
    return absl::AbortedError("the source changed while it was read");
  }

  KeyAttempt& attempt_;
  std::optional<RemoteEntry> remote_;
  std::vector<v1::ObjectInfo> objects_;
  std::optional<SourceEntry> wanted_;
  bool arrived_ = false;    // the destination has `wanted_`
  bool was_there_ = false;  // before this attempt
};

}  // namespace

absl::Status ReplaceInUnversioned(KeyAttempt& attempt) {
  if (attempt.entries.empty() && attempt.removals.empty()) return absl::OkStatus();
  return Replacement(attempt).Run();
}

}  // namespace ballast::replication
