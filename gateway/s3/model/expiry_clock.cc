// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/expiry_clock.h"

#include <algorithm>
#include <array>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/security/wrong_clock.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kClockHistoryAgeMax = absl::Minutes(10);
// A clock goes on after its last stored reading.
constexpr absl::Duration kSpanOverrun = kCountedStopMax;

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

ClockHistory::ClockHistory(absl::Time first_reading)
    : origin_(absl::FromUnixSeconds(absl::ToUnixSeconds(security::LifetimeStart(first_reading)))),
      counted_(origin_),
      spans_{{absl::UnixEpoch(), first_reading, first_reading - origin_}} {}

std::string ClockHistory::Serialize() const {
  std::string text = absl::StrCat(absl::ToUnixSeconds(origin_), " ", absl::ToUnixSeconds(counted_),
                                  " ", absl::ToUnixSeconds(floor_), "\n");
  for (const Span& span : spans_) {
    absl::StrAppend(&text, absl::ToUnixSeconds(span.from), " ", absl::ToUnixSeconds(span.to), " ",
                    absl::ToInt64Seconds(span.offset), "\n");
  }
  return text;
}

std::optional<ClockHistory> ClockHistory::Parse(absl::string_view text) {
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n', absl::SkipEmpty());
  if (lines.size() < 2 || lines.size() > kClockSpansMax + 1) return std::nullopt;
  const auto head = ParseHistoryLine(lines.front());
  if (!head.has_value()) return std::nullopt;
  ClockHistory history;
  history.origin_ = (*head)[0];
  history.counted_ = (*head)[1];
  history.floor_ = (*head)[2];
  for (size_t i = 1; i < lines.size(); ++i) {
    const auto span = ParseHistoryLine(lines[i]);
    if (!span.has_value()) return std::nullopt;
    history.spans_.push_back({(*span)[0], (*span)[1], (*span)[2] - absl::UnixEpoch()});
  }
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
  return date <= std::min(now, counted_ + kClockTolerance);
}

bool ClockHistory::Add(const Span& span) {
  for (Span& known : spans_) {
    if (absl::AbsDuration(known.offset - span.offset) > kClockTolerance) continue;
    const bool stale = span.to - known.to >= kClockHistoryAgeMax;
    known.from = std::min(known.from, span.from);
    known.to = std::max(known.to, span.to);
    return stale;
  }
  if (spans_.size() == kClockSpansMax) {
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

bool ClockWatch::Observe(absl::Time wall, SteadyTime steady) {
  now_ = steady;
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
  const absl::Time counted = known.has_value() ? CountedNow(history) : history.counted_;
  // A step back to a known clock ends a span, whose last readings must not be lost.
  merged.worth_storing = !known.has_value() || unstored_.size() > 1;
  history.counted_ = counted;
  if (stored.has_value() && !known.has_value()) history.floor_ = counted;
  for (const Readings& readings : unstored_) {
    merged.worth_storing |=
        history.Add({readings.first_wall, readings.last_wall, Continued(readings) - counted});
  }
  anchor_ = {history.origin_, counted, now_};
  return merged;
}

void ClockWatch::OnStored() { unstored_.erase(unstored_.begin(), unstored_.end() - 1); }

}  // namespace ballast::s3
