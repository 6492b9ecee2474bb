// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "protos/replication.pb.h"
#include "replication/core/key_stores.h"

namespace ballast::replication {

// Marks the error of a key that somebody else's object blocks.
inline constexpr char kForeignObjectPayload[] = "ballast/foreign-object";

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
