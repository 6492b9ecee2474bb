// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/s3/api/call.h"

// The handlers of a bucket setting that is one XML document, by the row of the request's sub-resource in
// model/setting_table.h. Defined in bucket.cc.

namespace ballast::s3 {

absl::Status GetBucketSetting(Call& call);
absl::Status PutBucketSetting(Call& call);
absl::Status DeleteBucketSetting(Call& call);

}  // namespace ballast::s3
