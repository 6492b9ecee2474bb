// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/apply/document.h"
#include "tools/apply/store.h"

namespace ballast::apply {

// The writes that make one bucket as it is wanted, in their order. Each can be repeated.
struct BucketPlan {
  struct Step {
    std::string setting;  // the field's name; empty: creates the bucket
    int line = 0;
    std::function<absl::Status()> run;
    // Of a step that opens something: makes only those of its changes that close something. Else null.
    std::function<absl::Status()> close = nullptr;
  };
  std::vector<Step> steps;
};

// Reads the bucket, and notes in `problems` what cannot be done to it. The arguments outlive the plan.
absl::StatusOr<BucketPlan> PlanBucket(const WantedBucket& wanted, BucketApi& api,
                                      const AdminCall& admin, Problems& problems);

}  // namespace ballast::apply
