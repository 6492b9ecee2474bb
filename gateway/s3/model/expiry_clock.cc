// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/expiry_clock.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/security/wrong_clock.h"
#include "common/types/downtime.h"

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

}  // namespace ballast::s3
