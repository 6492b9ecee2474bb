// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/findings.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/expiry_clock.h"
#include "protos/admin_clock.pb.h"

// What expires late because a wall clock is not trusted (docs/operations/clock.md).

namespace ballast::s3 {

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
