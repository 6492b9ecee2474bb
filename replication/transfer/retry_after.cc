// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/retry_after.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "catalog/objects/object_facts.h"

namespace ballast::s3::importer {

absl::Duration ParseRetryAfter(absl::string_view value, absl::string_view date, absl::Time now) {
  if (!value.empty() && absl::c_all_of(value, absl::ascii_isdigit)) {
    int64_t seconds = 0;
    return absl::SimpleAtoi(value, &seconds) ? absl::Seconds(seconds) : absl::InfiniteDuration();
  }
  const absl::Time sent = ParseHttpDate(date).value_or(now);
  const std::optional<absl::Time> until = ParseHttpDate(value);
  return until.has_value() && *until > sent ? *until - sent : absl::ZeroDuration();
}

void RequestedPause::Extend(absl::Duration delay, SteadyTime now) {
  const absl::MutexLock lock(&mu_);
  until_ = std::max(until_, now + std::min(delay, limit_));
}

void RequestedPause::End() {
  const absl::MutexLock lock(&mu_);
  until_ = {};
}

absl::Duration RequestedPause::Remaining(SteadyTime now) const {
  const absl::MutexLock lock(&mu_);
  return now < until_ ? until_ - now : absl::ZeroDuration();
}

}  // namespace ballast::s3::importer
