// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "gateway/admin/contract.h"

// The part of a call's authorization that depends on its request. Pure.

namespace ballast::admin {

// The action that the method's field `disabled` needs instead of the declared one; empty: none.
absl::string_view StatusActionOf(const Method& method);

// Empty if the request is not confined to one bucket.
std::string BucketOfRequest(const Message& request);

// PERMISSION_DENIED with `needs`, and with the Deny or the limit that forbids the action, if one does.
absl::Status ActionDenied(absl::string_view needs, const s3::iam::Decision& decision);

// PERMISSION_DENIED names what is missing. Requires: ReachOf returned Reach::kUsers.
absl::Status AuthorizeRequest(const Message& request, absl::string_view bucket, const Grant& grant);

}  // namespace ballast::admin
