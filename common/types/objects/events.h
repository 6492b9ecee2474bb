// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast {

// What masters and endpoints know of bucket notifications.

// Of one bucket. Part of what the log means.
inline constexpr size_t kSubscriptionsMax = 100;
inline constexpr size_t kNotificationsBytesMax = 16384;
inline constexpr size_t kSubscriptionIdBytesMax = 255;

inline constexpr size_t kEventOriginBytesMax = 128;  // of each text
inline constexpr size_t kAcknowledgedEventsMax = 1024;
inline constexpr size_t kEventErrorBytesMax = 256;
inline constexpr size_t kAddedEventsBytesMax = size_t{256} << 10;  // of one request
inline constexpr uint32_t kEventSlices = 4;

// Objects below this describe the targets. Role client may not read them.
inline constexpr absl::string_view kWebhooksPrefix = ".ballast/s3/webhooks/";

// The bit of an EventType in Subscription.types.
constexpr uint32_t EventBit(int type) { return uint32_t{1} << type; }

// The types of AddEventsRequest.
constexpr bool IsAddedEventType(int type) { return type >= 16 && type < 32; }

inline bool IsEventTargetName(absl::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_';
  });
}

// Up to three such names, joined by colons. With more than one it is qualified.
inline bool IsEventQueueName(absl::string_view name) {
  for (int part = 0; part < 3; ++part) {
    const size_t colon = name.find(':');
    if (!IsEventTargetName(name.substr(0, colon))) return false;
    if (colon == absl::string_view::npos) return true;
    name.remove_prefix(colon + 1);
  }
  return false;
}

// The times on which masters and endpoints agree, so that one endpoint at a time writes a key to another store
// (docs/design/replication.md#reservations).

// An endpoint counts from when it sent its last successful renewal. For so long it may write, and a later renewal in
// another term or in the same term continues the reservation.
inline constexpr absl::Duration kReservationWritable = absl::Seconds(5);
inline constexpr absl::Duration kReservationKeptAcrossTerms = absl::Seconds(6);
inline constexpr absl::Duration kReservationKeptInTerm = absl::Seconds(15);

// A leader withholds keys for so long if it cannot know who has them. It must exceed kReservationKeptAcrossTerms.
inline constexpr absl::Duration kReservationHandover = absl::Seconds(7);

}  // namespace ballast
