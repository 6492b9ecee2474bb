// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/key_writer.h"

#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/api/parameters.h"
#include "gateway/s3/model/ciphertext_entries.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/object_attributes.h"
#include "gateway/s3/model/replicas.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/version_ids.h"
#include "gateway/transfer/verified_upload.h"

namespace ballast::recovery {
namespace {

using s3::importer::Headers;
using s3::importer::StoreRequest;
using s3::importer::Upload;

// With the owner and ACL that were in force at the source, where it may itself have been a replica.
v1::ObjectInfo WithEffectiveAccess(const BucketPlan& bucket, const Step& step) {
  const v1::ObjectInfo& original = step.entry;
  v1::ObjectInfo entry = original;
  entry.clear_metadata();
  const auto add = [&entry](absl::string_view name, absl::string_view value) {
    v1::UserMetadata& added = *entry.add_metadata();
    added.set_name(std::string(name));
    added.set_value(std::string(value));
  };
  for (const v1::UserMetadata& one : original.metadata()) {
    if (one.name() != s3::kReplicaName &&
        s3::AttributeOf(one.name()).kind != s3::ObjectAttribute::Kind::kAccess) {
      add(one.name(), one.value());
    }
  }
  const bool promoted = bucket.settings.promoted;
  const bool is_unknown = step.is_unlisted || bucket.lost_changes;
  const std::pair<absl::string_view, absl::string_view> access[] = {
      {s3::kObjectOwnerName,
       s3::AccessEntry(promoted, original, s3::kObjectOwnerName, s3::kSentOwnerName)},
      {s3::kObjectGrantsName,
       is_unknown
           ? ""
           : s3::AccessEntry(promoted, original, s3::kObjectGrantsName, s3::kSentGrantsName)},
      {s3::kAclName, is_unknown || s3::StaysPrivate(promoted, original)
                         ? s3::kPrivate
                         : s3::MetadataOf(original, s3::kAclName)}};
  for (const auto& [name, value] : access) {
    if (!value.empty()) add(name, value);
  }
  return entry;
}

absl::Status AddEncryption(const BucketPass& pass, const Step& step, Upload& upload) {
  if (s3::HasCustomerKey(step.entry)) return absl::OkStatus();
  if (step.is_unlisted) upload.attributes[std::string(s3::param::kSse.name)] = s3::kSseS3Algorithm;
  if (!s3::IsEncrypted(step.entry)) return absl::OkStatus();
  const auto mode = s3::EncryptionHeaders(s3::MetadataOf(step.entry, s3::kEncryptionName));
  return pass.kms.AddEncryption(pass.job.endpoint, upload.object, Headers(mode.begin(), mode.end()),
                                upload.attributes);
}

// For bytes without a digest, the source's own checksum is verified instead.
void VerifyWithoutEtag(const Step& step, Upload& upload) {
  upload.etag.clear();
  upload.hashing = Upload::Hashing::kWhileSending;
  if (upload.checksum_kind.has_value() || step.is_unlisted || s3::IsEncrypted(step.entry)) return;
  upload.checksum_kind = s3::ChecksumKind::kCrc32c;
  upload.checksum = absl::Base64Escape(
      absl::HexStringToBytes(absl::StrCat(absl::Hex(step.entry.crc32c(), absl::kZeroPad8))));
}

// Returns the new entry's version id.
absl::StatusOr<std::string> WriteStep(const BucketPass& pass, const Step& step,
                                      const std::string& newest) {
  StoreRequest object;
  object.bucket = pass.bucket.settings.name;
  object.key = pass.link.NameOf(step.entry.key());
  Headers identity;
  identity[std::string(s3::param::kImportedTime.name)] = absl::StrCat(step.origin.unix_ms);
  if (s3::IsKeptVersionId(step.entry.version_id()))
    identity[s3::kVersionIdHeader] = s3::VersionIdOf(step.entry);
  if (step.entry.is_delete_marker()) {
    object.headers = identity;
    object.headers[s3::kIfNewestHeader] = newest;
    ASSIGN_OR_RETURN(const auto reply, pass.job.endpoint.Call(object.With("DELETE")));
    return s3::importer::HeaderOf(reply.headers, s3::kVersionIdHeader);
  }
  const replication::RemoteTraits ballast{.bucket_id = BucketIdOf("", "")};
  Upload upload = replication::PlanUpload(WithEffectiveAccess(pass.bucket, step), ballast);
  upload.object = object;
  upload.attributes.merge(identity);
  upload.attributes[s3::kReplicaHeader] = step.origin.Text();
  upload.condition[s3::kIfNewestHeader] = newest;
  RETURN_IF_ERROR(AddEncryption(pass, step, upload));
  upload.admit = [](uint64_t /*bytes*/) { return absl::OkStatus(); };
  upload.read = [&](uint64_t offset, uint64_t size) {
    StoreRequest get =
        pass.link.Request(object.key, pass.traits.versioned ? step.replica.version_id : "");
    get.headers["if-match"] = s3::Quoted(step.replica.etag);
    const bool is_ciphertext = s3::HasCustomerKey(step.entry);
    if (is_ciphertext) get.headers[s3::kCiphertextHeader] = "true";
    if (is_ciphertext || size != step.replica.size_bytes)
      get.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + size - 1);
    return pass.link.store().Open(get);
  };
  if (upload.etag.empty()) VerifyWithoutEtag(step, upload);
  auto uploaded = s3::importer::SendUpload(pass.job.endpoint, upload);
  // The ETag of an upload with copied parts need not be a digest of its bytes.
  if (absl::IsDataLoss(uploaded.status()) && !upload.parts.empty() && !upload.etag.empty()) {
    VerifyWithoutEtag(step, upload);
    if (upload.checksum_kind.has_value())
      uploaded = s3::importer::SendUpload(pass.job.endpoint, upload);
  }
  RETURN_IF_ERROR(uploaded.status());
  return uploaded->version_id;
}

// The index after the last step that is present.
size_t CountWritten(const std::vector<Step>& steps, const std::vector<v1::ObjectInfo>& present) {
  auto next = steps.begin();
  for (const v1::ObjectInfo& entry : present) {
    const auto found = std::find_if(next, steps.end(), [&entry](const Step& step) {
      return step.origin.unix_ms == entry.modified_unix_ms() &&
             step.entry.is_delete_marker() == entry.is_delete_marker();
    });
    if (found != steps.end()) next = found + 1;
  }
  return next - steps.begin();
}

}  // namespace

absl::Status WriteSteps(const BucketPass& pass, const std::vector<Step>& steps) {
  const std::string& key = steps.front().entry.key();
  ASSIGN_OR_RETURN(const auto present,
                   replication::ListSourceKey(pass.job.client, key, pass.job.cancel));
  if (!present.empty() && !present.back().is_delete_marker() &&
      !s3::ReplicaOriginOf(present.back()).has_value()) {
    pass.tally.notes.Add("left out because a client has written them during the restore", key);
    return absl::OkStatus();
  }
  std::string newest = present.empty() ? s3::kNoEntry : s3::VersionIdOf(present.back());
  for (size_t i = CountWritten(steps, present); i < steps.size(); ++i) {
    absl::StatusOr<std::string> written = WriteStep(pass, steps[i], newest);
    if (absl::IsDataLoss(written.status())) {
      if (!pass.job.options.allow_incomplete) {
        return absl::DataLossError(
            "its bytes at the copy are damaged; --allow-incomplete leaves it out");
      }
      pass.tally.gaps.Add("versions are damaged", key);
      continue;
    }
    ASSIGN_OR_RETURN(newest, std::move(written));
  }
  return absl::OkStatus();
}

}  // namespace ballast::recovery
