// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/policy/evaluator.h"

namespace ballast::s3::iam {

// Whether a policy of the principal or the bucket has the trait.
bool AnyPolicy(const Principal& principal, const BucketAccess& access, bool Policy::*trait);

// Adds the condition keys that describe the caller.
void AddPrincipalKeys(const Principal& principal, const BucketAccess& access, Context& context);

}  // namespace ballast::s3::iam
