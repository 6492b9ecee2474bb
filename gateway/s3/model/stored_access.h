// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/policy/evaluator.h"

// How owners and ACLs are stored in bucket records and object metadata. Pure.
//
// An object without these entries belongs to its bucket's owner and has the default ACL, which in a
// `public_read` bucket lets everybody read unless kAclName says "private".

namespace ballast::s3 {

inline constexpr char kObjectOwnerName[] = "x-amz-acl-owner";
inline constexpr char kObjectGrantsName[] = "x-amz-acl-grants";  // as of iam::EncodeGrants
// As the value of either: the same as no entry. It replaces an earlier value in a metadata update.
inline constexpr char kDefaultAccess[] = "-";

absl::string_view OwnerOf(const Bucket& bucket);
// Parses the bucket's access settings. Bucket::access holds the result for a record that was read.
iam::BucketAccess ParseAccess(const Bucket& bucket);
// Sets `acl` and `public_read`.
void SetGrants(Bucket& bucket, const iam::Grants& grants);
// Moves the bucket and its owner's grants to another account.
void SetOwner(Bucket& bucket, const std::string& account);
// An empty text removes the policy. MalformedPolicy; AccessDenied if the bucket blocks public policies.
absl::Status SetPolicy(Bucket& bucket, const std::string& text);
// InvalidBucketAclWithObjectOwnership if it would disable an ACL that grants something to others.
absl::Status SetOwnership(Bucket& bucket, absl::string_view name);

// Of an object or an upload.
template <typename Facts>
absl::string_view OwnerOf(const iam::BucketAccess& bucket, const Facts& facts) {
  const absl::string_view owner = MetadataOf(facts, kObjectOwnerName);
  return owner.empty() || owner == kDefaultAccess ||
                 bucket.ownership == iam::Ownership::kBucketOwnerEnforced
             ? bucket.owner
             : owner;
}
iam::ObjectAccess AccessOf(const iam::BucketAccess& bucket, const v1::ObjectInfo& object);

// The entries that give an object of `owner` these grants. Defaults are kDefaultAccess.
client::MetadataPairs GrantEntries(const iam::BucketAccess& bucket, absl::string_view owner,
                                   const iam::Grants& grants);

}  // namespace ballast::s3
