// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/object/uploads.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "gateway/s3/api/encrypted_content.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/replicas.h"
#include "gateway/s3/api/uploads.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/model/ciphertext_entries.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// The algorithm and type of an upload's checksum, as metadata and as headers.
absl::StatusOr<client::MetadataPairs> ChecksumSettings(const Call& call) {
  ASSIGN_OR_RETURN(const std::optional<ChecksumKind> kind, RequestedChecksum(call));
  absl::string_view type = call.arguments.Text(param::kChecksumType);
  if (!kind.has_value()) {
    if (type.empty()) return client::MetadataPairs{};
    return MakeError(kInvalidRequest, "x-amz-checksum-type requires x-amz-checksum-algorithm");
  }
  const bool only_full = *kind == ChecksumKind::kCrc64Nvme;
  if (type.empty()) type = only_full ? kFullObject : kComposite;
  const std::string algorithm = AlgorithmOfChecksumKind(*kind);
  if (type == kFullObject ? !IsCrc(*kind) : only_full) {
    return MakeError(kInvalidRequest,
                     absl::StrCat("the checksum type ", type, " cannot be used with ", algorithm));
  }
  return client::MetadataPairs{{kChecksumAlgorithmName, algorithm},
                               {kChecksumTypeName, std::string(type)}};
}

// The completion replaces this entry with the upload's id.
absl::Status AddFingerprint(Call& call, client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kFingerprint)) return absl::OkStatus();
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, kFingerprintHeader));
  const absl::string_view fingerprint = call.arguments.Text(param::kFingerprint);
  if (!IsMd5Etag(fingerprint)) {
    return MakeError(kInvalidArgument, absl::StrCat(kFingerprintHeader, " must be 32 hex digits"));
  }
  SetEntry(metadata, kUploadName, fingerprint);
  return absl::OkStatus();
}

void AddAbortDate(Call& call, uint64_t begun_unix_ms) {
  const Expiry expiry = UploadExpiry(*call.bucket.rules, call.name.key, begun_unix_ms);
  if (expiry.time == absl::InfiniteFuture()) return;
  call.response.AddHeader("x-amz-abort-date", HttpDate(absl::ToUnixMillis(expiry.time)));
  call.response.AddHeader("x-amz-abort-rule-id", expiry.rule_id);
}

pugi::xml_node AddUploadRoot(pugi::xml_document& document, const char* name, const Call& call,
                             uint64_t id) {
  const pugi::xml_node root = AddRoot(document, name);
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Key", call.name.key);
  AddText(root, "UploadId", UploadIdText(id));
  return root;
}

}  // namespace

absl::Status CreateUpload(Call& call) {
  RETURN_IF_ERROR(CheckKey(call.name));
  ASSIGN_OR_RETURN(const client::MetadataPairs settings, ChecksumSettings(call));
  client::UploadOptions upload;
  ASSIGN_OR_RETURN(upload.metadata, NewObjectMetadata(call));
  upload.metadata.insert(upload.metadata.end(), settings.begin(), settings.end());
  ASSIGN_OR_RETURN(const auto version, NewVersionOf(call, call.name.key));
  KeepNewVersion(version, upload.metadata);
  RETURN_IF_ERROR(AddFingerprint(call, upload.metadata));
  ASSIGN_OR_RETURN(const client::MetadataPairs received, ReceivedCiphertextEntries(call));
  for (const auto& [name, value] : received) SetEntry(upload.metadata, name, value);
  std::optional<DataKey> key;
  if (received.empty()) {
    ASSIGN_OR_RETURN(key, NewDataKey(call));
  }
  if (key.has_value()) upload.metadata.emplace_back(kEncryptionName, key->envelope);
  upload.replicas = call.options.replicas;
  upload.guard = GuardOfContent(call, key.has_value() || !received.empty());
  ASSIGN_OR_RETURN(const uint64_t id, call.client.uploads().Begin(call.key(), upload));
  for (const auto& [name, value] : settings) call.response.AddHeader(name, value);
  if (key.has_value()) DescribeEncryption(call, key->envelope);
  AddAbortDate(call, NowUnixMs());
  pugi::xml_document document;
  AddUploadRoot(document, "InitiateMultipartUploadResult", call, id);
  return SendXml(call, ToText(document));
}

absl::Status PutPart(Call& call) {
  ASSIGN_OR_RETURN(const PartTarget target, FindPartTarget(call));
  std::optional<DataKey> key;
  if (IsCiphertextUpload(target.upload)) {
    RETURN_IF_ERROR(AuthorizePeer(call, kCiphertextHeader));
  } else {
    ASSIGN_OR_RETURN(key, OpenPartKey(call, target.upload));
  }
  ASSIGN_OR_RETURN(Content content, Content::Open(call, {key, target.checksum, target.number}));
  client::PutOptions put;
  put.may_compress = !IsEncrypted(target.upload);
  put.metadata_at_end = [&content] { return content.Metadata(); };
  RETURN_IF_ERROR(call.client.uploads()
                      .PutPart(call.key(), target.upload_id, target.number, content.source(), put)
                      .status());
  content.Describe(call.response);
  if (key.has_value()) DescribeEncryption(call, key->envelope);
  return call.response.Send(200);
}

absl::Status AbortUpload(Call& call) {
  ASSIGN_OR_RETURN(const v1::UploadInfo upload, FindUpload(call));
  if (const auto initiated = call.arguments.Date(param::kIfMatchInitiated);
      initiated.has_value() && !IsSameSecond(*initiated, upload.begun_unix_ms())) {
    return ConditionFailed(param::kIfMatchInitiated.name);
  }
  RETURN_IF_ERROR(call.client.uploads().Abort(upload.upload_id()));
  return call.response.Send(204);
}

absl::Status ListParts(Call& call) {
  if (call.bucket.through != nullptr) return MakeError(kNoSuchUpload, "a view has no uploads");
  ASSIGN_OR_RETURN(const uint64_t id, ParseUploadId(call.arguments.Text(param::kUploadId)));
  const uint64_t limit = std::min<uint64_t>(
      call.arguments.Number(param::kMaxParts).value_or(kListPageMax), kListPageMax);
  const uint64_t marker = call.arguments.Number(param::kPartMarker).value_or(0);
  const auto after = static_cast<uint32_t>(
      limit == 0 ? kUploadPartsMax : std::min<uint64_t>(marker, kUploadPartsMax));
  ASSIGN_OR_RETURN(auto page, call.client.uploads().ListParts(call.key(), id, after,
                                                              std::max<uint64_t>(limit, 1)));
  ASSIGN_OR_RETURN(const std::optional<DataKey> key,
                   OpenDataKey(call, MetadataOf(page.upload(), kEncryptionName), KeyUse::kIfGiven));
  pugi::xml_document document;
  pugi::xml_node root = AddUploadRoot(document, "ListPartsResult", call, id);
  DescribeUpload(call, page.upload(), root);
  AddNumber(root, "PartNumberMarker", marker);
  if (!page.parts().empty())
    AddNumber(root, "NextPartNumberMarker", page.parts().rbegin()->part_number());
  AddNumber(root, "MaxParts", limit);
  AddText(root, "IsTruncated", page.more() ? "true" : "false");
  for (v1::PartInfo& part : *page.mutable_parts()) {
    RETURN_IF_ERROR(RevealChecksums(key, part));
    const pugi::xml_node one = root.append_child("Part");
    AddNumber(one, "PartNumber", part.part_number());
    AddText(one, "LastModified", ListedDate(part.modified_unix_ms()));
    AddText(one, "ETag", Quoted(EtagOf(part)));
    AddNumber(one, "Size", PlainSizeOf(part));
    AddChecksums(one, ChecksumsOf(part));
  }
  AddAbortDate(call, page.upload().begun_unix_ms());
  return SendXml(call, ToText(document));
}

}  // namespace ballast::s3
