// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/master_log.pb.h"

namespace ballast::master {

// Both return OK, or INVALID_ARGUMENT naming the field.
absl::Status CheckBucketName(absl::string_view bucket);
absl::Status CheckBucketRules(const v1::master_log::BucketRules& rules);

// Whether they say nothing, so that a shard forgets the bucket.
bool RemovesRules(const v1::master_log::BucketRules& rules);

}  // namespace ballast::master
