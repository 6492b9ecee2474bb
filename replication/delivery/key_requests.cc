// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/key_requests.h"

#include <cstddef>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/version_ids.h"
#include "client/client.h"
#include "client/object/versions.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"
#include "common/types/objects/replica_origin.h"
#include "replication/delivery/source_versions.h"
#include "replication/limitations/records.h"
#include "replication/transfer/setting_documents.h"
#include "s3/api/objects/encryption.h"

namespace ballast::replication {
namespace {

using s3::importer::ErrorCodeOf;
using s3::importer::HeaderOf;
using s3::importer::Headers;
using s3::importer::StoreReply;
using s3::importer::StoreRequest;
using s3::importer::Upload;

constexpr absl::string_view kBucketFailureCodes[] = {
    "AccountProblem",       "AllAccessDisabled",  "AuthorizationHeaderMalformed",
    "ExpiredToken",         "InvalidAccessKeyId", "NoSuchBucket",
    "RequestTimeTooSkewed", "PermanentRedirect",  "Unauthorized"};

constexpr absl::Duration kAbortMax = absl::Seconds(2);  // it delays a shutdown
// Once a key has failed so often, an upload that cannot be aborted no longer holds it back.
constexpr uint32_t kAbortFailuresMax = 2;
// After so many failures, an internal error of the destination may be due to the upload itself.
constexpr uint32_t kFailuresPerUpload = 16;
constexpr uint32_t kPartRetries = 5;  // 8 s in all
constexpr size_t kFingerprintDigits = 32;

// A version or an upload that was there a moment ago is a conflict. NOT_FOUND is reserved for the source.
absl::Status WriteError(const absl::Status& status) {
  if (IsGoneFromSource(status)) return absl::NotFoundError(status.message());
  if (!absl::IsNotFound(status)) return status;
  if (!IsBucketFailure(status)) return absl::AbortedError(status.message());
  return s3::importer::WithErrorCode(absl::FailedPreconditionError(status.message()),
                                     ErrorCodeOf(status));
}

absl::Status IgnoreMissing(const absl::Status& status) {
  const std::string code = ErrorCodeOf(status);
  return code == "NoSuchKey" || code == "NoSuchVersion" ? absl::OkStatus() : status;
}

// What a store responds if it has no ACLs, has them disabled, or does not let this key use them.
bool RefusesAcls(const absl::Status& status) {
  return !IsBucketFailure(status) &&
         (absl::IsUnimplemented(status) || absl::IsInvalidArgument(status) ||
          absl::IsPermissionDenied(status));
}

absl::Status CheckVersionId(const std::string& id) {
  return id.size() <= kRemoteVersionIdBytesMax / 2 && IsValidUtf8(id)
             ? absl::OkStatus()
             : absl::FailedPreconditionError("the destination gave an invalid version id");
}

}  // namespace

bool IsBucketFailure(const absl::Status& status) {
  return absl::c_linear_search(kBucketFailureCodes, ErrorCodeOf(status)) ||
         (absl::IsInvalidArgument(status) && s3::importer::HttpStatusOf(status) == 507);
}

KeyRequests::KeyRequests(const RequestContext& context, const RemoteTraits& traits, uint64_t target,
                         const v1::PendingKey& key)
    : context_(context),
      traits_(traits),
      key_(key.key()),
      name_(context.link.NameOf(key_)),
      pending_upload_(context, traits, target, key) {}

absl::StatusOr<std::vector<v1::ObjectInfo>> KeyRequests::ListSource() {
  auto entries = ListSourceKey(context_.client, key_, context_.cancel);
  RETURN_IF_ERROR(SourceError(entries.status()));
  return entries;
}

absl::StatusOr<std::vector<RemoteEntry>> KeyRequests::ListRemote() {
  ASSIGN_OR_RETURN(std::vector<RemoteEntry> entries, context_.link.List(traits_, name_));
  for (const RemoteEntry& entry : entries) RETURN_IF_ERROR(CheckVersionId(entry.version_id));
  return entries;
}

absl::StatusOr<std::optional<RemoteEntry>> KeyRequests::Head(const std::string& version_id) {
  ASSIGN_OR_RETURN(std::optional<RemoteEntry> entry,
                   context_.link.Head(traits_, name_, version_id));
  if (!entry.has_value()) return entry;
  RETURN_IF_ERROR(CheckVersionId(entry->version_id));
  if (adopted_.has_value() && adopted_->version_id == entry->version_id &&
      adopted_->etag == entry->etag) {
    entry->is_foreign = false;
  }
  return entry;
}

absl::StatusOr<bool> KeyRequests::AdoptNewest(uint64_t unix_ms) {
  ASSIGN_OR_RETURN(const std::vector<RemoteEntry> listed, ListRemote());
  if (listed.empty() || listed.back().modified_unix_ms > unix_ms) return false;
  adopted_ = listed.back();
  return true;
}

Headers KeyRequests::ConditionOn(const RemoteEntry* newest) const {
  const bool is_version = newest != nullptr && !newest->is_marker;
  Headers headers;
  if (traits_.is_ballast()) {
    headers[s3::kIfNewestHeader] = newest == nullptr ? s3::kNoEntry : newest->version_id;
    if (!is_version || newest->version_id != kNullVersionId) return headers;
  } else if (context_.link.limitations().lacks().contains(Limitation::kConditions)) {
    return headers;
  }
  if (is_version) {
    headers["if-match"] = s3::Quoted(newest->etag);
  } else {
    headers["if-none-match"] = "*";
  }
  return headers;
}

absl::Status KeyRequests::CheckObjectLock() {
  ASSIGN_OR_RETURN(const bool locks, context_.link.HasObjectLock());
  return locks ? absl::OkStatus()
               : absl::FailedPreconditionError(
                     "it is locked, and the destination's bucket has no object lock");
}

absl::StatusOr<Upload> KeyRequests::PrepareUpload(const v1::ObjectInfo& version,
                                                  const ReplicaOrigin& origin,
                                                  const RemoteEntry* newest) {
  // Some stores would ignore the lock.
  if (LockOf(version).is_locked()) RETURN_IF_ERROR(CheckObjectLock());
  Limitations omitted;
  const auto encrypt = [&](const Headers& mode, Headers& added) -> absl::Status {
    RETURN_IF_ERROR(context_.link.AddEncryption(name_, mode, added));
    const std::string key_id(s3::param::kSseKmsKey.name);
    if (mode.contains(key_id) && HeaderOf(added, key_id) != HeaderOf(mode, key_id))
      omitted.insert(Limitation::kNamedKeys);
    if (!added.contains(std::string(s3::param::kSse.name))) omitted.insert(Limitation::kEncryption);
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(Upload upload, PlanUpload(version, traits_, encrypt));
  Headers& headers = upload.attributes;
  if (!traits_.is_ballast())
    omitted.merge(ReduceInAdvance(context_.link.limitations().lacks(), upload));
  if (!traits_.is_ballast() && !upload.checksum_kind.has_value() &&
      !s3::ChecksumsOf(version).empty())
    omitted.insert(Limitation::kChecksums);
  if (!traits_.versioned && version.version_id() != 0) omitted.insert(Limitation::kVersions);
  RETURN_IF_ERROR(NoteOmitted(std::move(omitted)));
  if (traits_.is_ballast()) {
    headers[s3::kReplicaHeader] = origin.Text();
    s3::importer::KeepTimeAndId(origin.unix_ms, s3::VersionIdOf(version), headers);
  } else {
    headers[kOriginMetadata] = OriginMetadata(origin, name_);
  }
  upload.object = context_.link.Request(name_);
  upload.condition = ConditionOn(newest);
  upload.admit = context_.admit;
  upload.read = [this, &version](uint64_t offset, uint64_t size) {
    return OpenSourceRange(context_.client, context_.ring, version, offset, size,
                           context_.piece_bytes);
  };
  return upload;
}

absl::Status KeyRequests::NoteOmitted(Limitations omitted) {
  omitted.erase(Limitation::kConditions);  // it is no part of an object
  const absl::Status status = context_.link.limitations().NoteOmitted(context_.client, omitted);
  return status.ok() ? status
                     : absl::FailedPreconditionError(absl::StrCat(
                           "cannot record what its replica lacks: ", status.message()));
}

absl::Status KeyRequests::CheckBucketIsPrivate(const absl::Status& refusal) {
  if (ErrorCodeOf(refusal) == "AccessControlListNotSupported") return absl::OkStatus();
  const auto acl = context_.link.store().Call(context_.link.Request("").With("GET", {{"acl", ""}}));
  // B2 refuses the ACL with 400 exactly if the bucket is public.
  if (absl::IsPermissionDenied(acl.status()) && absl::IsInvalidArgument(refusal)) return refusal;
  if (RefusesAcls(acl.status())) return absl::OkStatus();
  RETURN_IF_ERROR(acl.status());
  if (s3::importer::TranslateAcl(acl->body).text == s3::kPrivate) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("it is private, and the remote bucket is public: ", refusal.message()));
}

absl::StatusOr<s3::importer::Uploaded> KeyRequests::SendReducing(Upload& upload) {
  KnownLimitations& known = context_.link.limitations();
  Limitations removed;
  bool blames_condition = false;
  while (true) {
    absl::StatusOr<s3::importer::Uploaded> uploaded = pending_upload_.Send(upload);
    if (uploaded.ok()) {
      if (blames_condition) known.Learn(context_.client, Limitation::kConditions);
      RETURN_IF_ERROR(NoteOmitted(removed));
      return uploaded;
    }
    const absl::Status& refusal = uploaded.status();
    // The ETag of an upload with copied parts need not be a digest of its bytes.
    if (absl::IsDataLoss(refusal) && upload.hashing == Upload::Hashing::kNone) {
      upload.hashing = Upload::Hashing::kBeforeSending;
      upload.etag.clear();
      continue;
    }
    if (traits_.is_ballast() || IsBucketFailure(refusal)) return uploaded;
    const std::optional<Reduction> reduction = ReduceAfter(refusal, upload);
    if (!reduction.has_value()) return uploaded;
    blames_condition = reduction->removed == Limitation::kConditions && IsUnsupported(refusal);
    if (reduction->is_general) known.Learn(context_.client, reduction->removed);
    if (reduction->removed == Limitation::kAcls) {
      RETURN_IF_ERROR(CheckBucketIsPrivate(refusal));
      continue;  // MakePrivate tries again, and records a refusal
    }
    if (reduction->removed == Limitation::kLargeMetadata)
      LogWarning("replication.metadata_omitted", {{"key", key_}});
    removed.insert(reduction->removed);
    if (reduction->is_named) RETURN_IF_ERROR(NoteOmitted({reduction->removed}));
  }
}

absl::StatusOr<RemoteEntry> KeyRequests::Put(const v1::ObjectInfo& version,
                                             const ReplicaOrigin& origin,
                                             const RemoteEntry* newest) {
  absl::StatusOr<Upload> upload = PrepareUpload(version, origin, newest);
  RETURN_IF_ERROR(WriteError(upload.status()));
  const absl::StatusOr<s3::importer::Uploaded> uploaded = SendReducing(*upload);
  RETURN_IF_ERROR(WriteError(uploaded.status()));
  RETURN_IF_ERROR(CheckVersionId(uploaded->version_id));
  // The ACL may not have been what the store refused.
  if (!traits_.is_ballast() && !upload->attributes.contains(s3::kAclName)) {
    RETURN_IF_ERROR(WriteError(UpdateAccess(version, uploaded->version_id)));
  }
  return RemoteEntry{.version_id = uploaded->version_id,
                     .size_bytes = s3::PlainSizeOf(version),
                     .etag = s3::HasCustomerKey(version) ? s3::EtagOf(version) : uploaded->etag,
                     .is_described = true,
                     .origin = origin,
                     .is_foreign = false};
}

absl::StatusOr<StoreReply> KeyRequests::Write(const StoreRequest& request) {
  RETURN_IF_ERROR(context_.admit(0));
  return context_.link.store().Call(request);
}

absl::StatusOr<StoreReply> KeyRequests::DeleteCurrent(uint64_t unix_ms, const RemoteEntry* newest,
                                                      const v1::ObjectInfo* marker) {
  StoreRequest request = context_.link.Request(name_).With("DELETE");
  request.headers = ConditionOn(newest);
  request.headers.erase("if-none-match");
  if (traits_.is_ballast()) {
    s3::importer::KeepTimeAndId(unix_ms, marker == nullptr ? "" : s3::VersionIdOf(*marker),
                                request.headers);
  }
  request.at_most_once = traits_.versioned && !traits_.is_ballast();
  absl::StatusOr<StoreReply> reply = Write(request);
  if (!traits_.is_ballast() && absl::IsUnimplemented(reply.status()) &&
      request.headers.erase("if-match") != 0) {
    reply = Write(request);
  }
  RETURN_IF_ERROR(WriteError(reply.status()));
  return reply;
}

absl::StatusOr<RemoteEntry> KeyRequests::AddMarker(const v1::ObjectInfo& marker,
                                                   const RemoteEntry* newest) {
  const absl::Status found =
      client::Versions(context_.client, &context_.cancel).Stat(key_, marker.version_id()).status();
  if (!client::DeleteMarkerOf(found).has_value()) {
    return found.ok() ? absl::NotFoundError("it was replaced") : WriteError(SourceError(found));
  }
  ASSIGN_OR_RETURN(const StoreReply reply,
                   DeleteCurrent(marker.modified_unix_ms(), newest, &marker));
  RemoteEntry entry{.version_id = HeaderOf(reply.headers, "x-amz-version-id"),
                    .is_marker = true,
                    .is_described = true};
  if (entry.version_id.empty()) {
    // Some stores do not name the marker, or add none if there is nothing to hide.
    ASSIGN_OR_RETURN(const std::optional<RemoteEntry> now, Head(""));
    if (now.has_value() && !now->is_marker) {
      return absl::AbortedError("the destination added no delete marker");
    }
    const bool is_new =
        now.has_value() && (newest == nullptr || newest->version_id != now->version_id);
    entry.version_id = is_new ? now->version_id : kNullVersionId;
  }
  RETURN_IF_ERROR(CheckVersionId(entry.version_id));
  return entry;
}

absl::Status KeyRequests::Delete(uint64_t unix_ms, const RemoteEntry& newest) {
  return DeleteCurrent(unix_ms, &newest, /*marker=*/nullptr).status();
}

absl::Status KeyRequests::Retain(const RemoteEntry& entry) {
  const auto reply = Write(context_.link.RetainRequest(name_, entry, traits_.versioned));
  if (reply.ok() && reply->headers.contains(s3::kLockedHeader))
    LogWarning("replication.locked_version_kept", {{"key", key_}});
  return WriteError(reply.status());
}

absl::Status KeyRequests::Remove(const std::string& version_id) {
  return IgnoreMissing(Write(context_.link.Request(name_, version_id).With("DELETE")).status());
}

absl::Status KeyRequests::Update(const v1::ObjectInfo& version, const std::string& version_id) {
  // Another endpoint may have delivered newer attributes than those of `version`.
  const absl::StatusOr<v1::ObjectInfo> now =
      client::Versions(context_.client, &context_.cancel).Stat(key_, version.version_id());
  if (ReasonOf(now.status()) == v1::REASON_OBJECT_NOT_FOUND) return absl::OkStatus();
  RETURN_IF_ERROR(SourceError(now.status()));
  if (now->generation() != version.generation()) return absl::OkStatus();
  const StoreRequest replica = context_.link.Request(name_, traits_.versioned ? version_id : "");
  RETURN_IF_ERROR(UpdateAccess(*now, version_id));
  RETURN_IF_ERROR(IgnoreMissing(UpdateTags(*now, replica)));
  return IgnoreMissing(UpdateLock(*now, replica));
}

absl::Status KeyRequests::UpdateAccess(const v1::ObjectInfo& version,
                                       const std::string& version_id) {
  const std::string id = traits_.versioned ? version_id : "";
  const StoreRequest replica = context_.link.Request(name_, id);
  if (!traits_.is_ballast() || s3::HasUnknownAccess(version)) {
    return s3::IsPrivate(version) ? IgnoreMissing(MakePrivate(replica)) : absl::OkStatus();
  }
  const std::string wanted = s3::EncodeEntries(version, s3::ObjectPath::kVerify);
  ASSIGN_OR_RETURN(const std::optional<RemoteEntry> found, Head(id));
  if (!found.has_value() || found->is_marker || found->access == wanted) return absl::OkStatus();
  StoreRequest request = replica.With("PUT", {{s3::kReplicaAccessSubresource, ""}});
  request.headers[s3::kEntriesHeader] = wanted;
  return IgnoreMissing(Write(request).status());
}

absl::Status KeyRequests::MakePrivate(const StoreRequest& replica) {
  // A store that does not know the sub-resource would take the PUT for an empty object.
  const auto found = context_.link.store().Call(replica.With("GET", {{"acl", ""}}));
  if (RefusesAcls(found.status())) return NoteOmitted({Limitation::kAcls});
  RETURN_IF_ERROR(found.status());
  if (!absl::StrContains(found->body, "<AccessControlPolicy") || found->headers.contains("etag"))
    return NoteOmitted({Limitation::kAcls});
  StoreRequest request = replica.With("PUT", {{"acl", ""}});
  request.headers[s3::kAclName] = s3::kPrivate;
  absl::Status status = Write(request).status();
  if (!RefusesAcls(status)) return status;
  if (s3::importer::TranslateAcl(found->body).text == s3::kPrivate)
    return NoteOmitted({Limitation::kAcls});
  return absl::FailedPreconditionError(
      absl::StrCat("it is private, but its replica stays public: ", status.message()));
}

absl::Status KeyRequests::UpdateTags(const v1::ObjectInfo& version, const StoreRequest& replica) {
  const s3::Tags wanted = s3::DecodeTags(s3::MetadataOf(version, s3::kTaggingName));
  if (!traits_.is_ballast() && context_.link.limitations().lacks().contains(Limitation::kTags))
    return wanted.empty() ? absl::OkStatus() : NoteOmitted({Limitation::kTags});
  ASSIGN_OR_RETURN(const s3::Tags found, s3::importer::ReadTags(context_.link.store(), replica));
  if (wanted == found) return absl::OkStatus();
  const absl::Status status = Write(wanted.empty() ? replica.With("DELETE", {{"tagging", ""}})
                                                   : s3::importer::TagsRequest(replica, wanted))
                                  .status();
  const bool is_refused = (absl::IsUnimplemented(status) && IsUnsupported(status)) ||
                          (found.empty() && ErrorCodeOf(status) == "InvalidTag");
  return is_refused ? NoteOmitted({Limitation::kTags}) : status;
}

absl::Status KeyRequests::UpdateLock(const v1::ObjectInfo& version, const StoreRequest& replica) {
  const s3::importer::VersionLock wanted = LockOf(version);
  const bool has_hold = version.lock().legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED;
  if (wanted.mode.empty() && !has_hold) return absl::OkStatus();
  const absl::Status locks = CheckObjectLock();
  if (absl::IsFailedPrecondition(locks) && !wanted.is_locked()) return absl::OkStatus();
  RETURN_IF_ERROR(locks);
  ASSIGN_OR_RETURN(const s3::importer::VersionLock found,
                   s3::importer::ReadLock(context_.link.store(), replica));
  for (const StoreRequest& request :
       s3::importer::PlanLock(replica, wanted, found, /*releases_hold=*/has_hold)) {
    RETURN_IF_ERROR(Write(request).status());
  }
  return absl::OkStatus();
}

LoggedUpload LoggedUpload::Parse(const std::string& text, const std::string& bucket_id) {
  const ReceiptText logged = ReceiptText::Parse(text);
  // The destination may be another store by now, where the id could be somebody else's.
  if (logged.bucket_id != bucket_id) return {};
  const std::string& id = logged.version_id;
  if (id.find(' ') != kFingerprintDigits) return {id, ""};
  return {id.substr(kFingerprintDigits + 1), id.substr(0, kFingerprintDigits)};
}

PendingUpload::PendingUpload(const RequestContext& context, const RemoteTraits& traits,
                             uint64_t target, const v1::PendingKey& key)
    : context_(context), traits_(traits), target_(target), key_(key) {
  LoggedUpload logged = LoggedUpload::Parse(key.upload(), traits.bucket_id);
  id_ = std::move(logged.id);
  fingerprint_ = std::move(logged.fingerprint);
}

absl::StatusOr<s3::importer::Uploaded> PendingUpload::Send(s3::importer::Upload upload) {
  const std::string fingerprint = IsWorthResuming(upload) ? FingerprintOf(upload) : "";
  // Otherwise it stays until another has begun: the destination may refuse these attributes, and the
  // logged upload may be the one without them.
  if (fingerprint.empty() || fingerprint_.empty()) RETURN_IF_ERROR(Abort());
  RETURN_IF_ERROR(context_.admit(0));
  upload.abort_max = kAbortMax;
  upload.on_upload = [&](const std::string& id) {
    if (!id.empty() && !upload.resumed_id.empty()) {
      LogWarning("replication.upload_restarted",
                 {{"key", key_.key()},
                  {"why", "it is gone, or the key lacks s3:ListMultipartUploadParts"}});
    }
    return Replace(id, fingerprint);
  };
  if (!fingerprint.empty()) {
    if (fingerprint == fingerprint_) upload.resumed_id = id_;
    upload.retries_min = kPartRetries;
    upload.keeps_parts = [this](const absl::Status&) { return !fingerprint_.empty(); };
    // An upload that had to be replaced may have to be again, so its parts are no progress.
    upload.on_part = [this, before = id_] {
      has_advanced_ = !fingerprint_.empty() && (before.empty() || before == id_);
    };
  }
  auto uploaded = SendUpload(context_.link.store(), upload);
  if (s3::importer::ErrorCodeOf(uploaded.status()) == "InternalError" && !has_advanced_ &&
      (key_.failures() + 1) % kFailuresPerUpload == 0) {
    Abort().IgnoreError();
  }
  return uploaded;
}

absl::Status PendingUpload::Replace(const std::string& id, const std::string& fingerprint) {
  if (!id.empty() && id != id_) RETURN_IF_ERROR(Abort());
  id_ = id;
  fingerprint_.clear();
  std::string text = ReceiptText{id, traits_.bucket_id}.Text();
  if (id.empty() || text.size() > kRemoteVersionIdBytesMax) return absl::OkStatus();
  if (!fingerprint.empty() && text.size() + kFingerprintDigits < kRemoteVersionIdBytesMax) {
    fingerprint_ = fingerprint;
    text = absl::StrCat(fingerprint, " ", text);
  }
  const absl::Status status =
      RecordUpload(context_.client, target_, key_.key(), text, context_.cancel);
  return status.ok() || absl::IsCancelled(status)
             ? status
             : absl::FailedPreconditionError(
                   absl::StrCat("cannot record its upload in the source: ", status.message()));
}

s3::importer::StoreRequest PendingUpload::AbortRequest() const {
  return context_.link.Request(context_.link.NameOf(key_.key()))
      .With("DELETE", {{"uploadId", id_}});
}

absl::Status PendingUpload::Abort() {
  if (id_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(context_.admit(0));
  absl::Status status = context_.link.store().Call(AbortRequest()).status();
  if (absl::IsCancelled(status) || IsBucketFailure(status) ||
      (absl::IsUnavailable(status) && key_.failures() < kAbortFailuresMax)) {
    return status;
  }
  if (!status.ok() && !absl::IsNotFound(status)) {
    LogWarning("replication.upload_left", {{"key", key_.key()}, {"error", status.message()}});
  }
  id_.clear();
  return absl::OkStatus();
}

void PendingUpload::Abandon() {
  if (id_.empty()) return;
  s3::importer::StoreRequest abort = AbortRequest();
  abort.is_cleanup = true;
  abort.silence_max = kAbortMax;
  context_.link.store().Call(abort).IgnoreError();
  id_.clear();
}

}  // namespace ballast::replication
