// SPDX-License-Identifier: Apache-2.0
#include <optional>

#include "common/base/status_macros.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::s3 {
namespace {

// From the headers or the body.
absl::StatusOr<Acl> ReadAcl(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Acl> by_headers, ParseAclHeaders(call.request));
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "AccessControlPolicy", by_headers.has_value()).status());
  if (!document.document_element()) return *by_headers;
  ASSIGN_OR_RETURN(const Acl acl, ParseAclDocument(document.document_element()));
  if (by_headers.value_or(acl) != acl)
    return MakeError(kInvalidRequest, "the headers and the body give different ACLs");
  return acl;
}

absl::Status SendAcl(Call& call, bool is_public) {
  return SendXml(call, AclDocument(is_public ? Acl::kPublicRead : Acl::kPrivate));
}

}  // namespace

absl::Status GetObjectAcl(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, StatTarget(call));
  AddVersionId(call, object.version_id());
  return SendAcl(call, bucket.public_read && !IsPrivate(object));
}

absl::Status PutObjectAcl(Call& call) {
  ASSIGN_OR_RETURN(const Acl acl, ReadAcl(call));
  ASSIGN_OR_RETURN(const absl::string_view stored, StoredAcl(call, acl));
  if (stored.empty()) {
    // The bucket is private. An object that is marked as private stays marked.
    RETURN_IF_ERROR(StatTarget(call).status());
    return call.response.Send(200);
  }
  client::MetadataUpdate update;
  SetEntry(update.metadata, kAclName, stored);
  RETURN_IF_ERROR(UpdateVersion(call, update));
  return call.response.Send(200);
}

absl::Status GetBucketAcl(Call& call) { return SendAcl(call, call.bucket.public_read); }

absl::Status PutBucketAcl(Call& call) {
  ASSIGN_OR_RETURN(const Acl acl, ReadAcl(call));
  RETURN_IF_ERROR(call.buckets.Change(
      call.name.bucket, [acl](Bucket& bucket) { bucket.public_read = acl == Acl::kPublicRead; }));
  return call.response.Send(200);
}

}  // namespace ballast::s3
