// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/types/error.h"
#include "common/types/feature_level.h"

// What masters and endpoints share of docs/internals/protocols/downtime.md.

namespace ballast {

inline constexpr FeatureLevel kDowntimeLevel = 13;
// Shorter delays are not reported.
inline constexpr uint64_t kExpiryDelayMsMin = 3'600'000;

inline absl::Status CheckClocksAgree(uint64_t store_unix_ms, uint64_t caller_unix_ms) {
  const absl::Time store = absl::FromUnixMillis(static_cast<int64_t>(store_unix_ms));
  const absl::Time caller = absl::FromUnixMillis(static_cast<int64_t>(caller_unix_ms));
  if (absl::AbsDuration(store - caller) <= absl::Minutes(5)) return absl::OkStatus();
  const auto text = [](absl::Time time) {
    return absl::FormatTime("%Y-%m-%d %H:%M UTC", time, absl::UTCTimeZone());
  };
  return MakeError(v1::REASON_UNSAFE_CHANGE,
                   absl::StrCat("a clock of the store shows ", text(store), " and yours ",
                                text(caller), "; correct the wrong one first"));
}

}  // namespace ballast
