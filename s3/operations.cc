// SPDX-License-Identifier: Apache-2.0
#include "s3/operations.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "catalog/buckets/views.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "s3/api/access/sts.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/list.h"
#include "s3/api/objects/replicas.h"

namespace ballast::s3 {
namespace {

Parameters operator+(Parameters first, const Parameters& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// For a setting that cannot be changed here: tools read these before they continue.
std::function<absl::Status(Call&)> Unset(const char* root, const char* element = "",
                                         const char* text = "") {
  return [xml = SimpleDocument(root, element, text)](Call& call) { return SendXml(call, xml); };
}

Parameters StoredHeaders() {
  static const auto* const kStored = [] {
    auto* const stored = new std::vector<Parameter>();
    for (const ObjectAttribute& row : ObjectAttributes()) {
      if (!row.PassesAsIs(ObjectPath::kWrite)) continue;
      stored->push_back(
          {row.name, Parameter::kHeader, row.is_list ? Parameter::kList : Parameter::kText});
    }
    return stored;
  }();
  Parameters parameters;
  for (const Parameter& parameter : *kStored) parameters.push_back(&parameter);
  return parameters;
}

std::vector<Operation> BuiltOperations() {
  using namespace param;
  using enum Resource;
  using enum Operation::Body;
  using enum Operation::Variant;
  const Parameters acl = {&kAcl,          &kGrantRead,     &kGrantWrite,
                          &kGrantReadAcp, &kGrantWriteAcp, &kGrantFullControl};
  const Parameters new_object =
      acl + StoredHeaders() + Parameters{&kStorageClass, &kChecksumAlgorithm, &kLockMode,
                                         &kLockUntil,    &kLegalHold,         &kImportedTime,
                                         &kSnowball};
  const Parameters from_peer = {&kReplica, &kEntries, &kImportedOwner, &kImportedId, &kCiphertext};
  const Parameters version = {&kAnyVersionId};
  const Parameters conditions = {&kIfMatch, &kIfNoneMatch, &kIfModifiedSince, &kIfUnmodifiedSince};
  const Parameters read =
      version + conditions + Parameters{&kRange,           &kIfRange, &kPartNumber, &kChecksumMode,
                                        &kResponseHeaders, &kExtract, &kPeer,       &kCiphertext};
  const Parameters attributes =
      version + conditions + Parameters{&kAttributes, &kAttributesMaxParts, &kAttributesPartMarker};
  const Parameters source = {&kCopySource,     &kCopyIfMatch,      &kCopyIfNoneMatch,
                             &kCopyIfModified, &kCopyIfUnmodified, &kExpectedSourceOwner};
  const Parameters form = {&kFormBucket, &kFormKey,      &kFormTagging,
                           &kFormStatus, &kFormRedirect, &kFormOldRedirect};
  const Parameters part = {&kUploadId, &kPartNumber};
  const Parameters list = {&kPrefix,         &kDelimiter, &kEncodingType, &kExtract,
                           &kAllowUnordered, &kPeer,      &kListMetadata};
  // clang-format off
  return {
      {"GetObject", "GET", kObject, "", "s3:GetObject", GetObject, read},
      {"HeadObject", "HEAD", kObject, "", "s3:GetObject", HeadObject, read},
      {"PutObject", "PUT", kObject, "", "s3:PutObject", PutObject,
       new_object + conditions + from_peer + Parameters{&kIfNewest}, kContent},
      {"CopyObject", "PUT", kObject, "", "s3:PutObject", CopyObject,
       new_object + conditions + source + Parameters{&kMetadataDirective, &kTaggingDirective, &kKeepAcl}, kNone, kCopy},
      {"PostObject", "POST", kBucket, "", "s3:PutObject", PostObject, new_object + form, kForm},
      {"DeleteObject", "DELETE", kObject, "", "s3:DeleteObject", DeleteObject,
       version + conditions +
           Parameters{&kIfMatchSize, &kIfMatchModified, &kBypassGovernance, &kImportedTime, &kImportedId,
                      &kForceDelete, &kIfNewest}},
      {"DeleteObjects", "POST", kBucket, "delete", "s3:DeleteObject", DeleteObjects,
       {&kBypassGovernance, &kForceDelete}, kDocument},
      {"GetObjectAttributes", "GET", kObject, "attributes", "s3:GetObject", GetObjectAttributes, attributes},
      {"ListObjectAnnotations", "GET", kObject, "annotation", "s3:GetObject", ListAnnotations,
       {&kAnyVersionId, &kAnnotationName}},
      {"GetObjectAcl", "GET", kObject, "acl", "s3:GetObjectAcl", GetObjectAcl, version},
      {"PutObjectAcl", "PUT", kObject, "acl", "s3:PutObjectAcl", PutObjectAcl, version + acl, kDocument},
      {"PutReplicaAccess", "PUT", kObject, kReplicaAccessSubresource, "s3:ReplicateObject", PutReplicaAccess,
       {&kAnyVersionId, &kEntries}},
      {"RetainReplica", "POST", kObject, kRetainSubresource, "s3:ReplicateDelete", RetainReplica,
       {&kAnyVersionId, &kPeer, &kReplica}},
      {"ReportSource", "POST", kObject, kSourceSubresource, "s3:ReplicateObject", ReportSource, {&kSourceReport}},
      {"GetObjectTagging", "GET", kObject, "tagging", "s3:GetObjectTagging", GetObjectTagging, version},
      {"PutObjectTagging", "PUT", kObject, "tagging", "s3:PutObjectTagging", PutObjectTagging, version, kDocument},
      {"DeleteObjectTagging", "DELETE", kObject, "tagging", "s3:DeleteObjectTagging", DeleteObjectTagging, version},
      {"RestoreObject", "POST", kObject, "restore", "s3:RestoreObject", RestoreObject, version, kDocument},
      {"GetObjectRetention", "GET", kObject, "retention", "s3:GetObjectRetention", GetObjectRetention, version},
      {"PutObjectRetention", "PUT", kObject, "retention", "s3:PutObjectRetention", PutObjectRetention,
       {&kAnyVersionId, &kBypassGovernance}, kDocument},
      {"GetObjectLegalHold", "GET", kObject, "legal-hold", "s3:GetObjectLegalHold", GetObjectLegalHold, version},
      {"PutObjectLegalHold", "PUT", kObject, "legal-hold", "s3:PutObjectLegalHold", PutObjectLegalHold, version,
       kDocument},

      {"CreateMultipartUpload", "POST", kObject, "uploads", "s3:PutObject", CreateUpload,
       new_object + from_peer + Parameters{&kChecksumType, &kFingerprint}},
      {"UploadPart", "PUT", kObject, "uploadId", "s3:PutObject", PutPart, part, kContent},
      {"UploadPartCopy", "PUT", kObject, "uploadId", "s3:PutObject", UploadPartCopy,
       part + source + Parameters{&kCopyRange}, kNone, kCopy},
      {"CompleteMultipartUpload", "POST", kObject, "uploadId", "s3:PutObject", CompleteUpload,
       conditions + Parameters{&kUploadId, &kChecksumType, &kObjectSize, &kWhole, &kIfNewest}, kDocument},
      {"AbortMultipartUpload", "DELETE", kObject, "uploadId", "s3:AbortMultipartUpload", AbortUpload,
       {&kUploadId, &kIfMatchInitiated}},
      {"ListParts", "GET", kObject, "uploadId", "s3:ListMultipartUploadParts", ListParts,
       {&kUploadId, &kMaxParts, &kPartMarker}},

      {"AssumeRole", "POST", kService, "", "sts:AssumeRole", AssumeRole, {}, Operation::Body::kQuery, kSts},

      {"ListBuckets", "GET", kService, "", "s3:ListAllMyBuckets", ListBuckets,
       {&kPrefix, &kMaxBuckets, &kContinuationToken, &kBucketRegion}},
      {"ListObjects", "GET", kBucket, "", "s3:ListBucket", ListObjects,
       list + Parameters{&kListType, &kMaxKeys, &kMarker}},
      {"ListObjectsV2", "GET", kBucket, "", "s3:ListBucket", ListObjectsV2,
       list + Parameters{&kListType, &kMaxKeys, &kContinuationToken, &kStartAfter, &kFetchOwner}, kNone, kListV2},
      {"ListObjectVersions", "GET", kBucket, "versions", "s3:ListBucketVersions", ListVersions,
       list + Parameters{&kMaxKeys, &kKeyMarker, &kVersionMarker}},
      {"ListMultipartUploads", "GET", kBucket, "uploads", "s3:ListBucketMultipartUploads", ListUploads,
       list + Parameters{&kMaxUploads, &kKeyMarker, &kUploadMarker}},

      {"CreateBucket", "PUT", kBucket, "", "s3:CreateBucket", CreateBucket,
       acl + Parameters{&kOwnership, &kBucketNamespace, &kBucketLock, &kForkSource, &kForkSnapshot, &kFromMinio},
       kDocument},
      {"DeleteBucket", "DELETE", kBucket, "", "s3:DeleteBucket", DeleteBucket, {&kForceDelete}},
      {"HeadBucket", "HEAD", kBucket, "", "s3:ListBucket", HeadBucket},
      {"GetBucketLocation", "GET", kBucket, "location", "s3:GetBucketLocation", GetBucketLocation},
      {"GetBucketAcl", "GET", kBucket, "acl", "s3:GetBucketAcl", GetBucketAcl},
      {"PutBucketAcl", "PUT", kBucket, "acl", "s3:PutBucketAcl", PutBucketAcl, acl, kDocument},
      {"GetBucketPolicy", "GET", kBucket, "policy", "s3:GetBucketPolicy", GetBucketPolicy},
      {"PutBucketPolicy", "PUT", kBucket, "policy", "s3:PutBucketPolicy", PutBucketPolicy,
       {&kRemoveSelfAccess, &kPolicyScope}, kDocument},
      {"DeleteBucketPolicy", "DELETE", kBucket, "policy", "s3:DeleteBucketPolicy", DeleteBucketPolicy},
      {"GetBucketPolicyStatus", "GET", kBucket, "policyStatus", "s3:GetBucketPolicyStatus", GetBucketPolicyStatus},
      {"GetBucketOwnershipControls", "GET", kBucket, "ownershipControls", "s3:GetBucketOwnershipControls",
       GetOwnershipControls},
      {"PutBucketOwnershipControls", "PUT", kBucket, "ownershipControls", "s3:PutBucketOwnershipControls",
       PutOwnershipControls, {}, kDocument},
      {"DeleteBucketOwnershipControls", "DELETE", kBucket, "ownershipControls", "s3:PutBucketOwnershipControls",
       DeleteOwnershipControls},
      {"GetPublicAccessBlock", "GET", kBucket, "publicAccessBlock", "s3:GetBucketPublicAccessBlock",
       GetBucketSetting},
      {"PutPublicAccessBlock", "PUT", kBucket, "publicAccessBlock", "s3:PutBucketPublicAccessBlock",
       PutPublicAccessBlock, {}, kDocument},
      {"DeletePublicAccessBlock", "DELETE", kBucket, "publicAccessBlock", "s3:PutBucketPublicAccessBlock",
       DeletePublicAccessBlock},
      {"GetBucketCors", "GET", kBucket, "cors", "s3:GetBucketCORS", GetBucketSetting},
      {"PutBucketCors", "PUT", kBucket, "cors", "s3:PutBucketCORS", PutBucketSetting, {}, kDocument},
      {"DeleteBucketCors", "DELETE", kBucket, "cors", "s3:PutBucketCORS", DeleteBucketCors},
      {"GetBucketLifecycleConfiguration", "GET", kBucket, "lifecycle", "s3:GetLifecycleConfiguration",
       GetBucketLifecycle},
      {"PutBucketLifecycleConfiguration", "PUT", kBucket, "lifecycle", "s3:PutLifecycleConfiguration",
       PutBucketLifecycle, {&kTransitionMinimum}, kDocument},
      {"DeleteBucketLifecycle", "DELETE", kBucket, "lifecycle", "s3:PutLifecycleConfiguration",
       DeleteBucketLifecycle},
      {"GetBucketTagging", "GET", kBucket, "tagging", "s3:GetBucketTagging", GetBucketSetting},
      {"PutBucketTagging", "PUT", kBucket, "tagging", "s3:PutBucketTagging", PutBucketTagging, {}, kDocument},
      {"DeleteBucketTagging", "DELETE", kBucket, "tagging", "s3:PutBucketTagging", DeleteBucketSetting},
      {"GetBucketVersioning", "GET", kBucket, "versioning", "s3:GetBucketVersioning", GetBucketVersioning},
      {"PutBucketVersioning", "PUT", kBucket, "versioning", "s3:PutBucketVersioning", PutBucketVersioning, {},
       kDocument},
      {"GetObjectLockConfiguration", "GET", kBucket, "object-lock", "s3:GetBucketObjectLockConfiguration",
       GetObjectLockConfiguration},
      {"PutObjectLockConfiguration", "PUT", kBucket, "object-lock", "s3:PutBucketObjectLockConfiguration",
       PutObjectLockConfiguration, {&kBucketLockToken}, kDocument},
      {"GetBucketEncryption", "GET", kBucket, "encryption", "s3:GetEncryptionConfiguration", GetBucketSetting},
      {"PutBucketEncryption", "PUT", kBucket, "encryption", "s3:PutEncryptionConfiguration", PutBucketEncryption,
       {}, kDocument},
      {"DeleteBucketEncryption", "DELETE", kBucket, "encryption", "s3:PutEncryptionConfiguration",
       DeleteBucketSetting},
      {"GetBucketNotificationConfiguration", "GET", kBucket, "notification", "s3:GetBucketNotification",
       GetBucketNotification},
      {"PutBucketNotificationConfiguration", "PUT", kBucket, "notification", "s3:PutBucketNotification",
       PutBucketNotification, {&kSkipDestinationValidation}, kDocument},
      {"ListenBucketNotification", "GET", kBucket, "events", "s3:ListenBucketNotification", ListenForEvents,
       {&kEvents, &kPrefix, &kSuffix}},
      {"ListenNotification", "GET", kService, "events", "s3:ListenNotification", ListenForEvents,
       {&kEvents, &kPrefix, &kSuffix}},
      {"GetBucketReplication", "GET", kBucket, "replication", "s3:GetReplicationConfiguration", GetBucketReplication},
      {"PutBucketReplication", "PUT", kBucket, "replication", "s3:PutReplicationConfiguration", PutBucketReplication,
       {&kBucketLockToken}, kDocument},
      {"DeleteBucketReplication", "DELETE", kBucket, "replication", "s3:PutReplicationConfiguration",
       DeleteBucketReplication},
      {"GetBucketReplicationMetrics", "GET", kBucket, "replication-metrics", "s3:GetReplicationConfiguration",
       GetBucketReplicationMetrics, {&kReplicationMetrics}},
      {"GetBucketWebsite", "GET", kBucket, "website", "s3:GetBucketWebsite", GetBucketSetting},
      {"PutBucketWebsite", "PUT", kBucket, "website", "s3:PutBucketWebsite", PutBucketSetting, {}, kDocument},
      {"DeleteBucketWebsite", "DELETE", kBucket, "website", "s3:DeleteBucketWebsite", DeleteBucketSetting},

      {"GetBucketAccelerateConfiguration", "GET", kBucket, "accelerate", "s3:GetAccelerateConfiguration",
       Unset("AccelerateConfiguration")},
      {"GetBucketLogging", "GET", kBucket, "logging", "s3:GetBucketLogging", Unset("BucketLoggingStatus")},
      {"GetBucketRequestPayment", "GET", kBucket, "requestPayment", "s3:GetBucketRequestPayment",
       Unset("RequestPaymentConfiguration", "Payer", "BucketOwner")},
  };
  // clang-format on
}

// The rest of S3. Their sub-resources must never fall through to the bucket or the object.
struct Unbuilt {
  Resource resource;
  absl::string_view methods;
  absl::string_view subresources;
};
constexpr Unbuilt kUnbuilt[] = {
    {Resource::kBucket, "PUT", "accelerate logging requestPayment"},
    {Resource::kBucket, "PUT",
     "metadataAnnotationTable metadataInventoryTable metadataJournalTable"},
    {Resource::kBucket, "GET PUT", "replication-check replication-reset replication-reset-status"},
    {Resource::kBucket, "GET PUT DELETE", "analytics intelligent-tiering inventory metrics"},
    {Resource::kBucket, "GET POST DELETE", "metadataConfiguration metadataTable"},
    {Resource::kBucket, "GET PUT", "abac"},
    {Resource::kBucket, "GET", "session"},
    {Resource::kObject, "PUT DELETE", "annotation"},
    {Resource::kObject, "GET", "torrent"},
    {Resource::kObject, "PUT", "encryption renameObject"},
    {Resource::kObject, "POST", "select"},
};

bool SavesSetting(const Operation& operation) {
  if (operation.method != "PUT" && operation.method != "DELETE") return false;
  const absl::string_view name = operation.subresource;
  return operation.resource == Resource::kBucket
             ? HasBucketState(name)
             : name == "tagging" || name == "retention" || name == "legal-hold";
}

std::vector<Operation> AllOperations() {
  std::vector<Operation> operations = BuiltOperations();
  for (Operation& operation : operations) {
    Parameters& parameters = operation.parameters;
    parameters.push_back(&param::kExpectedOwner);
    if (SavesSetting(operation)) parameters.push_back(&param::kEdited);
    if (operation.resource == Resource::kObject &&
        !absl::c_linear_search(parameters, &param::kAnyVersionId)) {
      parameters.push_back(&param::kVersionId);
    }
    parameters = parameters + EncryptionParameters(operation.name);
    if (operation.method != "GET" && operation.method != "HEAD")
      parameters = parameters + BodyParameters();
    // S3 ignores them without a body, and some SDKs send the whole file's when they start an upload.
    if (operation.body == Operation::Body::kNone) {
      std::erase(parameters, &param::kContentMd5);
      // A copy verifies them against its source.
      if (operation.variant != Operation::Variant::kCopy)
        std::erase(parameters, &param::kChecksums);
    }
  }
  for (const Unbuilt& group : kUnbuilt) {
    for (const absl::string_view method : absl::StrSplit(group.methods, ' ')) {
      for (const absl::string_view subresource : absl::StrSplit(group.subresources, ' ')) {
        operations.push_back({subresource, method, group.resource, subresource,
                              method == "GET" ? "s3:Get*" : "s3:*"});
      }
    }
  }
  return operations;
}

// In the URL of an object, "?session=12" is the application's own, although buckets have "?session".
bool IsSubresource(const QueryParameter& given, const ObjectName& name) {
  const bool only_of_objects = !name.key.empty() && !given.value.empty();
  return !given.name.empty() && absl::c_any_of(Operations(), [&](const Operation& operation) {
    return operation.subresource == given.name &&
           (!only_of_objects || operation.resource == Resource::kObject);
  });
}

bool AsksForVariant(const Request& request, const Query& query, Operation::Variant variant) {
  if (variant == Operation::Variant::kSts) return IsStsRequest(request, query);
  if (variant == Operation::Variant::kListV2) return query.Get(param::kListType.name) == "2";
  return request.Find(param::kCopySource.name).has_value() ||
         absl::c_any_of(query.parameters(), [](const QueryParameter& parameter) {
           return absl::EqualsIgnoreCase(parameter.name, param::kCopySource.name);
         });
}

}  // namespace

absl::Span<const Operation> Operations() {
  static const auto* const kOperations = new std::vector<Operation>(AllOperations());
  return *kOperations;
}

const Parameters& BodyParameters() {
  static const auto* const kParameters =
      new Parameters{&param::kContentMd5, &param::kContentSha256, &param::kDecodedLength,
                     &param::kTrailer,    &param::kChecksums,     &param::kSdkChecksumAlgorithm};
  return *kParameters;
}

v1::Writer WriterOfOperation(const Operation& operation, const iam::Principal& principal) {
  if (operation.resource != Resource::kBucket ||
      (operation.method != "PUT" && operation.method != "DELETE")) {
    return v1::WRITER_UNSPECIFIED;
  }
  static constexpr absl::string_view kOfEachStore[] = {"lifecycle", "notification", "replication"};
  return principal.is_store() && absl::c_linear_search(kOfEachStore, operation.subresource)
             ? v1::WRITER_ADMINISTRATOR
             : v1::WRITER_APPLICATION;
}

absl::Status CheckAllowedInView(const Operation& operation, const View& view) {
  if (operation.subresource == "events") {
    return MakeError(kAccessDenied, absl::StrCat("access denied: '", view.name,
                                                 "' is a view, which has no events"));
  }
  if (operation.method == "GET" || operation.method == "HEAD" ||
      (view.listed && operation.name == "DeleteBucket")) {
    return absl::OkStatus();
  }
  return MakeError(kAccessDenied,
                   absl::StrCat("access denied: '", view.name, "' is a read-only view"));
}

absl::StatusOr<const Operation*> Route(const Request& request, const ObjectName& name,
                                       const Query& query) {
  absl::string_view subresource;
  for (const QueryParameter& parameter : query.parameters()) {
    if (parameter.name == subresource || !IsSubresource(parameter, name)) continue;
    if (!subresource.empty()) {
      return MakeError(kMethodNotAllowed, absl::StrCat("no operation has both ?", subresource,
                                                       " and ?", parameter.name));
    }
    subresource = parameter.name;
  }
  const Resource resource = !name.key.empty()      ? Resource::kObject
                            : !name.bucket.empty() ? Resource::kBucket
                                                   : Resource::kService;
  const Operation* plain = nullptr;
  for (const Operation& operation : Operations()) {
    if (operation.resource != resource || operation.subresource != subresource ||
        operation.method != request.method) {
      continue;
    }
    if (operation.variant == Operation::Variant::kPlain) {
      plain = &operation;
    } else if (AsksForVariant(request, query, operation.variant)) {
      return &operation;
    }
  }
  if (plain != nullptr) return plain;
  return WithCause(
      MakeError(kMethodNotAllowed, absl::StrCat(request.method, " is not allowed on this resource",
                                                subresource.empty() ? "" : " with ?", subresource)),
      "no operation");
}

}  // namespace ballast::s3
