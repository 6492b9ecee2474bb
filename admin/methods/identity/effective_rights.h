// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "catalog/buckets/buckets.h"
#include "catalog/policy/evaluator.h"
#include "protos/admin_s3.pb.h"

namespace ballast::s3 {

// Summaries of what the evaluator allows. Pure.

// What a principal may do in each bucket, for a request without TLS, tags or a source address.
// Leaves out the buckets in which it may do nothing. The ACLs of single objects are not considered.
// `known` has the condition keys of a real request, if there is one.
google::protobuf::RepeatedPtrField<v1::admin::BucketRights> EffectiveRights(
    const iam::Principal& principal, const std::vector<Bucket>& buckets, absl::Time now,
    const iam::Context& known = {});

// The names of the actions with which it may change the bucket or some of its objects.
std::vector<std::string> AllowedChanges(const iam::Principal& principal, const Bucket& bucket,
                                        absl::Time now, const iam::Context& known);

// Whether it may create a bucket of some name.
bool MayCreateBuckets(const iam::Principal& principal, absl::Time now,
                      const iam::Context& known = {});

// Whether anonymous clients may do something in it, possibly under a condition.
bool IsPublicBucket(const Bucket& bucket, absl::Time now);

}  // namespace ballast::s3

namespace ballast::admin {

// INVALID_ARGUMENT if ExplainAccess would refuse the request whatever the store holds.
absl::Status CheckAccessQuestion(const api::ExplainAccessRequest& request);

}  // namespace ballast::admin
