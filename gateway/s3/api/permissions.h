// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "gateway/s3/api/call.h"
#include "gateway/s3/model/acl.h"

// The permissions that only a handler can check. The router has already authorized the operation's action.

namespace ballast::s3 {

// An object that a request involves.
struct ObjectTarget {
  const Bucket& bucket;
  absl::string_view key;  // within the bucket
  std::optional<uint64_t> version_id = std::nullopt;
  const v1::ObjectInfo* object = nullptr;  // null if the handler has not looked it up
};

// AccessDenied unless the caller may perform the action. With a version id, an action such as
// "s3:GetObject" stands for its "...Version" form.
absl::Status Authorize(Call& call, absl::string_view action, const ObjectTarget& target);

// Checks the operation's action again, on the object that is about to be sent.
absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object);

// Adds the entries that record the owner and the ACL of a new object.
absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata);

// The value of kAclName for an object with this ACL in the request's bucket. NotImplemented for a public
// object in a private bucket.
absl::StatusOr<absl::string_view> StoredAcl(Call& call, Acl acl);

}  // namespace ballast::s3
