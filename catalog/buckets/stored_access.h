// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "catalog/buckets/buckets.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/evaluator.h"
#include "client/public/client.h"

namespace ballast::s3 {

// How owners and ACLs are stored in bucket records and object metadata. Pure.
//
// An object without these entries belongs to its bucket's owner and has the default ACL, which in a
// `public_read` bucket lets everybody read unless kAclName says "private".

inline constexpr char kObjectOwnerName[] = "x-amz-acl-owner";
inline constexpr char kObjectGrantsName[] = "x-amz-acl-grants";  // as of iam::EncodeGrants
// As the value of either: the same as no entry. It replaces an earlier value in a metadata update.
inline constexpr char kDefaultAccess[] = "-";
// What a replica arrived with. They apply only in a promoted bucket, because before that the source's
// policy and public access block do not. Removing one of the entries above by prefix removes its counterpart.
inline constexpr char kSentOwnerName[] = "x-amz-acl-owner-sent";
inline constexpr char kSentGrantsName[] = "x-amz-acl-grants-sent";

// The entry `own`, or `sent` if that applies instead.
template <typename Facts>
absl::string_view AccessEntry(bool promoted, const Facts& facts, const char* own,
                              const char* sent) {
  const absl::string_view value = MetadataOf(facts, own);
  return value.empty() && promoted ? MetadataOf(facts, sent) : value;
}

// Whether it is a replica that arrived without its ACL, as version 1.0 sent them.
bool HasUnknownAccess(const v1::ObjectInfo& object);
// Whether a public bucket does not publish it. A promotion opens nothing that may have been private.
bool StaysPrivate(bool promoted, const v1::ObjectInfo& object);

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

// What an account of a promoted bucket's source is called here.
absl::string_view LocalAccount(const iam::BucketAccess& bucket, absl::string_view sent);

// Of an object or an upload.
template <typename Facts>
absl::string_view OwnerOf(const iam::BucketAccess& bucket, const Facts& facts) {
  absl::string_view owner = MetadataOf(facts, kObjectOwnerName);
  if (owner.empty() && bucket.promoted)
    owner = LocalAccount(bucket, MetadataOf(facts, kSentOwnerName));
  return owner.empty() || owner == kDefaultAccess ||
                 bucket.ownership == iam::Ownership::kBucketOwnerEnforced
             ? bucket.owner
             : owner;
}
iam::ObjectAccess AccessOf(const iam::BucketAccess& bucket, const v1::ObjectInfo& object);

// The entries that give an object of `owner` these grants. Defaults are kDefaultAccess.
client::MetadataPairs GrantEntries(const iam::BucketAccess& bucket, absl::string_view owner,
                                   const iam::Grants& grants);

// Logs s3.ineffective_deny for each stored policy of a bucket or user that would be refused if it were set now.
absl::Status WarnOfIneffectiveDenies(client::Client& client, Buckets& buckets);

}  // namespace ballast::s3
