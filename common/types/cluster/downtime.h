// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/types/error.h"
#include "common/types/limits.h"

// What masters and endpoints know of the time during which the store was off.

namespace ballast {

// Shorter delays are not reported.
inline constexpr uint64_t kExpiryDelayMsMin = 3'600'000;

inline constexpr absl::string_view kLifecycleClockKey = ".ballast/s3/lifecycle_clock";
inline constexpr absl::string_view kOldCopyLine = "253402300802 0 0\n";

// The text of that record, for a store that continues from an old copy of it.
inline std::string MarkedAsOldCopy(absl::string_view text) {
  const bool fits = text.size() + kOldCopyLine.size() <= kInlineBytesMax;  // else it is damaged
  return absl::StrCat(text, fits && !absl::EndsWith(text, kOldCopyLine) ? kOldCopyLine : "");
}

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
