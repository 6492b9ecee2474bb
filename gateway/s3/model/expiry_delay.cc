// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/expiry_delay.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/records.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "common/types/downtime.h"
#include "gateway/s3/model/lifecycle_rules.h"

namespace ballast::s3 {
namespace {

void AddGroupClock(const v1::GetGroupClockResponse& group, v1::admin::ClockState& state) {
  const uint64_t earliest_ms = state.unix_ms() == 0
                                   ? group.unix_ms()
                                   : std::min(group.unix_ms(), state.unix_ms() - state.spread_ms());
  state.set_unix_ms(std::max(state.unix_ms(), group.unix_ms()));
  state.set_spread_ms(state.unix_ms() - earliest_ms);
  state.set_synchronized(state.synchronized() && group.synchronized());
  v1::ExpiryDelays& delays = *state.mutable_delays();
  delays.set_retention_ms(std::max(delays.retention_ms(), group.delays().retention_ms()));
  delays.set_undo_ms(std::max(delays.undo_ms(), group.delays().undo_ms()));
  delays.set_uploads_ms(std::max(delays.uploads_ms(), group.delays().uploads_ms()));
}

absl::Status AddLifecycleDelay(client::Client& client, client::Cancellation* cancel,
                               v1::admin::ClockState& state) {
  const auto record = client::Records(client).Read(kClockHistoryKey, cancel);
  // In both cases, the next round begins a new history.
  if (absl::IsNotFound(record.status()) || client::IsUnreadableRecord(record.status())) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(record.status());
  const absl::Time now = absl::FromUnixMillis(static_cast<int64_t>(state.unix_ms()));
  ClockWatch watch;
  watch.Observe(now, SteadyTime());
  const ClockHistory clocks = watch.Merge(record->text).history;
  if (clocks.DelaysNothing(now)) return absl::OkStatus();
  const auto has_rules = [](const Bucket& bucket) { return !bucket.lifecycle.empty(); };
  ASSIGN_OR_RETURN(const auto buckets, Buckets(client, cancel).SelectUnlessPlain(has_rules));
  for (const Bucket& bucket : buckets) {
    const uint64_t delay_ms = absl::ToInt64Milliseconds(DelayOfRules(bucket, clocks, now));
    if (delay_ms < kExpiryDelayMsMin) continue;
    state.set_lifecycle_delay_ms(std::max(state.lifecycle_delay_ms(), delay_ms));
    state.add_lifecycle_buckets(bucket.name);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Duration DelayOfRules(const Bucket& bucket, const ClockHistory& clocks, absl::Time now) {
  absl::Duration delay;
  if (bucket.rules == nullptr) return delay;
  for (const LifecycleRule& rule : *bucket.rules) {
    delay = std::max({delay, clocks.DelayOfAge(rule.object_age, now),
                      clocks.DelayOfAge(rule.noncurrent_age, now),
                      clocks.DelayOfAge(rule.upload_age, now),
                      clocks.DelayOfDate(rule.object_date, now)});
  }
  return delay;
}

std::string ExpiryDelayText(uint64_t delay_ms) {
  const uint64_t hours = (delay_ms / 60'000 + 30) / 60;
  return hours < 48 ? client::Quantity(hours, "hour", "hours")
                    : absl::StrCat((hours + 12) / 24, " days");
}

absl::StatusOr<v1::admin::ClockState> ReadClockState(client::Client& client,
                                                     client::Cancellation* cancel) {
  v1::admin::ClockState state;
  state.set_synchronized(true);
  RETURN_IF_ERROR(client.metadata().ForEachGroup([&](GroupId group) {
    const auto clock = client.metadata().Ask<v1::GetGroupClockResponse>(
        client::Target(group), v1::GetGroupClockRequest(), {cancel, {}});
    if (clock.ok()) AddGroupClock(*clock, state);
    return clock.status();
  }));
  RETURN_IF_ERROR(AddLifecycleDelay(client, cancel, state));
  return state;
}

absl::StatusOr<v1::admin::ClockState> ConfirmClock(client::Client& client, uint64_t caller_unix_ms,
                                                   client::Cancellation* cancel) {
  if (caller_unix_ms == 0) {
    return absl::InvalidArgumentError("'unix_ms' must be the present time");
  }
  ASSIGN_OR_RETURN(v1::admin::ClockState state, ReadClockState(client, cancel));
  const uint64_t earliest_ms = state.unix_ms() - state.spread_ms();
  RETURN_IF_ERROR(CheckClocksAgree(state.unix_ms(), caller_unix_ms));
  RETURN_IF_ERROR(CheckClocksAgree(earliest_ms, caller_unix_ms));
  // The masters come first, so that the sweep that follows finds the locks ended.
  v1::ConfirmGroupClockRequest request;
  request.set_unix_ms(caller_unix_ms);
  RETURN_IF_ERROR(
      client.metadata().AskGroups<v1::ConfirmGroupClockResponse>(request, {cancel, {}}).status());
  const ClockHistory history(absl::FromUnixMillis(static_cast<int64_t>(earliest_ms)),
                             /*trusted=*/true);
  const client::Records records(client);
  const absl::Status stored =
      records.Store(kClockHistoryKey, history.Serialize(), std::nullopt, {}, cancel).status();
  // A full store needs expiry most. Without the record, endpoints begin a new history.
  RETURN_IF_ERROR(absl::IsResourceExhausted(stored) ? records.Remove(kClockHistoryKey) : stored);
  return state;
}

client::Findings FindExpiryDelay(client::Client& client, client::Cancellation* cancel) {
  const auto state = ReadClockState(client, cancel);
  if (!state.ok()) return {};
  std::vector<std::string> delayed;
  uint64_t longest_ms = 0;
  const auto add = [&](const char* name, uint64_t delay_ms) {
    if (delay_ms != 0) delayed.emplace_back(name);
    longest_ms = std::max(longest_ms, delay_ms);
  };
  add("lifecycle rules", state->lifecycle_delay_ms());
  add("object locks", state->delays().retention_ms());
  add("undo windows", state->delays().undo_ms());
  add("abandoned uploads", state->delays().uploads_ms());
  if (delayed.empty()) return {};
  return {client::MakeFinding(
      v1::Finding::CODE_EXPIRY_DELAYED, v1::Finding::SEVERITY_WARNING, {},
      absl::StrCat("expiry is delayed by up to ", ExpiryDelayText(longest_ms), " (",
                   absl::StrJoin(delayed, ", "),
                   "), because the store was restored or cannot tell downtime from a wrong clock"),
      {"if you need no expired data and 'ballast clock' shows the correct time, confirm it",
       "ballast clock --confirm",
       /*destructive=*/true})};
}

}  // namespace ballast::s3
