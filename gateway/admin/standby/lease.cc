// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/standby/lease.h"

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/admin/message_json.h"

namespace ballast::admin::standby {
namespace {

constexpr absl::Duration kLeaseTime = absl::Seconds(15);

absl::Status HeldByAnother() {
  return absl::UnavailableError("another transfer of settings is in progress");
}

}  // namespace

absl::Status Lease::Read(client::Cancellation* cancel) {
  absl::StatusOr<client::Records::Record> record = records_.Read(name_, cancel);
  if (absl::IsNotFound(record.status())) record = client::Records::Record();
  RETURN_IF_ERROR(record.status());
  if (record->generation != generation_) seen_ = RealClock().SteadyNow();
  generation_ = record->generation;
  content_ = ParseJson(record->text).value_or(nullptr);
  if (!content_.is_object()) content_ = nlohmann::json::object();
  return absl::OkStatus();
}

absl::Status Lease::Acquire() {
  RETURN_IF_ERROR(Read());
  if (content_["held"] == true && RealClock().SteadyNow() - seen_ < kLeaseTime) {
    return HeldByAnother();
  }
  return Store();
}

absl::Status Lease::Renew() {
  return RealClock().SteadyNow() - seen_ < kLeaseTime / 5 ? absl::OkStatus() : Store();
}

absl::Status Lease::Write(bool held) {
  content_["held"] = held;
  const absl::StatusOr<uint64_t> generation = records_.Replace(name_, content_, generation_);
  if (ReasonOf(generation.status()) == v1::REASON_GENERATION_MISMATCH) return HeldByAnother();
  ASSIGN_OR_RETURN(generation_, generation);
  seen_ = RealClock().SteadyNow();
  return absl::OkStatus();
}

}  // namespace ballast::admin::standby
