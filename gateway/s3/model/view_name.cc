// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/view_name.h"

#include <cstddef>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "common/types/history.h"
#include "gateway/s3/model/bucket_name.h"

namespace ballast::s3 {
namespace {

bool IsSnapshotName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-';
  };
  return !name.empty() && name.size() <= kSnapshotNameBytesMax && absl::c_all_of(name, allowed) &&
         name.front() != '-' && name.back() != '-' && !absl::StrContains(name, "--");
}

std::optional<uint64_t> ParseCompactTime(absl::string_view text) {
  constexpr size_t kDateDigits = 8;
  if (!absl::ConsumeSuffix(&text, "z") || (text.size() != 15 && text.size() != 18)) {
    return std::nullopt;
  }
  for (size_t i = 0; i < text.size(); ++i) {
    if (i == kDateDigits ? text[i] != 't' : !absl::ascii_isdigit(text[i])) return std::nullopt;
  }
  const auto number = [text](size_t begin, size_t digits) {
    int value = 0;
    for (const char digit : text.substr(begin, digits)) value = value * 10 + (digit - '0');
    return value;
  };
  const absl::CivilSecond time(number(0, 4), number(4, 2), number(6, 2), number(9, 2),
                               number(11, 2), number(13, 2));
  // A field that is out of range has been carried into the next one.
  if (time.year() < 1970 || time.month() != number(4, 2) || time.day() != number(6, 2) ||
      time.hour() != number(9, 2) || time.minute() != number(11, 2)) {
    return std::nullopt;
  }
  return static_cast<uint64_t>((time - absl::CivilSecond(1970)) * 1000 + number(15, 3));
}

}  // namespace

std::optional<ViewName> ParseViewName(absl::string_view name) {
  const size_t separator = name.rfind("--");
  if (separator == name.npos) return std::nullopt;
  const absl::string_view bucket = name.substr(0, separator);
  absl::string_view moment = name.substr(separator + 2);
  if (!CheckBucketName(bucket).ok()) return std::nullopt;
  if (absl::ConsumePrefix(&moment, "snap-")) {
    if (!IsSnapshotName(moment)) return std::nullopt;
    return ViewName{.bucket = std::string(bucket), .snapshot = std::string(moment)};
  }
  if (!absl::ConsumePrefix(&moment, "at-")) return std::nullopt;
  const std::optional<uint64_t> unix_ms = ParseCompactTime(moment);
  if (!unix_ms.has_value()) return std::nullopt;
  return ViewName{.bucket = std::string(bucket), .at_unix_ms = *unix_ms};
}

std::string SnapshotViewName(absl::string_view bucket, absl::string_view snapshot) {
  return absl::StrCat(bucket, "--snap-", snapshot);
}

std::string CompactTime(uint64_t unix_ms) {
  return absl::FormatTime("%Y%m%dt%H%M%Sz", absl::FromUnixMillis(static_cast<int64_t>(unix_ms)),
                          absl::UTCTimeZone());
}

absl::Status CheckSnapshotName(absl::string_view name) {
  return IsSnapshotName(name) ? absl::OkStatus()
                              : absl::InvalidArgumentError(
                                    "a snapshot name has 1 to 63 lower-case letters, digits, and "
                                    "single hyphens between them");
}

}  // namespace ballast::s3
