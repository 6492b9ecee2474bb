// SPDX-License-Identifier: Apache-2.0
#include "s3/api/objects/multipart.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/tags.h"
#include "catalog/objects/ciphertext_entries.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "client/object/uploads.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/handlers.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/api/objects/versions.h"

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

// The algorithm that was chosen when the upload was created.
std::optional<ChecksumKind> UploadChecksum(const v1::UploadInfo& upload) {
  return ChecksumKindOfAlgorithm(MetadataOf(upload, kChecksumAlgorithmName));
}

// The upload that the request names. NoSuchUpload.
absl::StatusOr<v1::UploadInfo> FindUpload(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t id, ParseUploadId(call.arguments.Text(param::kUploadId)));
  ASSIGN_OR_RETURN(const auto page,
                   call.client.uploads().ListParts(call.key(), id, kUploadPartsMax, 1));
  return page.upload();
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
  RETURN_IF_ERROR(ParseUploadId(call.arguments.Text(param::kUploadId)).status());
  const absl::StatusOr<v1::UploadInfo> found = FindUpload(call);
  if (!found.ok() && call.dialect->aborts_missing_uploads &&
      ErrorOf(ToS3(found.status())).name == kNoSuchUpload.name) {
    return call.response.Send(204);
  }
  ASSIGN_OR_RETURN(const v1::UploadInfo upload, found);
  if (const auto initiated = call.arguments.Date(param::kIfMatchInitiated);
      initiated.has_value() && !IsSameSecond(*initiated, upload.begun_unix_ms())) {
    return ConditionFailed(param::kIfMatchInitiated.name);
  }
  RETURN_IF_ERROR(call.client.uploads().Abort(upload.upload_id()));
  return call.response.Send(204);
}

absl::Status ListParts(Call& call) {
  constexpr uint64_t kListedPartBytes = 1024;  // in memory
  if (call.bucket.through != nullptr) return MakeError(kNoSuchUpload, "a view has no uploads");
  ASSIGN_OR_RETURN(const uint64_t id, ParseUploadId(call.arguments.Text(param::kUploadId)));
  const uint64_t requested =
      call.arguments.Number(param::kMaxParts).value_or(call.dialect->parts_per_page);
  const uint64_t limit = std::min(requested, call.dialect->parts_per_page);
  const uint64_t marker = call.arguments.Number(param::kPartMarker).value_or(0);
  const auto after = static_cast<uint32_t>(
      limit == 0 ? kUploadPartsMax : std::min<uint64_t>(marker, kUploadPartsMax));
  ASSIGN_OR_RETURN(auto page,
                   call.client.uploads().ListParts(call.key(), id, after,
                                                   std::clamp<uint64_t>(limit, 1, kListPageMax)));
  while (page.more() && !page.parts().empty() && std::cmp_less(page.parts_size(), limit)) {
    RETURN_IF_ERROR(call.AwaitTurn(ListingWork(limit * kListedPartBytes)));
    ASSIGN_OR_RETURN(const auto next,
                     call.client.uploads().ListParts(
                         call.key(), id, page.parts().rbegin()->part_number(),
                         std::min<uint64_t>(limit - page.parts_size(), kListPageMax)));
    page.mutable_parts()->MergeFrom(next.parts());
    page.set_more(next.more());
  }
  ASSIGN_OR_RETURN(const std::optional<DataKey> key,
                   OpenDataKey(call, MetadataOf(page.upload(), kEncryptionName), KeyUse::kIfGiven));
  pugi::xml_document document;
  pugi::xml_node root = AddUploadRoot(document, "ListPartsResult", call, id);
  DescribeUpload(call, page.upload(), root);
  AddNumber(root, "PartNumberMarker", marker);
  const bool names_next =
      !page.parts().empty() && (page.more() || call.dialect->last_page_names_next_part);
  AddNumber(root, "NextPartNumberMarker", names_next ? page.parts().rbegin()->part_number() : 0);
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

namespace {

// What an object's metadata can spare for the checksums of its parts.
constexpr size_t kPartChecksumsBytesMax = 640;

struct StoredUpload {
  v1::UploadInfo info;
  std::map<uint64_t, v1::PartInfo> parts;  // by number
  std::optional<DataKey> key;              // only under SSE-C, if the request has it
};
using ChosenParts = std::vector<const v1::PartInfo*>;

// Under SSE-C the key is needed only if there are checksums to verify or combine. Current SDKs give each part
// one that nothing uses.
absl::Status OpenChecksums(Call& call, bool used, StoredUpload& upload) {
  const bool sealed = used && absl::c_any_of(upload.parts, [](const auto& entry) {
                        return !MetadataOf(entry.second, kSealedChecksumsName).empty();
                      });
  ASSIGN_OR_RETURN(upload.key, OpenDataKey(call, MetadataOf(upload.info, kEncryptionName),
                                           sealed ? KeyUse::kMetadata : KeyUse::kIfGiven));
  for (auto& [number, part] : upload.parts) RETURN_IF_ERROR(RevealChecksums(upload.key, part));
  return absl::OkStatus();
}

absl::Status InvalidPart(uint64_t number, absl::string_view problem) {
  return WithElement(MakeError(kInvalidPart, absl::StrCat("part ", number, " ", problem)),
                     "PartNumber", absl::StrCat(number));
}

// The part's checksum of this kind, as bytes; empty if none was computed.
std::string ChecksumOfPart(const v1::PartInfo& part, ChecksumKind kind) {
  std::string bytes;
  const bool valid = absl::Base64Unescape(MetadataOf(part, HeaderOfChecksumKind(kind)), &bytes) &&
                     bytes.size() == ChecksumBytes(kind);
  return valid ? bytes : "";
}

// A Part of the request.
struct NamedPart {
  uint64_t number = 0;
  std::string etag;  // without quotes; may be empty
  std::map<ChecksumKind, std::string> checksums;
};

absl::StatusOr<NamedPart> ParsePart(pugi::xml_node node) {
  // Some clients send back the whole entry of ListParts.
  RETURN_IF_ERROR(CheckChildren(
      node, {"PartNumber", "ETag", "LastModified", "Size", "ChecksumCRC32", "ChecksumCRC32C",
             "ChecksumCRC64NVME", "ChecksumSHA1", "ChecksumSHA256", "ChecksumSHA512", "ChecksumMD5",
             "ChecksumXXHASH64", "ChecksumXXHASH3", "ChecksumXXHASH128"}));
  NamedPart part;
  if (!absl::SimpleAtoi(TextOf(node, "PartNumber"), &part.number)) {
    return MakeError(kMalformedXml, "a Part has no valid PartNumber");
  }
  part.etag = std::string(absl::StripSuffix(absl::StripPrefix(TextOf(node, "ETag"), "\""), "\""));
  for (const pugi::xml_node element : node) {
    const auto kind = ChecksumKindOfAlgorithm(absl::StripPrefix(element.name(), "Checksum"));
    const std::string value = TextOf(node, element.name());
    if (kind.has_value() && !value.empty()) part.checksums[*kind] = value;
  }
  return part;
}

absl::StatusOr<std::vector<NamedPart>> ReadParts(Call& call) {
  XmlList request;
  ASSIGN_OR_RETURN(const pugi::xml_node root,
                   ReadXmlList(call, request, "CompleteMultipartUpload"));
  RETURN_IF_ERROR(CheckChildren(root, {"*Part/"}));
  std::vector<NamedPart> parts;
  for (const pugi::xml_node node : root.children("Part")) {
    ASSIGN_OR_RETURN(NamedPart part, ParsePart(node));
    // A client that has uploaded a part again may list both uploads. The last must be the stored one.
    if (!parts.empty() && part.number == parts.back().number && !part.etag.empty() &&
        part.etag != parts.back().etag) {
      parts.pop_back();
    }
    if (!parts.empty() && part.number <= parts.back().number) {
      return MakeError(kInvalidPartOrder, "parts must be listed once, in ascending order");
    }
    if (parts.size() == kUploadPartsMax) return InvalidPart(part.number, "was not uploaded");
    parts.push_back(std::move(part));
  }
  if (parts.empty())
    return WithCause(MakeError(kMalformedXml, "the request lists no part"), "no part");
  return parts;
}

// With only the parts that are named, since the request's memory follows from its length.
absl::StatusOr<StoredUpload> LoadUpload(Call& call, uint64_t id,
                                        const std::vector<NamedPart>& named) {
  StoredUpload upload;
  for (auto next = named.begin(); next != named.end();) {
    const uint64_t after = std::clamp<uint64_t>(next->number, 1, kUploadPartsMax) - 1;
    const size_t limit = std::min<size_t>(named.end() - next, kListPageMax);
    ASSIGN_OR_RETURN(auto page, call.client.uploads().ListParts(
                                    call.key(), id, static_cast<uint32_t>(after), limit));
    upload.info = page.upload();
    for (v1::PartInfo& part : *page.mutable_parts()) {
      if (next == named.end() || part.part_number() < next->number) continue;
      if (part.part_number() > next->number) return upload;  // one is missing
      upload.parts[next->number] = std::move(part);
      ++next;
    }
    if (!page.more() || page.parts().empty()) break;
  }
  return upload;
}

// Checks each named part against the part as it was received.
absl::StatusOr<ChosenParts> ChooseParts(const std::vector<NamedPart>& named_parts,
                                        const StoredUpload& upload) {
  ChosenParts chosen;
  for (const NamedPart& named : named_parts) {
    const auto found = upload.parts.find(named.number);
    if (found == upload.parts.end()) return InvalidPart(named.number, "was not uploaded");
    const v1::PartInfo& part = found->second;
    // A gRPC client stores a part as it is.
    if (IsEncrypted(part) != (IsEncrypted(upload.info) && !IsCiphertextUpload(upload.info)))
      return InvalidPart(named.number, "is not encrypted like its upload");
    if (!named.etag.empty() && named.etag != EtagOf(part))
      return WithElement(InvalidPart(named.number, "has another ETag"), "ETag", named.etag);
    for (const auto& [kind, value] : named.checksums) {
      if (std::string bytes;
          !absl::Base64Unescape(value, &bytes) || bytes != ChecksumOfPart(part, kind)) {
        return InvalidPart(named.number, absl::StrCat("was not uploaded with this ",
                                                      AlgorithmOfChecksumKind(kind)));
      }
    }
    chosen.push_back(&part);
  }
  return chosen;
}

std::string MultipartEtag(const std::vector<std::string>& etags) {
  std::string digests;
  for (const std::string& etag : etags)
    digests += IsMd5Etag(etag) ? absl::HexStringToBytes(etag) : etag;
  return absl::StrCat(absl::BytesToHexString(ComputeChecksum(ChecksumKind::kMd5, digests)), "-",
                      etags.size());
}

// For copies along the parts. Empty unless each part's ETag is its MD5.
std::string PartMd5s(const ChosenParts& parts) {
  std::string digests;
  for (const v1::PartInfo* part : parts) {
    if (!IsMd5Etag(EtagOf(*part))) return "";
    digests += absl::HexStringToBytes(EtagOf(*part));
  }
  return digests;
}

// As it is stored and sent. Empty if a part has no checksum of this kind, or the type does not fit it.
std::string ObjectChecksum(const ChosenParts& parts, ChecksumKind kind, absl::string_view type) {
  const bool full = type == kFullObject;
  if (full && !IsCrc(kind)) return "";
  std::string all = full ? ComputeChecksum(kind, "") : "";
  for (const v1::PartInfo* part : parts) {
    const std::string checksum = ChecksumOfPart(*part, kind);
    if (checksum.empty()) return "";
    if (full) {
      all = CombineCrcs(kind, all, checksum, PlainSizeOf(*part));
    } else {
      all += checksum;
    }
  }
  return full ? absl::Base64Escape(all)
              : absl::StrCat(absl::Base64Escape(ComputeChecksum(kind, all)), "-", parts.size());
}

// A client may leave out the "-PARTS" of a composite checksum.
bool IsClaimed(absl::string_view checksum, absl::string_view claim) {
  return !checksum.empty() &&
         (claim == checksum || claim == checksum.substr(0, checksum.find('-')));
}

// The checksum that the upload was created with, and those that the request claims, verified.
absl::StatusOr<client::MetadataPairs> ObjectChecksums(const Call& call,
                                                      const v1::UploadInfo& upload,
                                                      const ChosenParts& parts) {
  const absl::string_view created_type = MetadataOf(upload, kChecksumTypeName);
  absl::string_view type = call.arguments.Text(param::kChecksumType);
  if (type.empty()) type = created_type;
  if (!created_type.empty() && type != created_type) {
    return MakeError(kBadDigest,
                     absl::StrCat("the upload was created with the checksum type ", created_type));
  }
  client::MetadataPairs checksums;
  if (const auto kind = UploadChecksum(upload)) {
    SetEntry(checksums, HeaderOfChecksumKind(*kind), ObjectChecksum(parts, *kind, type));
  }
  for (const HeaderField& claim : call.request.headers) {
    if (!IsChecksumName(claim.name)) continue;
    const auto kind = ChecksumKindOfHeader(claim.name);
    if (!kind.has_value())
      return MakeError(kInvalidRequest, absl::StrCat("unknown checksum algorithm: ", claim.name));
    std::string checksum = ObjectChecksum(parts, *kind, type.empty() ? kFullObject : type);
    if (type.empty() && !IsClaimed(checksum, claim.value))
      checksum = ObjectChecksum(parts, *kind, kComposite);
    if (!IsClaimed(checksum, claim.value)) {
      return MakeError(
          kBadDigest,
          absl::StrCat(claim.name,
                       " does not match the checksums that the parts were uploaded with"));
    }
    SetEntry(checksums, claim.name, checksum);
  }
  return checksums;
}

// What the object gains beside the upload's own metadata.
absl::StatusOr<client::MetadataPairs> MetadataOfParts(const Call& call,
                                                      const v1::UploadInfo& upload,
                                                      const ChosenParts& parts) {
  ASSIGN_OR_RETURN(client::MetadataPairs metadata, ObjectChecksums(call, upload, parts));
  if (!metadata.empty()) {
    const std::string all =
        absl::StrJoin(parts, ",", [&](std::string* out, const v1::PartInfo* part) {
          absl::StrAppend(out, MetadataOf(*part, metadata.front().first));
        });
    if (all.size() <= kPartChecksumsBytesMax) SetEntry(metadata, kPartChecksumsName, all);
  }
  std::vector<uint64_t> sizes;
  std::vector<std::string> etags;
  for (const v1::PartInfo* part : parts) {
    sizes.push_back(PlainSizeOf(*part));
    etags.push_back(EtagOf(*part));
  }
  const uint64_t size = absl::c_accumulate(sizes, uint64_t{0});
  if (call.arguments.Number(param::kObjectSize).value_or(size) != size) {
    return MakeError(kInvalidRequest, absl::StrCat("x-amz-mp-object-size does not match the ", size,
                                                   " bytes of the parts"));
  }
  // Tools rename a large object by copying its parts, which must not publish it.
  if (MetadataOf(upload, kAclName).empty() &&
      absl::c_any_of(parts, [](const v1::PartInfo* part) { return IsPrivate(*part); })) {
    SetEntry(metadata, kAclName, kPrivate);
  }
  const std::string part_sizes = PartSizes(sizes);
  SetEntry(metadata, kPartSizesName, part_sizes);
  if (IsEncrypted(upload)) {
    SetEntry(metadata, kPlainSizeName, absl::StrCat(size));
    if (part_sizes.empty()) SetEntry(metadata, kPartGroupsName, crypto::EncodeSegmentGroups(sizes));
  }
  SetEntry(metadata, kPartsName, absl::StrCat(parts.size()));
  SetEntry(metadata, kUploadName, UploadIdText(upload.upload_id()));
  SetEntry(metadata, kEtagName, MultipartEtag(etags));
  return metadata;
}

// Gives the copy of an object that was stored by one PUT the digests of its original. The sender
// has verified them; they cannot be derived from those of the parts.
absl::Status ApplyWholeDigests(Call& call, const v1::UploadInfo& upload,
                               client::MetadataPairs& metadata) {
  if (!call.arguments.Has(param::kWhole)) return absl::OkStatus();
  RETURN_IF_ERROR(AuthorizeReplication(call, call.name.key, kWholeHeader));
  const Tags digests = DecodeTags(call.arguments.Text(param::kWhole));
  const auto is_valid = [](const auto& digest) {
    if (digest.first == kEtagName) return IsMd5Etag(digest.second);
    const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(digest.first);
    std::string bytes;
    return kind.has_value() && absl::Base64Unescape(digest.second, &bytes) &&
           bytes.size() == ChecksumBytes(*kind) && absl::Base64Escape(bytes) == digest.second;
  };
  if (!digests.contains(kEtagName) || !absl::c_all_of(digests, is_valid)) {
    return MakeError(
        kInvalidArgument,
        absl::StrCat(kWholeHeader, " must have an MD5 as etag, and otherwise only checksums"));
  }
  // Decryption needs the sizes.
  std::erase_if(metadata, [&](const auto& entry) {
    return IsChecksumName(entry.first) || entry.first == kPartChecksumsName ||
           entry.first == kPartsName || (entry.first == kPartSizesName && !IsEncrypted(upload));
  });
  for (const auto& [name, value] : digests) SetEntry(metadata, name, value);
  return absl::OkStatus();
}

// The same for any upload. That of an SSE-C replica has had its entries from the start.
absl::StatusOr<client::MetadataPairs> CompletedMetadata(Call& call, const v1::UploadInfo& upload,
                                                        const ChosenParts& parts) {
  if (IsCiphertextUpload(upload)) {
    RETURN_IF_ERROR(AuthorizePeer(call, kCiphertextHeader));
    return client::MetadataPairs{{kEtagName, std::string(MetadataOf(upload, kEtagName))},
                                 {kUploadName, UploadIdText(upload.upload_id())}};
  }
  ASSIGN_OR_RETURN(client::MetadataPairs metadata, MetadataOfParts(call, upload, parts));
  RETURN_IF_ERROR(ApplyWholeDigests(call, upload, metadata));
  return metadata;
}

// The stored form of those entries. An encrypted object may lack the room for the checksums of its parts.
client::MetadataPairs StoredMetadata(const StoredUpload& upload, client::MetadataPairs entries) {
  client::MetadataPairs stored = entries;
  SealChecksums(upload.key, stored);
  size_t bytes = 0;
  for (const auto& [name, value] : stored) bytes += name.size() + value.size();
  for (const auto& entry : upload.info.metadata())
    bytes += entry.name().size() + entry.value().size();
  if (bytes <= kUserMetadataBytesMax) return stored;
  SetEntry(entries, kPartChecksumsName, "");
  SealChecksums(upload.key, entries);
  return entries;
}

absl::Status SendCompleted(Call& call, const v1::ObjectInfo& object) {
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "CompleteMultipartUploadResult");
  AddText(root, "Location", UrlOf(call, call.name.key));
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Key", call.name.key);
  AddText(root, "ETag", Quoted(EtagOf(object)));
  call.response.AddHeader("ETag", Quoted(EtagOf(object)));
  AddChecksums(root, ChecksumsOf(object), ChecksumTypeOf(object));
  AddVersionId(call, object.version_id());
  DescribeEncryption(call, MetadataOf(object, kEncryptionName));
  AddExpiration(call, call.name.key, object);
  return SendXml(call, ToText(document));
}

absl::Status TryComplete(Call& call, uint64_t id, const std::vector<NamedPart>& named) {
  ASSIGN_OR_RETURN(StoredUpload upload, LoadUpload(call, id, named));
  RETURN_IF_ERROR(CheckUploadEncryption(call, upload.info));
  const bool uses_checksums =
      UploadChecksum(upload.info).has_value() ||
      absl::c_any_of(named, [](const NamedPart& part) { return !part.checksums.empty(); }) ||
      absl::c_any_of(call.request.headers,
                     [](const HeaderField& claim) { return IsChecksumName(claim.name); });
  RETURN_IF_ERROR(OpenChecksums(call, uses_checksums, upload));
  ASSIGN_OR_RETURN(const ChosenParts parts, ChooseParts(named, upload));
  client::PutOptions put;
  ASSIGN_OR_RETURN(client::MetadataPairs metadata, CompletedMetadata(call, upload.info, parts));
  put.metadata = StoredMetadata(upload, metadata);
  ASSIGN_OR_RETURN(const Pin pin, CheckWriteConditions(call));
  put.guard = GuardOfContent(call, IsEncrypted(upload.info));
  ASSIGN_OR_RETURN(put.new_version, KeptNewVersion(upload.info));
  AddEventOrigin(call, put.new_version);
  pin.ApplyTo(put);
  std::vector<uint64_t> ids;
  for (const v1::PartInfo* part : parts) ids.push_back(part->part_id());
  const auto stored = call.client.uploads().Complete(
      call.key(), id, ids, put, IsEncrypted(upload.info) ? "" : PartMd5s(parts));
  const absl::Status& status = stored.status();
  if (ReasonOf(status) == v1::REASON_INVALID_ARGUMENT) {
    // A part may have been uploaded again since it was listed, perhaps with the same bytes.
    ASSIGN_OR_RETURN(const StoredUpload current, LoadUpload(call, id, named));
    const auto is_replaced = [&](const NamedPart& part) {
      const auto found = current.parts.find(part.number);
      return found == current.parts.end() ||
             found->second.part_id() != upload.parts.at(part.number).part_id();
    };
    if (absl::c_any_of(named, is_replaced)) {
      return ballast::MakeError(v1::REASON_GENERATION_MISMATCH, status.message());
    }
  }
  RETURN_IF_ERROR(status);
  for (const char* name : {kTaggingName, kEncryptionName})
    SetEntry(metadata, name, MetadataOf(upload.info, name));
  return SendCompleted(call, WrittenObject(metadata, stored->size_bytes(), stored->version_id()));
}

// Whether `object`, which was made of the upload, is what this request would have made of it.
bool IsResultOf(const Call& call, const std::vector<NamedPart>& named,
                const v1::ObjectInfo& object) {
  if (call.arguments.Has(param::kWhole)) {
    return DecodeTags(call.arguments.Text(param::kWhole))[kEtagName] == EtagOf(object);
  }
  const auto etags = std::ranges::to<std::vector>(std::views::transform(named, &NamedPart::etag));
  // Parts may be named without ETags, and earlier releases did not derive the object's from them.
  const absl::string_view etag = MetadataOf(object, kEtagName);
  const bool comparable = !etag.empty() && !absl::c_linear_search(etags, "");
  return MetadataOf(object, kPartsName) == absl::StrCat(named.size()) &&
         (!comparable || etag == MultipartEtag(etags)) &&
         call.arguments.Number(param::kObjectSize).value_or(PlainSizeOf(object)) ==
             PlainSizeOf(object) &&
         absl::c_all_of(call.request.headers, [&](const HeaderField& claim) {
           return !IsChecksumName(claim.name) ||
                  IsClaimed(MetadataOf(object, claim.name), claim.value);
         });
}

}  // namespace

absl::Status CompleteUpload(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t id, ParseUploadId(call.arguments.Text(param::kUploadId)));
  ASSIGN_OR_RETURN(const std::vector<NamedPart> named, ReadParts(call));
  absl::Status status = AgainIfReplaced(call, [&] { return TryComplete(call, id, named); });
  if (ReasonOf(status) != v1::REASON_DRAFT_ENDED) return status;
  // The response to an earlier attempt may have been lost.
  auto object = call.client.Stat(call.key());
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND) return status;
  RETURN_IF_ERROR(object.status());
  if (MetadataOf(*object, kUploadName) != UploadIdText(id)) return status;
  ASSIGN_OR_RETURN(const std::optional<DataKey> key,
                   OpenDataKey(call, MetadataOf(*object, kEncryptionName), KeyUse::kIfGiven));
  RETURN_IF_ERROR(RevealChecksums(key, *object));
  return IsResultOf(call, named, *object) ? SendCompleted(call, *object) : status;
}

// Digits alone would be a number to minio-js, which then asks for another upload
// (tests/upstream/).
std::string UploadIdText(uint64_t id) { return absl::StrFormat("u%016x", id); }

absl::StatusOr<uint64_t> ParseUploadId(absl::string_view text) {
  uint64_t id = 0;
  if (!absl::SimpleHexAtoi(absl::StripPrefix(text, "u"), &id) || id == 0 ||
      text != UploadIdText(id)) {
    return MakeError(kNoSuchUpload, "the upload does not exist");
  }
  return id;
}

void DescribeUpload(const Call& call, const v1::UploadInfo& upload, pugi::xml_node node) {
  if (UploadChecksum(upload).has_value()) {
    AddText(node, "ChecksumAlgorithm", MetadataOf(upload, kChecksumAlgorithmName));
    AddText(node, "ChecksumType", MetadataOf(upload, kChecksumTypeName));
  }
  const absl::string_view owner = OwnerOf(*call.bucket.access, upload);
  AddOwner(call, node, owner, "Initiator");
  AddOwner(call, node, owner);
  AddText(node, "StorageClass", StorageClassOf(upload));
  if (const absl::string_view fingerprint = MetadataOf(upload, kUploadName);
      IsMd5Etag(fingerprint)) {
    AddText(node, "BallastFingerprint", fingerprint);
  }
}

absl::StatusOr<PartTarget> FindPartTarget(Call& call) {
  const uint64_t number = call.arguments.Number(param::kPartNumber).value_or(0);
  if (number < 1 || number > kUploadPartsMax) {
    const absl::Status invalid = MakeError(kInvalidArgument, "partNumber must be 1 to 10000");
    return WithCause(WithElement(invalid, "ArgumentName", "partNumber"),
                     number == 0 ? "partNumber" : "too many parts");
  }
  ASSIGN_OR_RETURN(const v1::UploadInfo upload, FindUpload(call));
  return PartTarget{upload.upload_id(), static_cast<uint32_t>(number), UploadChecksum(upload),
                    upload};
}

}  // namespace ballast::s3
