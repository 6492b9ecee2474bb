// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/time/time.h"

// The times on which masters and endpoints agree, so that one endpoint at a time writes a key to another store
// (docs/internals/protocols/replication.md#reservations).

namespace ballast {

// An endpoint counts from when it sent its last successful renewal. For so long it may write, and a later renewal in
// another term or in the same term continues the reservation.
inline constexpr absl::Duration kReservationWritable = absl::Seconds(5);
inline constexpr absl::Duration kReservationKeptAcrossTerms = absl::Seconds(6);
inline constexpr absl::Duration kReservationKeptInTerm = absl::Seconds(15);

// A leader withholds keys for so long if it cannot know who has them. It must exceed kReservationKeptAcrossTerms.
inline constexpr absl::Duration kReservationHandover = absl::Seconds(7);

}  // namespace ballast
