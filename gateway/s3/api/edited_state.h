// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/parameters.h"

// A read of a setting returns a digest of its state, also if the setting is absent. A write may name
// that state, and then fails with StaleEdit if the setting has another.

namespace ballast::s3 {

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

}  // namespace ballast::s3
