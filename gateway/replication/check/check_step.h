// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>

#include "absl/status/status.h"
#include "gateway/replication/check/copy_comparison.h"
#include "gateway/replication/core/check_plan.h"
#include "gateway/replication/core/check_state.h"
#include "gateway/s3/model/destinations.h"

namespace ballast::replication {

// A few seconds of the background check of one target (docs/internals/protocols/copy_check.md).
struct CheckStep {
  // Advances `state` and `usage`, also if it fails; `state` then has the error.
  void Run();

  CopyComparison::Context context;
  const s3::Destination& destination;
  size_t target_count;  // of the destination
  CheckState& state;
  CheckUsage& usage;
  // Called between keys. An error ends the step.
  std::function<absl::Status()> keep_alive;
  // Called before the first difference at a store that may be a Ballast is acted on.
  std::function<absl::Status()> check_not_promoted;
};

}  // namespace ballast::replication
