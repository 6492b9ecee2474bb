// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/public/client.h"
#include "common/types/feature_level.h"

namespace ballast::s3 {

// As client::CheckRecordLevel. Levels only rise, so a cluster that has passed is not asked again.
absl::Status CheckReachedLevel(client::Client& client, FeatureLevel level);

}  // namespace ballast::s3
