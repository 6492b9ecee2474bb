// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "protos/master_log.pb.h"

// The rules of object lock (docs/internals/protocols/versions.md#locks). Pure.

namespace ballast::master {

// The time of a command on both clocks. A retention ends only when it has passed on both.
struct LockTime {
  uint64_t unix_ms = 0;      // the leader's wall clock, which anybody may have set
  uint64_t clock_ms = 0;     // the shard's lock clock, which advances only as time passes
  uint64_t downtime_ms = 0;  // counts toward the present retention, but not toward a new one
};

struct VersionLock {
  v1::master_log::RetentionMode mode = {};
  v1::master_log::LegalHold legal_hold = {};
  uint64_t until_unix_ms = 0;  // both are 0 without a mode
  uint64_t until_clock_ms = 0;

  friend bool operator==(const VersionLock&, const VersionLock&) = default;
};

// OK, or OBJECT_LOCKED with the reason.
absl::Status CheckUnlocked(const VersionLock& lock, LockTime now, bool bypass_governance);

// `lock` with the retention and legal hold that `options` names. OBJECT_LOCKED if that would weaken a
// retention that is in force; INVALID_ARGUMENT.
absl::StatusOr<VersionLock> ChangedLock(VersionLock lock,
                                        const v1::master_log::VersionOptions& options,
                                        LockTime now);

}  // namespace ballast::master
