// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/object_info.pb.h"
#include "s3/api/call.h"
#include "s3/api/parameters.h"

namespace ballast::s3 {

// The operations that configure notifications, and what a request contributes to its event.

absl::Status GetBucketNotification(Call& call);
absl::Status PutBucketNotification(Call& call);

// Adds to a write or deletion what the masters cannot know. `type` is POST, COPY, or unspecified if it
// follows from the change.
void AddEventOrigin(const Call& call, std::optional<v1::NewVersion>& version,
                    v1::EventType type = v1::EVENT_TYPE_UNSPECIFIED);

// The operations on a bucket's replication (docs/recover/replication.md).

absl::Status GetBucketReplication(Call& call);
absl::Status PutBucketReplication(Call& call);
absl::Status DeleteBucketReplication(Call& call);
// MinIO's, for `mc replicate status`.
absl::Status GetBucketReplicationMetrics(Call& call);

// Adds x-amz-replication-status, if the version has one.
void DescribeReplication(Call& call, const v1::ObjectInfo& object);

// InvalidBucketState if the bucket has replication rules.
absl::Status CheckMaySuspendVersioning(const Bucket& bucket);

// A read of a setting returns a digest of its state, also if the setting is absent. A write may name
// that state, and then fails with StaleEdit if the setting has another.

inline constexpr char kStateHeader[] = "x-amz-ballast-state";

namespace param {
inline constexpr Parameter kEdited{"x-amz-ballast-edited", kHeader, kEtags};
}  // namespace param

// Whether the sub-resource of a bucket has a state.
bool HasBucketState(absl::string_view subresource);

// Each is about the request's sub-resource. For an object, that is its tags, retention or legal hold.
void AddState(Call& call, const Bucket& bucket);
void AddState(Call& call, const v1::ObjectInfo& object);
absl::Status CheckEdited(const Call& call, const Bucket& bucket);
absl::Status CheckEdited(const Call& call, const v1::ObjectInfo& object);

// The handlers of a bucket setting that is one XML document, by the row of the request's sub-resource in
// catalog/documents/setting_table.h. Defined in bucket.cc.

absl::Status GetBucketSetting(Call& call);
absl::Status PutBucketSetting(Call& call);
absl::Status DeleteBucketSetting(Call& call);

}  // namespace ballast::s3
