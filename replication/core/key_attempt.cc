// SPDX-License-Identifier: Apache-2.0
#include "replication/core/key_attempt.h"

#include <utility>

#include "absl/strings/cord.h"
#include "common/base/status_macros.h"

namespace ballast::replication {
namespace {

// It is not foreign, although neither of the two buckets has written or sent it.
bool IsFromPredecessor(const RemoteEntry& remote, const KeyRules& rules) {
  return !remote.is_foreign && remote.origin.has_value() &&
         !remote.origin->CameFrom(rules.source_id) && remote.origin->bucket_id != rules.remote_id;
}

}  // namespace

absl::StatusOr<std::optional<RemoteEntry>> KeyAttempt::ReadNewest() {
  if (std::exchange(may_guess, false)) return std::nullopt;
  return stores.Head("");
}

absl::Status KeyAttempt::SendDeletion() {
  ASSIGN_OR_RETURN(const std::optional<RemoteEntry> newest, stores.Head(""));
  // A later version was sent before the source was restored. One from the future was merely postdated.
  if (!newest.has_value() || newest->is_marker || newest->is_foreign ||
      (newest->origin.has_value() &&
       (newest->origin->bucket_id == rules.source_id || IsFromPredecessor(*newest, rules)) &&
       newest->origin->unix_ms > key.deleted_unix_ms() &&
       newest->origin->unix_ms <= rules.now_unix_ms)) {
    return absl::OkStatus();
  }
  // If the destination had a replica of a later write, the source would show that write now.
  ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> objects, stores.ListSource());
  for (const v1::ObjectInfo& object : objects) {
    if (SourceEntry(object, rules).IsOriginOf(*newest)) return absl::OkStatus();
  }
  if (rules.retains && !rules.remote_versioned) return stores.Retain(*newest);
  return stores.Delete(key.deleted_unix_ms(), *newest);
}

void KeyAttempt::Acknowledge(const SourceEntry& entry, const std::string& version_id,
                             bool skipped) {
  v1::AcknowledgePendingKeysRequest::Delivery& delivery = *acknowledgement.add_deliveries();
  delivery.set_generation(entry.generation());
  for (const v1::PendingKey::Entry& pending : key.entries()) {
    if (&pending.object() == entry.object) delivery.set_revision(pending.revision());
  }
  delivery.set_skipped(skipped);
  if (version_id.empty()) return;
  delivery.set_remote_version_id(ReceiptText{version_id, rules.remote_id}.Text());
  if (version_id != kNullVersionId) receipts[entry.generation()] = version_id;
}

void KeyAttempt::Delivered(const std::string& version_id) {
  Acknowledge(entries.front(), version_id, /*skipped=*/false);
  Gone();
}

void KeyAttempt::Skipped(const std::string& version_id) {
  Acknowledge(entries.front(), version_id, /*skipped=*/true);
  Gone();
}

absl::Status KeyAttempt::Found(const RemoteEntry& replica) {
  const SourceEntry& entry = entries.front();
  if (entry.came_from_remote) {
    if (rules.promoted) RETURN_IF_ERROR(stores.Update(*entry.object, replica.version_id));
    Skipped(replica.version_id);
    return absl::OkStatus();
  }
  if (!entry.is_marker() && !(replica.is_described && replica.is_foreign)) {
    RETURN_IF_ERROR(stores.Update(*entry.object, replica.version_id));
  }
  Delivered(replica.version_id);
  return absl::OkStatus();
}

bool IsLaterFromPredecessor(const RemoteEntry& remote, const SourceEntry& entry,
                            const KeyRules& rules) {
  if (!IsFromPredecessor(remote, rules) || remote.origin->unix_ms <= entry.origin.unix_ms)
    return false;
  // Neither an imported time nor one in the future says when an object was written.
  return entry.version.origin.has_value() ||
         (!entry.version.is_imported && remote.origin->unix_ms <= rules.now_unix_ms);
}

absl::Status LaterObjectError() {
  return absl::FailedPreconditionError(
      "the destination has a later version that the source no longer has; it is kept until it is "
      "deleted there, or the key is written again");
}

absl::Status ForeignObjectError() {
  absl::Status status = absl::FailedPreconditionError(
      "the destination has an object of this name that somebody else wrote; it is kept until it "
      "is deleted there");
  status.SetPayload(kForeignObjectPayload, absl::Cord());
  return status;
}

}  // namespace ballast::replication
