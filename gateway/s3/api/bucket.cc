// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/edited_state.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/minio_acls.h"
#include "gateway/s3/api/permissions.h"
#include "gateway/s3/api/setting_handlers.h"
#include "gateway/s3/model/acl.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/views.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// The tags of a CreateBucketConfiguration, as the bucket stores them. There is one region, so every
// LocationConstraint is accepted.
absl::StatusOr<std::string> ReadBucketConfiguration(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "CreateBucketConfiguration", /*optional=*/true).status());
  const pugi::xml_node root = document.document_element();
  if (root.child("Location") || root.child("Bucket")) {
    return MakeError(kNotImplemented, "directory buckets are not supported");
  }
  RETURN_IF_ERROR(CheckChildren(root, {"LocationConstraint", "Tags/"}));
  ASSIGN_OR_RETURN(const Tags tags, ParseTagSet(root.child("Tags"), kBucketTagsMax));
  return tags.empty() ? "" : TaggingDocument(tags);
}

// It affects only transitions, which never happen, but OpenTofu waits until it reads the value back.
void AddTransitionMinimum(Call& call, absl::string_view given) {
  call.response.AddHeader(param::kTransitionMinimum.name,
                          given.empty() ? "all_storage_classes_128K" : given);
}

// A sweep that has read the old rules must delete nothing after the response.
absl::Status StoreLifecycle(Call& call, const std::string& text, int status) {
  RETURN_IF_ERROR(call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.lifecycle = text;
    bucket.transition_minimum = std::string(call.arguments.Text(param::kTransitionMinimum));
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(call.buckets.InvalidateReads());
  return call.response.Send(status);
}

// Only the view that the caller was authorized for.
absl::Status DeleteView(Call& call) {
  ASSIGN_OR_RETURN(const Bucket record,
                   call.buckets.FindRecord(call.name.bucket, Freshness::kCurrent));
  if (record.view.empty() || record.created_unix_ms != call.bucket.through->created_unix_ms) {
    return MakeError(kOperationAborted, "the view was replaced; try again");
  }
  return call.buckets.RemoveView(record);
}

}  // namespace

absl::Status CreateBucket(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<RequestedAcl> acl, ParseAclHeaders(call.request));
  const std::string account(iam::OwnerOfNewBucket(call.principal));
  Bucket fresh;
  fresh.name = call.name.bucket;
  SetOwner(fresh, account);
  ASSIGN_OR_RETURN(const bool ignored, acl.has_value() ? IgnoresInitialAcl(call, *acl) : true);
  if (!ignored) {
    ASSIGN_OR_RETURN(const iam::Grants grants, call.rights.Resolve(*acl, account, account));
    SetGrants(fresh, grants);
  }
  RETURN_IF_ERROR(SetOwnership(fresh, call.arguments.Text(param::kOwnership)));
  ASSIGN_OR_RETURN(fresh.tagging, ReadBucketConfiguration(call));
  if (call.arguments.Text(param::kBucketLock) == "true") {
    fresh.versioning = kVersioningEnabled;
    fresh.object_lock = LockEnabledDocument();
  }
  RETURN_IF_ERROR(AuthorizeBucketSettings(call, fresh));
  fresh.created_unix_ms = NowUnixMs();
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindOrCreate(fresh));
  if (!IsCallersBucket(call, bucket) && OwnerOf(bucket) != account) {
    return MakeError(kBucketAlreadyExists, "the bucket exists and belongs to another account");
  }
  if (!fresh.ownership.empty() && bucket.ownership != fresh.ownership) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists with another ownership setting");
  }
  if ((!ignored && (bucket.public_read != fresh.public_read || bucket.acl != fresh.acl)) ||
      (!fresh.tagging.empty() && bucket.tagging != fresh.tagging)) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists with another ACL or other tags");
  }
  if (!fresh.object_lock.empty() && bucket.object_lock.empty()) {
    return MakeError(kBucketAlreadyOwned, "the bucket exists without object lock");
  }
  call.response.AddHeader("Location", absl::StrCat("/", fresh.name));
  return call.response.Send(200);
}

absl::Status DeleteBucket(Call& call) {
  RETURN_IF_ERROR(call.bucket.through == nullptr ? call.buckets.Delete(call.name.bucket)
                                                 : DeleteView(call));
  return call.response.Send(204);
}

absl::Status HeadBucket(Call& call) {
  RETURN_IF_ERROR(CheckNotDenied(call, "s3:HeadBucket", {call.bucket, ""}));
  call.response.AddHeader("x-amz-bucket-region", call.options.region);
  if (const View* const view = call.bucket.through.get(); view != nullptr) {
    call.response.AddHeader(kViewOfHeader, call.bucket.name);
    if (view->of.snapshot.empty()) {
      call.response.AddHeader(kViewTimeHeader, absl::StrCat(view->of.at_unix_ms));
    } else {
      call.response.AddHeader(kViewSnapshotHeader, view->of.snapshot);
    }
  }
  return call.response.Send(200);
}

absl::Status GetBucketLocation(Call& call) {
  pugi::xml_document document;
  AddRoot(document, "LocationConstraint")
      .text()
      .set(call.options.region == "us-east-1" ? "" : call.options.region.c_str());
  return SendXml(call, ToText(document));
}

absl::Status GetBucketSetting(Call& call) {
  const setting::Row& row = setting::RowOf(call.subresource);
  return SendSetting(call, row.text(), row.missing);
}

absl::Status PutBucketSetting(Call& call) {
  const setting::Row& row = setting::RowOf(call.subresource);
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const std::string text, ReadXml(call, document, row.root));
  RETURN_IF_ERROR(call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.*row.text() = text;
    return row.Check(bucket);
  }));
  return call.response.Send(200);
}

absl::Status DeleteBucketSetting(Call& call) {
  RETURN_IF_ERROR(StoreSetting(call, setting::RowOf(call.subresource).text(), ""));
  return call.response.Send(204);
}

absl::Status GetBucketCors(Call& call) { return GetBucketSetting(call); }
absl::Status PutBucketCors(Call& call) { return PutBucketSetting(call); }

absl::Status DeleteBucketCors(Call& call) {
  RETURN_IF_ERROR(CheckNotDenied(call, "s3:DeleteBucketCors", {call.bucket, ""}));
  return DeleteBucketSetting(call);
}

absl::Status GetBucketLifecycle(Call& call) {
  if (!call.bucket.lifecycle.empty()) AddTransitionMinimum(call, call.bucket.transition_minimum);
  return GetBucketSetting(call);
}

absl::Status PutBucketLifecycle(Call& call) {
  pugi::xml_document document;
  ASSIGN_OR_RETURN(const std::string text, ReadXml(call, document, "LifecycleConfiguration"));
  RETURN_IF_ERROR(CheckLifecycle(document.document_element(), call.bucket.lifecycle));
  AddTransitionMinimum(call, call.arguments.Text(param::kTransitionMinimum));
  return StoreLifecycle(call, text, 200);
}

absl::Status DeleteBucketLifecycle(Call& call) { return StoreLifecycle(call, "", 204); }

absl::Status GetBucketWebsite(Call& call) { return GetBucketSetting(call); }

absl::Status PutBucketWebsite(Call& call) { return PutBucketSetting(call); }

absl::Status DeleteBucketWebsite(Call& call) { return DeleteBucketSetting(call); }

}  // namespace ballast::s3
