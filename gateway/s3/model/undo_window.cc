// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/undo_window.h"

#include <cstddef>
#include <nlohmann/json.hpp>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace ballast::s3 {

absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket) {
  return DecodeUndoWindow(bucket.undo, bucket.name);
}

std::string EncodeUndoWindow(UndoWindow window) {
  return window.has_value() ? nlohmann::json{{"window_ms", *window}}.dump() : "{}";
}

std::vector<uint64_t> PeriodsOf(const Bucket& bucket) {
  if (bucket.periods_unix_ms.empty()) return {bucket.created_unix_ms};
  return bucket.periods_unix_ms;
}

bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms) {
  for (size_t i = 0; i < periods.size(); i += 2) {
    if (unix_ms >= periods[i] && (i + 1 == periods.size() || unix_ms <= periods[i + 1])) {
      return true;
    }
  }
  return false;
}

}  // namespace ballast::s3
