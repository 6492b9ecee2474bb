// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "client/health/findings.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "protos/admin_clock.pb.h"

namespace ballast::s3 {

// How old an object is when wall clocks may have been wrong (docs/operations/README.md#clock). Steps of a
// clock and long stops count as time only between two trusted readings. Pure.

// The object that holds the cluster's ClockHistory.
inline constexpr char kClockHistoryKey[] = ".ballast/s3/lifecycle_clock";
// Clocks that differ by no more than this count as the same.
inline constexpr absl::Duration kClockTolerance = absl::Minutes(15);
// A longer stop cannot be told from a step of an untrusted clock.
inline constexpr absl::Duration kCountedStopMax = absl::Hours(24);
inline constexpr size_t kClockSpansMax = 1000;

// What the endpoints' wall clocks have shown, and when. "When" is counted time: it begins at the first
// reading, and advances with the steady clocks and by short stops.
class ClockHistory {
 public:
  // Trusts every time.
  ClockHistory() = default;
  // Trusts the times up to the first reading.
  explicit ClockHistory(absl::Time first_reading, bool trusted = false);

  // Seconds since 1970, in decimal: a line "ORIGIN COUNTED FLOOR", and "FROM TO OFFSET" for each span.
  // The last trusted reading follows (catalog/FORMATS.md).
  std::string Serialize() const;
  static std::optional<ClockHistory> Parse(absl::string_view text);

  // From when the age of something that a clock stamped with `unix_ms` counts, by a clock that shows
  // `now`. Never before the stamp.
  uint64_t AgeStart(uint64_t unix_ms, absl::Time now) const;
  bool HasReached(absl::Time date, absl::Time now) const;

  // The most time that is not counted for something that has this age by its stamp, but not yet by
  // AgeStart. Zero if there can be no such thing.
  absl::Duration DelayOfAge(absl::Duration age, absl::Time now) const;
  absl::Duration DelayOfDate(absl::Time date, absl::Time now) const;
  // True only if both are zero for all arguments.
  bool DelaysNothing(absl::Time now) const;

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
  // Counts the time that has passed since trusted_ according to this trusted reading of the present.
  // False if it was counted already.
  bool CatchUp(absl::Time now);
  // Continues an old copy at the wall time `now`, without counting its age.
  void SkipAge(absl::Time counted_now, absl::Time now);
  // The present time, as far as it is certain.
  absl::Time Reached() const;

  absl::Time origin_;  // the first counted time; tells this history from one that replaces it
  absl::Time counted_ = absl::InfiniteFuture();
  absl::Time floor_ = absl::UnixEpoch();  // what happened before it is forgotten
  std::vector<Span> spans_;
  std::optional<Span> trusted_;  // the last trusted reading is its `to`
  bool is_old_copy_ = false;     // the time since counted_ was not downtime
  std::optional<absl::Duration>
      date_offset_;  // since an old copy, replaces that of trusted_ for dates
};

// Keeps one process's readings of its wall clock until they are in the stored history.
class ClockWatch {
 public:
  // True if the wall clock has made a step since the last call.
  bool Observe(absl::Time wall, SteadyTime steady, bool trusted = false);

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
  bool trusted_ = false;                // the last reading
  std::optional<bool> stored_trusted_;  // at the last OnStored
  std::optional<Anchor> anchor_;        // of the last Merge
};

// What expires late because a wall clock is not trusted (docs/operations/README.md#clock).

// The longest of any of the bucket's rules. Pure.
absl::Duration DelayOfRules(const Bucket& bucket, const ClockHistory& clocks, absl::Time now);

// "5 hours", "56 days".
std::string ExpiryDelayText(uint64_t delay_ms);

// Admin.GetClock and Admin.ConfirmClock. After a failure, some groups may have been confirmed.
absl::StatusOr<v1::admin::ClockState> ReadClockState(client::Client& client,
                                                     client::Cancellation* cancel);
absl::StatusOr<v1::admin::ClockState> ConfirmClock(client::Client& client, uint64_t caller_unix_ms,
                                                   client::Cancellation* cancel);

// At most one finding; none if the state cannot be read.
client::Findings FindExpiryDelay(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
