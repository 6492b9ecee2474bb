// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/version_lock.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

absl::Status CheckRetentionEnded(const VersionLock& lock, LockTime now, bool bypass_governance) {
  const bool governance = lock.mode == mlog::RETENTION_MODE_GOVERNANCE;
  const bool date_passed = now.unix_ms >= lock.until_unix_ms;
  const uint64_t clock_ms = now.clock_ms + now.downtime_ms;
  if ((date_passed && clock_ms >= lock.until_clock_ms) || (governance && bypass_governance)) {
    return absl::OkStatus();
  }
  std::string text = absl::StrCat(
      "the version is under ", governance ? "governance" : "compliance", " retention until ",
      absl::FormatTime("%Y-%m-%dT%H:%M:%SZ",
                       absl::FromUnixMillis(static_cast<int64_t>(lock.until_unix_ms)),
                       absl::UTCTimeZone()));
  if (date_passed) {
    absl::StrAppend(&text, " and for ", (lock.until_clock_ms - clock_ms + 999) / 1000,
                    " more seconds, because downtime counts only with a trusted clock; "
                    "see 'ballast clock'");
  }
  return MakeError(v1::REASON_OBJECT_LOCKED, text);
}

}  // namespace

absl::Status CheckUnlocked(const VersionLock& lock, LockTime now, bool bypass_governance) {
  if (lock.legal_hold == mlog::LEGAL_HOLD_ON) {
    return MakeError(v1::REASON_OBJECT_LOCKED, "the version is under a legal hold");
  }
  return CheckRetentionEnded(lock, now, bypass_governance);
}

absl::StatusOr<VersionLock> ChangedLock(VersionLock lock, const mlog::VersionOptions& options,
                                        LockTime now) {
  const mlog::RetentionMode mode = options.retention_mode();
  const uint64_t until = options.retain_until_unix_ms();
  if (!mlog::RetentionMode_IsValid(mode) || !mlog::LegalHold_IsValid(options.legal_hold()) ||
      (mode == mlog::RETENTION_MODE_UNSPECIFIED) != (until == 0) || until >= kUnixMsEnd) {
    return InvalidArgument("lock: a retention needs a mode and a date before the year 10000");
  }
  if (options.legal_hold() != mlog::LEGAL_HOLD_UNSPECIFIED) lock.legal_hold = options.legal_hold();
  if (!options.has_retention_mode()) return lock;
  const bool extends = mode == lock.mode && until >= lock.until_unix_ms;
  if (!extends) RETURN_IF_ERROR(CheckRetentionEnded(lock, now, options.bypass_governance()));
  const uint64_t until_clock_ms = until > now.unix_ms ? now.clock_ms + (until - now.unix_ms) : 0;
  lock.until_clock_ms = std::max(until_clock_ms, extends ? lock.until_clock_ms : 0);
  lock.mode = mode;
  lock.until_unix_ms = until;
  return lock;
}

}  // namespace ballast::master
