// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "catalog/buckets/bucket.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {

// DetachFork. CreateFork is an operation of S3.
void AddForkMethods(Handlers& handlers);

// Sets `fork` and `forks`.
void DescribeForks(const s3::Bucket& bucket, api::Bucket& message);

// Deletes the versions of a fork and ends it, which leaves an empty bucket. FAILED_PRECONDITION
// for any other bucket.
absl::Status EmptyFork(Call& call, const std::string& name);

}  // namespace ballast::admin
