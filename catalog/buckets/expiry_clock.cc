// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/expiry_clock.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/records/records.h"
#include "client/client.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/security/certificates.h"
#include "common/types/cluster/downtime.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kClockHistoryAgeMax = absl::Minutes(10);
// A clock goes on after its last stored reading.
constexpr absl::Duration kSpanOverrun = kCountedStopMax;
// The year 10000. Lines that begin then are not spans.
constexpr absl::Time kTrustedFrom = absl::FromUnixSeconds(253'402'300'800);
constexpr absl::Time kDateOffsetFrom = absl::FromUnixSeconds(253'402'300'801);
constexpr absl::Time kOldCopyFrom = absl::FromUnixSeconds(253'402'300'802);  // of kOldCopyLine
// A running store writes its history every hour, so a younger one may be current.
constexpr absl::Duration kCurrentHistoryAgeMax = absl::Minutes(75);

static_assert(kLifecycleClockKey == kClockHistoryKey);

std::optional<std::array<absl::Time, 3>> ParseHistoryLine(absl::string_view line) {
  const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
  std::array<absl::Time, 3> times;
  if (words.size() != times.size()) return std::nullopt;
  for (size_t i = 0; i < times.size(); ++i) {
    int64_t seconds = 0;
    if (!absl::SimpleAtoi(words[i], &seconds)) return std::nullopt;
    times[i] = absl::FromUnixSeconds(seconds);
  }
  return times;
}

}  // namespace

ClockHistory::ClockHistory(absl::Time first_reading, bool trusted)
    : origin_(absl::FromUnixSeconds(absl::ToUnixSeconds(security::LifetimeStart(first_reading)))),
      counted_(origin_),
      spans_{{absl::UnixEpoch(), first_reading, first_reading - origin_}} {
  if (trusted) trusted_ = Span{kTrustedFrom, first_reading, first_reading - origin_};
}

std::string ClockHistory::Serialize() const {
  std::string text = absl::StrCat(absl::ToUnixSeconds(origin_), " ", absl::ToUnixSeconds(counted_),
                                  " ", absl::ToUnixSeconds(floor_), "\n");
  std::vector<Span> lines = spans_;
  if (trusted_.has_value() && lines.size() < kClockSpansMax) lines.push_back(*trusted_);
  if (date_offset_.has_value()) {
    lines.push_back({kDateOffsetFrom, absl::UnixEpoch(), *date_offset_});
  }
  for (const Span& span : lines) {
    absl::StrAppend(&text, absl::ToUnixSeconds(span.from), " ", absl::ToUnixSeconds(span.to), " ",
                    absl::ToInt64Seconds(span.offset), "\n");
  }
  return is_old_copy_ ? MarkedAsOldCopy(text) : text;
}

std::optional<ClockHistory> ClockHistory::Parse(absl::string_view text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n', absl::SkipEmpty());
  if (lines.size() < 2 || lines.size() > kClockSpansMax + 3) return std::nullopt;
  const auto head = ParseHistoryLine(lines.front());
  if (!head.has_value()) return std::nullopt;
  ClockHistory history;
  history.origin_ = (*head)[0];
  history.counted_ = (*head)[1];
  history.floor_ = (*head)[2];
  for (size_t i = 1; i < lines.size(); ++i) {
    const auto span = ParseHistoryLine(lines[i]);
    if (!span.has_value()) return std::nullopt;
    const Span read{(*span)[0], (*span)[1], (*span)[2] - absl::UnixEpoch()};
    if (read.from == kTrustedFrom) {
      history.trusted_ = read;
    } else if (read.from == kDateOffsetFrom) {
      history.date_offset_ = read.offset;
    } else if (read.from == kOldCopyFrom) {
      history.is_old_copy_ = true;
    } else {
      history.spans_.push_back(read);
    }
  }
  if (history.spans_.empty() || history.spans_.size() > kClockSpansMax) return std::nullopt;
  return history;
}

absl::Time ClockHistory::CountedAt(absl::Time stamp) const {
  std::optional<absl::Time> shown;
  const Span* before = nullptr;
  for (const Span& span : spans_) {
    if (stamp < span.from - kClockTolerance) continue;
    if (stamp <= span.to + kSpanOverrun) {
      shown = std::max(shown.value_or(floor_), stamp - span.offset);
    } else if (before == nullptr || span.to > before->to) {
      before = &span;
    }
  }
  // A time that no endpoint saw lies in a stop or a step, all of which is one counted moment.
  return shown.value_or(before == nullptr ? floor_ : std::max(floor_, before->to - before->offset));
}

uint64_t ClockHistory::AgeStart(uint64_t unix_ms, absl::Time now) const {
  if (spans_.empty()) return unix_ms;
  const absl::Time stamp = absl::FromUnixMillis(static_cast<int64_t>(unix_ms));
  const absl::Time start = now - std::max(counted_ - CountedAt(stamp), absl::ZeroDuration());
  return start - stamp > kClockTolerance ? absl::ToUnixMillis(start) : unix_ms;
}

bool ClockHistory::HasReached(absl::Time date, absl::Time now) const {
  return date <= std::min(now, Reached() + kClockTolerance);
}

absl::Time ClockHistory::Reached() const {
  if (date_offset_.has_value()) return counted_ + *date_offset_;
  return trusted_.has_value() ? counted_ + trusted_->offset : counted_;
}

absl::Duration ClockHistory::DelayOfAge(absl::Duration age, absl::Time now) const {
  absl::Duration delay;
  for (const Span& span : spans_) {
    const absl::Time stamp = std::min(span.to, now - age);
    if (stamp <= absl::UnixEpoch()) continue;
    const absl::Time start =
        absl::FromUnixMillis(static_cast<int64_t>(AgeStart(absl::ToUnixMillis(stamp), now)));
    if (start > now - age) delay = std::max(delay, start - stamp);
  }
  return delay;
}

absl::Duration ClockHistory::DelayOfDate(absl::Time date, absl::Time now) const {
  return date > now || HasReached(date, now) ? absl::ZeroDuration() : now - Reached();
}

bool ClockHistory::DelaysNothing(absl::Time now) const {
  return spans_.size() <= 1 && floor_ == absl::UnixEpoch() && HasReached(now, now);
}

bool ClockHistory::CatchUp(absl::Time now) {
  if (!trusted_.has_value()) return false;
  const Span last = *trusted_;
  const absl::Duration missed = now - (counted_ + last.offset);
  if (missed <= kClockTolerance) return false;
  // What clocks have shown since that reading may have been just now, so it keeps its age.
  const absl::Time since = last.to - last.offset;
  for (Span span : std::exchange(spans_, {})) {
    if (absl::AbsDuration(span.offset - last.offset) > kClockTolerance) {
      if (span.to - span.offset >= since - absl::Seconds(2)) span.offset -= missed;  // rounding
    } else if (span.to > last.to) {
      Add({last.to, span.to, span.offset - missed});
      span.to = last.to;
    }
    Add(span);
  }
  if (floor_ > since) floor_ += missed;
  counted_ += missed;
  origin_ += absl::Seconds(1);  // other endpoints must not continue their own count
  return true;
}

void ClockHistory::SkipAge(absl::Time counted_now, absl::Time now) {
  date_offset_ = Reached() - counted_;
  trusted_.reset();
  is_old_copy_ = false;
  if (counted_now - counted_ <= kCurrentHistoryAgeMax) counted_ = counted_now;
  // An endpoint that has kept running may know origins that followed this one.
  origin_ = std::max(origin_ + absl::Seconds(1), absl::FromUnixSeconds(absl::ToUnixSeconds(now)));
}

bool ClockHistory::Add(const Span& span) {
  for (Span& known : spans_) {
    if (absl::AbsDuration(known.offset - span.offset) > kClockTolerance) continue;
    const bool stale = span.to - known.to >= kClockHistoryAgeMax;
    known.from = std::min(known.from, span.from);
    known.to = std::max(known.to, span.to);
    return stale;
  }
  while (spans_.size() + (trusted_.has_value() ? 1 : 0) >= kClockSpansMax) {
    const auto end = [](const Span& one) { return one.to - one.offset; };
    const auto oldest =
        absl::c_min_element(spans_, [&](const Span& a, const Span& b) { return end(a) < end(b); });
    floor_ = std::max(floor_, end(*oldest));
    spans_.erase(oldest);
  }
  spans_.push_back(span);
  return true;
}

absl::Time ClockWatch::Continued(const Readings& readings) const {
  return readings.first_wall + (now_ - readings.first_steady);
}

bool ClockWatch::Observe(absl::Time wall, SteadyTime steady, bool trusted) {
  now_ = steady;
  trusted_ = trusted;
  const auto same_clock = [&](const Readings& readings) {
    return absl::AbsDuration(wall - Continued(readings)) <= kClockTolerance;
  };
  const bool first = unstored_.empty();
  if (!first && same_clock(unstored_.back())) {
    unstored_.back().last_wall = wall;
    return false;
  }
  if (unstored_.size() == kClockSpansMax) unstored_.erase(unstored_.begin() + 1);
  unstored_.push_back({wall, steady, wall});
  return !first;
}

absl::Time ClockWatch::CountedNow(const ClockHistory& history) const {
  if (anchor_.has_value() && anchor_->origin == history.origin_) {
    return std::max(history.counted_, anchor_->counted + (now_ - anchor_->steady));
  }
  // The shortest stop after which a known clock would show what this one does.
  absl::Duration stop = absl::InfiniteDuration();
  for (const Readings& readings : unstored_) {
    for (const ClockHistory::Span& span : history.spans_) {
      const absl::Duration implied = Continued(readings) - span.offset - history.counted_;
      if (implied >= -kClockTolerance) stop = std::min(stop, implied);
    }
  }
  const bool counts = stop > absl::ZeroDuration() && stop <= kCountedStopMax;
  return counts ? history.counted_ + stop : history.counted_;
}

ClockWatch::Merged ClockWatch::Merge(const std::optional<std::string>& stored) {
  CHECK(!unstored_.empty());
  const std::optional<ClockHistory> known = ClockHistory::Parse(stored.value_or(""));
  Merged merged{known.value_or(ClockHistory(Continued(unstored_.front())))};
  ClockHistory& history = merged.history;
  // A step back to a known clock ends a span, whose last readings must not be lost.
  merged.worth_storing = !known.has_value() || unstored_.size() > 1 || history.is_old_copy_;
  if (history.is_old_copy_) {
    history.SkipAge(CountedNow(history), unstored_.back().last_wall);
  } else if (known.has_value()) {
    history.counted_ = CountedNow(history);
  }
  if (trusted_) {
    const absl::Time wall = unstored_.back().last_wall;
    merged.worth_storing |= history.CatchUp(wall);
    history.trusted_ = ClockHistory::Span{kTrustedFrom, wall, wall - history.counted_};
  }
  // However short this run is, the next one must know whether its clock was trusted.
  merged.worth_storing |= history.trusted_.has_value() && stored_trusted_ != trusted_;
  const absl::Time counted = history.counted_;
  if (stored.has_value() && !known.has_value()) history.floor_ = counted;
  for (const Readings& readings : unstored_) {
    merged.worth_storing |=
        history.Add({readings.first_wall, readings.last_wall, Continued(readings) - counted});
  }
  anchor_ = {history.origin_, counted, now_};
  return merged;
}

void ClockWatch::OnStored() {
  unstored_.erase(unstored_.begin(), unstored_.end() - 1);
  stored_trusted_ = trusted_;
}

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
