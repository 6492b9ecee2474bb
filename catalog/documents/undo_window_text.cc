// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/undo_window_text.h"

#include <nlohmann/json.hpp>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/types/objects/history.h"

namespace ballast::s3 {

absl::StatusOr<UndoWindow> ParseUndoWindow(absl::string_view text) {
  if (text == "default") return UndoWindow();
  absl::Duration window;
  absl::string_view number = text;
  if (uint32_t days = 0; absl::ConsumeSuffix(&number, "d") && absl::SimpleAtoi(number, &days)) {
    window = absl::Hours(24) * days;
  } else if (!absl::ParseDuration(text, &window)) {
    window = absl::InfiniteDuration();
  }
  if (window < absl::ZeroDuration() || window > absl::Milliseconds(kUndoWindowMsMax) ||
      window != absl::Trunc(window, absl::Milliseconds(1))) {
    return absl::InvalidArgumentError(
        "the undo window must be a duration of up to 366d such as 90m, 12h or 7d, or 0, or "
        "'default'");
  }
  return UndoWindow(absl::ToInt64Milliseconds(window));
}

std::string UndoWindowText(uint64_t window_ms) {
  constexpr uint64_t kWindowDayMs = uint64_t{24} * 3'600'000;
  return window_ms > 0 && window_ms % kWindowDayMs == 0
             ? absl::StrCat(window_ms / kWindowDayMs, "d")
             : absl::FormatDuration(absl::Milliseconds(window_ms));
}

absl::StatusOr<UndoWindow> DecodeUndoWindow(const std::string& stored, absl::string_view bucket) {
  if (stored.empty()) return UndoWindow();
  const nlohmann::json undo = nlohmann::json::parse(stored, nullptr, /*allow_exceptions=*/false);
  if (undo.is_object() && !undo.contains("window_ms")) return UndoWindow();
  if (undo.is_object() && undo["window_ms"].is_number_unsigned()) {
    return UndoWindow(undo["window_ms"].get<uint64_t>());
  }
  return absl::DataLossError(absl::StrCat("the undo window of bucket '", bucket, "' is damaged"));
}

}  // namespace ballast::s3
