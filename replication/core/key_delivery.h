// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "protos/replication.pb.h"
#include "replication/core/key_stores.h"

namespace ballast::replication {

// The state of one call of DeliverKey.
struct KeyAttempt {
  // The destination's newest entry. It is first assumed to have none if a wrong guess is cheap and harmless.
  absl::StatusOr<std::optional<RemoteEntry>> ReadNewest();
  // Sends the recorded deletion of an unversioned object.
  absl::Status SendDeletion();

  // Each takes the first of `entries` out, and the first two acknowledge it.
  void Delivered(const std::string& version_id);
  void Skipped(const std::string& version_id = "");
  void Gone() { entries.erase(entries.begin()); }
  // The same for an entry that the destination has. Its attributes may have changed since it was sent.
  absl::Status Found(const RemoteEntry& replica);

  void Acknowledge(const SourceEntry& entry, const std::string& version_id, bool skipped);

  const v1::PendingKey& key;
  const KeyRules& rules;
  KeyStores& stores;
  std::vector<SourceEntry> entries = {};  // that remain to be sent, oldest first
  std::vector<const v1::PendingKey::Removal*> removals = {};  // likewise
  // The destination's version ids by generation, from this attempt and from the removals.
  std::map<uint64_t, std::string> receipts = {};
  bool may_guess = false;
  v1::AcknowledgePendingKeysRequest::Key acknowledgement = {};
};

inline constexpr char kForeignObjectPayload[] = "ballast/foreign-object";
absl::Status ForeignObjectError();  // has that payload
absl::Status LaterObjectError();

// Whether the store from whose copy the source was restored wrote `remote` after `entry`. Their
// generations can be those of different stores, so only the times can tell.
bool IsLaterFromPredecessor(const RemoteEntry& remote, const SourceEntry& entry,
                            const KeyRules& rules);

struct KeyOutcome {
  // With the message of `error` and the time of the next attempt, if there is one.
  v1::AcknowledgePendingKeysRequest::Key acknowledgement;
  absl::Status error;  // one of KeyStores, or FAILED_PRECONDITION
};

// One attempt to deliver a pending key (docs/design/replication.md#delivery). Deterministic; it acts only through
// `stores`, and keeps nothing for the next attempt.
//
// Guarantees, also if an earlier attempt stopped at any point, or the source was restored: no entry is sent twice,
// an older one never becomes current, only recorded deletions are sent, and no foreign object is replaced or
// hidden. Against a concurrent attempt they are as strong as the destination's conditional writes.
KeyOutcome DeliverKey(const v1::PendingKey& key, const KeyRules& rules, KeyStores& stores);

}  // namespace ballast::replication
