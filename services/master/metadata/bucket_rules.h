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

class Shard;
// The rules whose targets apply to a key: its bucket's, or else those of kUnbucketed. May be null.
const v1::master_log::BucketRules* ReplicationRulesOf(const Shard& shard, absl::string_view key);

}  // namespace ballast::master
