// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "gateway/s3/api/call.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/tags.h"

// Puts a request's questions to the evaluator (policy/evaluator.h).

namespace ballast::s3 {

// An object that a request involves.
struct ObjectTarget {
  const Bucket& bucket;
  absl::string_view key;  // within the bucket
  std::optional<uint64_t> version_id = std::nullopt;
  const v1::ObjectInfo* object = nullptr;  // null if the handler has not looked it up
  const v1::ObjectLock* lock = nullptr;    // that the request's body sets
};

// AccessDenied unless the caller may perform the action. With a version id, an action such as
// "s3:GetObject" stands for its "...Version" form. If the decision depends on the object and the target
// has none, it is looked up; a missing one passes if the caller may learn that it is missing, so
// ask again with the object before using it.
absl::Status Authorize(Call& call, absl::string_view action, const ObjectTarget& target);

// Checks the operation's action on the stored object, with the tags that the request would give it.
// The handler of an action with Scope::kObject must call this before it reveals or changes anything.
absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object);
absl::Status AuthorizeChange(Call& call, const v1::ObjectInfo& object, const Tags& new_tags = {});

// Adds the entries that record the owner and the ACL of a new object, and checks that the caller may
// set its ACL and tags.
absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata);

// AccessDenied if the bucket blocks public ACLs and these grants are one.
absl::Status CheckPublicGrants(const iam::BucketAccess& bucket, const iam::Grants& grants);
absl::Status AclsDisabled();

// Whether ListBuckets shows the bucket: the caller owns it, or has a right to it that is not public.
bool IsCallersBucket(const Call& call, const Bucket& bucket);

// For the router. Checks the operation's action, unless that needs the object or, with `per_entry`,
// the keys in the body.
absl::Status AuthorizeOperation(Call& call, bool per_entry);
// Replaces a handler's error with AccessDenied if the caller must not learn it.
absl::Status ConcealFailure(Call& call, absl::Status status);
absl::Status DenialOf(const iam::Principal& principal, const iam::Decision& decision);

}  // namespace ballast::s3
