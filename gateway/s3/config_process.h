// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "gateway/s3/model/stored_config.h"

namespace ballast::s3::config {

// What the program around an endpoint contributes to its configuration. The functions are
// thread-safe, and null except in ballastd.
struct Process {
  Settings variables = {};
  std::optional<Stored> at_start = std::nullopt;  // absent: it could not be read
  // Returns at once. FAILED_PRECONDITION, without a restart, if the next start would fail.
  std::function<absl::Status(bool dry_run)> restart = nullptr;
  std::function<absl::Status(bool on)> set_root_access = nullptr;
};

}  // namespace ballast::s3::config
