// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/key_delivery.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/history.h"
#include "gateway/replication/core/key_attempt.h"
#include "gateway/replication/core/source_entry.h"

namespace ballast::replication {
namespace {

constexpr int kConflictsMax = 4;
constexpr uint64_t kGuessedBytesMax = KiB(256);
constexpr uint32_t kPausedRetryMs = 5'000;
constexpr uint32_t kRetryMsMin = 1'000;
constexpr uint32_t kRetryMsMax = 300'000;

absl::Status PausedError() { return absl::FailedPreconditionError("its rule is disabled"); }

// Without versioning at the destination, every DELETE destroys data.
bool SendsDeletions(const KeyRules& rules) {
  return rules.deletions == Selection::kSend && (rules.remote_versioned || rules.removes_data());
}

// Fills the attempt's lists, and finishes what needs no comparison. `left` is why something stays pending.
absl::Status Classify(KeyAttempt& attempt, absl::Status& left) {
  const KeyRules& rules = attempt.rules;
  for (const v1::PendingKey::Entry& pending : attempt.key.entries()) {
    SourceEntry entry(pending.object(), rules);
    const bool updates = pending.only_attributes() && entry.was_delivered();
    entry.is_rewritten = !pending.only_attributes() && entry.was_delivered();
    if (entry.version.selection == Selection::kPaused) return PausedError();
    if (updates && rules.remote_versioned && entry.object->version_id() != 0 &&
        !entry.remote_version_id.empty()) {
      RETURN_IF_ERROR(attempt.stores.Update(*entry.object, entry.remote_version_id));
      attempt.Acknowledge(entry, entry.remote_version_id, /*skipped=*/false);
    } else if (entry.is_marker() ? !SendsDeletions(rules)
                                 : entry.version.selection == Selection::kSkip && !updates) {
      attempt.Acknowledge(entry, "", /*skipped=*/true);
    } else if (!entry.version.obstacle.empty()) {
      left.Update(absl::FailedPreconditionError(entry.version.obstacle));  // delays no newer one
    } else {
      attempt.entries.push_back(std::move(entry));
    }
  }
  for (const v1::PendingKey::Removal& removal : attempt.key.removals()) {
    if (rules.deletions == Selection::kPaused) return PausedError();
    const std::string id = RemoteVersionIn(removal.remote_version_id());
    if (!id.empty()) attempt.receipts[removal.generation()] = id;
    const bool was_left_out =
        removal.has_remote_version_id() && removal.remote_version_id().empty();
    if (removal.is_delete_marker() ? (SendsDeletions(rules) && !was_left_out) || !id.empty()
                                   : rules.removes_data()) {
      attempt.removals.push_back(&removal);
    } else {
      attempt.acknowledgement.add_removals(removal.generation());
    }
  }
  return absl::OkStatus();
}

// Only a Ballast is known to refuse the write if the key has any entry, a marker included.
bool MayGuess(const KeyAttempt& attempt) {
  if (attempt.rules.remote_id.empty() || attempt.key.failures() != 0 ||
      attempt.entries.size() != 1 || !attempt.removals.empty()) {
    return false;
  }
  const SourceEntry& entry = attempt.entries.front();
  return !entry.is_marker() && !entry.came_from_remote && entry.receipt == nullptr &&
         entry.object->noncurrent_unix_ms() == 0 && entry.version.size_bytes <= kGuessedBytesMax;
}

absl::Status SendAll(KeyAttempt& attempt) {
  const KeyRules& rules = attempt.rules;
  RETURN_IF_ERROR(rules.remote_versioned ? AppendToVersioned(attempt)
                                         : ReplaceInUnversioned(attempt));
  if (attempt.key.deleted_unix_ms() == 0) return absl::OkStatus();
  if (rules.deletions == Selection::kPaused) return PausedError();
  return SendsDeletions(rules) ? attempt.SendDeletion() : absl::OkStatus();
}

std::string ErrorText(const absl::Status& error) {
  std::string text = error.message().empty() ? error.ToString() : PrintableText(error.message());
  size_t end = 0;
  while (end < text.size() && end + 4 <= kPendingErrorBytesMax) {
    end += Utf8CharacterBytes(absl::string_view(text).substr(end));
  }
  text.resize(end);
  return text;
}

}  // namespace

KeyOutcome DeliverKey(const v1::PendingKey& key, const KeyRules& rules, KeyStores& stores) {
  KeyAttempt attempt{key, rules, stores};
  attempt.acknowledgement.set_key(key.key());
  attempt.acknowledgement.set_token(key.token());
  absl::Status left;
  absl::Status error = Classify(attempt, left);
  if (error.ok()) {
    attempt.may_guess = MayGuess(attempt);
    int conflicts = 0;
    do {
      error = SendAll(attempt);
    } while (absl::IsAborted(error) && ++conflicts < kConflictsMax);
  }
  if (error.ok()) error = stores.AbortUpload();  // its id ends with the pending key
  error.Update(left);
  if (!error.ok()) {
    attempt.acknowledgement.set_error(ErrorText(error));
    attempt.acknowledgement.set_retry_after_ms(
        error == PausedError()
            ? kPausedRetryMs
            : std::min(kRetryMsMin << std::min<uint32_t>(key.failures(), 16), kRetryMsMax));
  }
  return {std::move(attempt.acknowledgement), std::move(error)};
}

}  // namespace ballast::replication
