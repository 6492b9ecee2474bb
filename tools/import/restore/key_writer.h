// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "tools/import/restore/key_steps.h"

namespace ballast::recovery {

// Appends to one key of the new store the steps that it lacks. Versions are written as replicas, so
// they keep their times and origins, and their grants apply only once the bucket is promoted.
// Every write is conditional, so it can be repeated. Requires: there is a step.
absl::Status WriteSteps(const BucketPass& pass, const std::vector<Step>& steps);

}  // namespace ballast::recovery
