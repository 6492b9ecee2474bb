// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/tags.h"
#include "catalog/policy/context.h"
#include "s3/api/call.h"

namespace ballast::s3 {

// Puts a request's questions to the evaluator (policy/evaluator.h).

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

// Whether the caller has the right from an administrator, rather than from the bucket's owner.
bool IsAllowedByIdentity(const Call& call, absl::string_view action, const ObjectTarget& target);

// AccessDenied only if a Deny matches, for an action that Amazon or MinIO require and Ballast does not.
absl::Status CheckNotDenied(const Call& call, absl::string_view action, const ObjectTarget& target);

// Besides the right to read the object: s3:GetObjectAttributes under MinIO's rules, and otherwise no Deny of it.
absl::Status AuthorizeAttributes(const Call& call, const ObjectTarget& target);

// AccessDenied unless the caller may list the bucket with this key as the prefix.
absl::Status AuthorizeListing(const Call& call, const ObjectTarget& target);

// For a condition of a write on the ETag, size or date of the object, whose outcome reveals them. The caller
// must be allowed to read or list the object.
absl::Status AuthorizeComparison(Call& call, const ObjectTarget& target);

// Checks the operation's action on the stored object, with the tags that the request would give it.
// The handler of an action with Scope::kObject must call this before it reveals or changes anything.
absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object);
absl::Status AuthorizeChange(Call& call, const v1::ObjectInfo& object, const Tags& new_tags = {});

// Adds the entries that record the owner and the ACL of a new object, and checks that the caller may
// set its ACL and tags.
absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata);

// The same for the tags that a copy takes from its source, which the caller must also be allowed to read.
absl::Status AuthorizeCopiedTags(Call& call, const ObjectTarget& source);
// For an ACL that opens a stored object to third parties. Its owner needs the same right as for an upload.
absl::Status AuthorizeSharing(const Call& call, const v1::ObjectInfo& object);
// Checks that the caller may change each setting that a new bucket is created with.
absl::Status AuthorizeBucketSettings(Call& call, Bucket fresh);
// Checks that the caller may list and read every object of a bucket, or of a view's source.
absl::Status AuthorizeFork(const Call& call, const Bucket& parent);
absl::Status AuthorizeSessionTags(const Call& call, const Tags& tags);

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
// Those that ListBuckets shows. Under MinIO's rules, or with a key's policy, a caller without s3:ListAllMyBuckets
// sees the caller's buckets, and is denied if there is none.
absl::StatusOr<std::vector<Bucket>> VisibleBuckets(const Call& call, std::vector<Bucket> buckets);

// The ACL that comes with a new object or bucket, if any.
absl::StatusOr<std::optional<RequestedAcl>> InitialAcl(const Call& call);

// MinIO has no ACLs, and its applications send them all the same. In a store that has MinIO's root key or was converted
// from its disks, the store's own keys are that root and its service accounts. Their ACLs then grant nothing, unless
// one of Ballast's own programs sends them. Failure: the client's.

// Whether the ACL that comes with a new object or bucket grants nothing.
absl::StatusOr<bool> IgnoresInitialAcl(const Call& call, const RequestedAcl& acl);

// NotImplemented, as from MinIO, if `grants` give others than the owner more than `present` do.
absl::Status CheckAclChange(const Call& call, absl::string_view owner, const iam::Grants& present,
                            const iam::Grants& grants);

// The condition keys that a request supplies. The address and TLS are those of the connection, or what a
// trusted proxy says. The keys of the principal and the stored object are the evaluator's.
iam::Context ContextOf(const Call& call);

// The address of the request's peer, without port or zone.
absl::string_view SourceAddressOf(const Request& request);

// The tags that the request gives to a new object; none if they are invalid, which its handler reports.
Tags RequestedTags(const Call& call);
void AddRequestTags(const Tags& tags, iam::Context& context);

// For the lock that a request sets. A part of a day counts as a day.
void AddLockKeys(const v1::ObjectLock& lock, uint64_t now_unix_ms, iam::Context& context);
// The keys that every HTTP request has.
void AddConnectionKeys(const Request& request, iam::Context& context);

}  // namespace ballast::s3
