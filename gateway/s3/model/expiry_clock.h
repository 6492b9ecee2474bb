// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"

// How old an object is when wall clocks may have been wrong (docs/operations/host.md#clock). No clock
// is taken to be the right one: steps of a clock are simply not counted as time. Pure.

namespace ballast::s3 {

// The object that holds the cluster's ClockHistory.
inline constexpr char kClockHistoryKey[] = ".ballast/s3/lifecycle_clock";
// Clocks that differ by no more than this count as the same.
inline constexpr absl::Duration kClockTolerance = absl::Minutes(15);
// A longer stop cannot be told from a step of the clock, and is not counted.
inline constexpr absl::Duration kCountedStopMax = absl::Hours(24);
inline constexpr size_t kClockSpansMax = 1000;

// What the endpoints' wall clocks have shown, and when. "When" is counted time: it begins at the first
// reading, and advances with the steady clocks and by short stops.
class ClockHistory {
 public:
  // Trusts every time.
  ClockHistory() = default;
  // Trusts the times up to the first reading.
  explicit ClockHistory(absl::Time first_reading);

  // Seconds since 1970, in decimal: a line "ORIGIN COUNTED FLOOR", and "FROM TO OFFSET" for each span.
  std::string Serialize() const;
  static std::optional<ClockHistory> Parse(absl::string_view text);

  // From when the age of something that a clock stamped with `unix_ms` counts, by a clock that shows
  // `now`. Never before the stamp.
  uint64_t AgeStart(uint64_t unix_ms, absl::Time now) const;
  bool HasReached(absl::Time date, absl::Time now) const;

 private:
  friend class ClockWatch;

  // A clock showed the times from `from` to `to`, each at the counted time `time - offset`.
  struct Span {
    absl::Time from;
    absl::Time to;
    absl::Duration offset;
  };

  // The latest counted time at which a clock may have shown `stamp`.
  absl::Time CountedAt(absl::Time stamp) const;
  // False if it adds only a few minutes to a known span.
  bool Add(const Span& span);

  absl::Time origin_;  // the first counted time; tells this history from one that replaces it
  absl::Time counted_ = absl::InfiniteFuture();
  absl::Time floor_ = absl::UnixEpoch();  // what happened before it is forgotten
  std::vector<Span> spans_;
};

// Keeps one process's readings of its wall clock until they are in the stored history.
class ClockWatch {
 public:
  // True if the wall clock has made a step since the last call.
  bool Observe(absl::Time wall, SteadyTime steady);

  struct Merged {
    ClockHistory history;
    bool worth_storing = false;
  };
  // The stored history, if there is one, brought up to the last reading. If it is damaged, all ages
  // count from now. Requires: Observe.
  Merged Merge(const std::optional<std::string>& stored);
  // Requires: no Observe since the Merge whose result was stored.
  void OnStored();

 private:
  struct Readings {
    absl::Time first_wall;
    SteadyTime first_steady;
    absl::Time last_wall;
  };
  struct Anchor {
    absl::Time origin;
    absl::Time counted;
    SteadyTime steady;
  };

  // What that clock would show now, without a step.
  absl::Time Continued(const Readings& readings) const;
  absl::Time CountedNow(const ClockHistory& history) const;

  std::vector<Readings> unstored_;  // with a step between each two
  SteadyTime now_;
  std::optional<Anchor> anchor_;  // of the last Merge
};

}  // namespace ballast::s3
