// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>

#include "absl/strings/string_view.h"
#include "common/base/steady_time.h"

namespace ballast::gateway {

// Limits the log lines about bad input: kBurst lines at once, then kPerSecond. The next line that is
// written counts those that were skipped. One thread; takes times as arguments.
class BadInputLog {
 public:
  static constexpr int64_t kBurst = 100;
  static constexpr int64_t kPerSecond = 10;

  // Writes one line. False: it would have to wait, so the line counts as skipped.
  using Writer = std::function<bool(uint64_t line, absl::string_view problem, uint64_t skipped)>;
  explicit BadInputLog(Writer write);

  void Note(uint64_t line, absl::string_view problem, SteadyTime now);
  // At the end: writes how many lines were skipped.
  void End();

 private:
  const Writer write_;
  int64_t allowance_ms_ = kBurst * 1000 / kPerSecond;  // a line costs 1000 / kPerSecond
  SteadyTime refilled_at_;
  uint64_t skipped_ = 0;
  uint64_t last_line_ = 0;
};

}  // namespace ballast::gateway
