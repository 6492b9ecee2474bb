// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "admin/contract.h"
#include "catalog/buckets/buckets.h"
#include "protos/admin_standby.pb.h"

// The settings of a bucket as one store sends them to another. Pure.

namespace ballast::admin::standby {

api::BucketSettings SettingsOf(const s3::Bucket& bucket);

// An error unless they fit into a record, and S3 would accept each document.
absl::Status CheckSettings(const api::BucketSettings& settings);

// The settings of the bucket that `change` makes of these.
api::BucketSettings WithChange(const api::BucketSettings& settings,
                               absl::FunctionRef<void(s3::Bucket&)> change);

// Of settings that may be invalid: the name, and the Denies of the policy. An unreadable policy denies everything.
api::BucketSettings OnlyDenies(const api::BucketSettings& settings);
// Adds those to the bucket's own policy. Returns whether that has changed it.
bool ApplyDenies(const api::BucketSettings& settings, s3::Bucket& bucket);

// Like OnlyDenies, with all that WithOtherPolicy compares.
api::BucketSettings OnlyPolicy(const api::BucketSettings& settings);
// For a bucket with two sources: the Denies and namesakes of both, and the Allows that they share.
api::BucketSettings WithOtherPolicy(const api::BucketSettings& settings,
                                    const api::BucketSettings& other);
// A policy that denies everything to `users`; if they are too many, to all but the store's account.
api::BucketSettings ClosedTo(const std::string& bucket, const std::vector<std::string>& users);

// Each returns the names of the settings that it has changed.
// Those that can neither delete nor publish objects, nor make a write fail.
std::vector<std::string> ApplyHarmless(const api::BucketSettings& settings, s3::Bucket& bucket);
// Those that need Buckets::ChangeRules. Object lock is never removed, and needs versioning.
std::vector<std::string> ApplyRules(const api::BucketSettings& settings, s3::Bucket& bucket);
// Those of them that do not wait for the promotion.
std::vector<std::string> ApplyHarmlessRules(const api::BucketSettings& settings,
                                            s3::Bucket& bucket);
// All others.
std::vector<std::string> ApplyWithheld(const api::BucketSettings& settings, s3::Bucket& bucket);

// Returns the withheld settings to `own`, except those that protect the objects that the bucket has by now.
void Withdraw(api::BucketSettings own, s3::Bucket& bucket);

}  // namespace ballast::admin::standby
