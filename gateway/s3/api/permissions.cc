// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/permissions.h"

#include "common/base/status_macros.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {

absl::Status Authorize(Call& call, absl::string_view action, const ObjectTarget& target) {
  return call.rights.CheckAction(call.caller, action, target.bucket.name);
}

absl::Status AuthorizeRead(Call& call, const v1::ObjectInfo& object) {
  // A public bucket does not publish what was deleted or replaced.
  return call.caller.anonymous() && (IsPrivate(object) || object.noncurrent_unix_ms() != 0)
             ? MakeError(kAccessDenied, "access denied: the object is private")
             : absl::OkStatus();
}

absl::Status AddObjectAccess(Call& call, client::MetadataPairs& metadata) {
  ASSIGN_OR_RETURN(const std::optional<Acl> acl, ParseAclHeaders(call.request));
  if (acl.has_value()) {
    ASSIGN_OR_RETURN(const absl::string_view stored, StoredAcl(call, *acl));
    SetEntry(metadata, kAclName, stored);
  }
  return absl::OkStatus();
}

absl::StatusOr<absl::string_view> StoredAcl(Call& call, Acl acl) {
  // Not the cached bucket: another endpoint may just have made it public.
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  if (bucket.public_read) return acl == Acl::kPrivate ? kPrivate : kPublicRead;
  if (acl == Acl::kPrivate) return "";
  return MakeError(kNotImplemented,
                   "an object can be public only in a public bucket; set the bucket's ACL");
}

}  // namespace ballast::s3
