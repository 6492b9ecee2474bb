// SPDX-License-Identifier: Apache-2.0
// Uploads in parts. An upload's id is the cluster's, in hexadecimal.
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "client/uploads.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/streams.h"
#include "gateway/s3/body/payload.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr uint64_t kPartsMax = 10'000;
constexpr size_t kPageMax = 1000;

// Digits alone would be a number to minio-js, which then asks for another one (findings/).
std::string IdText(uint64_t id) { return absl::StrFormat("u%016x", id); }

absl::StatusOr<uint64_t> ParseId(absl::string_view text) {
  uint64_t id = 0;
  if (text.size() != 17 || !absl::ConsumePrefix(&text, "u") || !absl::SimpleHexAtoi(text, &id)) {
    return MakeError(kNoSuchUpload, "there is no such upload");
  }
  return id;
}

uint64_t NumberOr(absl::string_view text, uint64_t otherwise) {
  uint64_t number = 0;
  return absl::SimpleAtoi(text, &number) ? number : otherwise;
}

// All finished parts, by number.
absl::StatusOr<std::map<uint32_t, v1::PartInfo>> PartsOf(Call& call, uint64_t upload) {
  std::map<uint32_t, v1::PartInfo> parts;
  uint32_t after = 0;
  while (true) {
    ASSIGN_OR_RETURN(const auto page,
                     call.client.uploads().ListParts(call.key(), upload, after, kPageMax));
    for (const v1::PartInfo& part : page.parts()) {
      after = part.part_number();
      parts[after] = part;
    }
    if (!page.more() || page.parts().empty()) {
      return parts;
    }
  }
}

absl::Status CopyPart(Call& call, uint64_t upload, uint32_t number) {
  ASSIGN_OR_RETURN(const ObjectName from, ParseCopySource(call.request.Get("x-amz-copy-source")));
  RETURN_IF_ERROR(call.buckets.Find(from.bucket).status());
  ASSIGN_OR_RETURN(const v1::ObjectInfo object,
                   call.client.Stat(absl::StrCat(from.bucket, "/", from.key)));
  RETURN_IF_ERROR(CheckConditions(call.request, object, /*is_read=*/false, "x-amz-copy-source-"));
  client::ByteRange range;
  const absl::string_view header = call.request.Get("x-amz-copy-source-range");
  if (!header.empty()) {
    ASSIGN_OR_RETURN(const auto parsed, ParseRange(header, object.size_bytes()));
    if (!parsed.has_value()) return MakeError(kInvalidArgument, "the range cannot be read");
    range = *parsed;
    // A reader's range is cut at the end; here that would lose bytes without a word.
    if (!absl::EndsWith(header, absl::StrCat("-", range.offset_bytes + *range.length_bytes - 1))) {
      return MakeError(kInvalidArgument, "the range must be bytes=FIRST-LAST, within the source");
    }
  }
  ASSIGN_OR_RETURN(const auto source, call.client.OpenSource(object, range));
  ASSIGN_OR_RETURN(const v1::PartInfo part,
                   call.client.uploads().PutPart(call.key(), upload, number, *source, {}));
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "CopyPartResult");
  AddText(root, "ETag", Quoted(EtagOf(part)));
  AddText(root, "LastModified",
          XmlDate(static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))));
  return SendXml(call, ToText(document));
}

// What the client says of a part's bytes is what was found when they came. Kinds that were not asked for then
// are not known.
absl::Status CheckChecksums(const pugi::xml_node& named, const v1::PartInfo& part) {
  for (const pugi::xml_node said : named) {
    absl::string_view kind = said.name();
    if (!absl::ConsumePrefix(&kind, "Checksum")) continue;
    const absl::string_view found =
        MetadataOf(part, absl::AsciiStrToLower(absl::StrCat("x-amz-checksum-", kind)));
    if (!found.empty() && found != TextOf(named, said.name())) {
      return MakeError(kInvalidPart,
                       absl::StrCat("part ", part.part_number(), " has another ", said.name()));
    }
  }
  return absl::OkStatus();
}

absl::Status SendCompleted(Call& call, const std::string& etag) {
  pugi::xml_document document;
  pugi::xml_node answer = AddRoot(document, "CompleteMultipartUploadResult");
  AddText(answer, "Location",
          absl::StrCat("/", call.name.bucket, "/", UriEncode(call.name.key, Slash::kKept)));
  AddText(answer, "Bucket", call.name.bucket);
  AddText(answer, "Key", call.name.key);
  AddText(answer, "ETag", Quoted(etag));
  return SendXml(call, ToText(document));
}

}  // namespace

absl::Status CreateUpload(Call& call) {
  RETURN_IF_ERROR(CheckKey(call.name));
  RETURN_IF_ERROR(CheckObjectAcl(call.request, call.bucket));
  client::UploadOptions upload;
  ASSIGN_OR_RETURN(upload.metadata, MetadataOf(call.request));
  upload.replicas = call.options.replicas;
  ASSIGN_OR_RETURN(const uint64_t id, call.client.uploads().Begin(call.key(), upload));
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "InitiateMultipartUploadResult");
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Key", call.name.key);
  AddText(root, "UploadId", IdText(id));
  return SendXml(call, ToText(document));
}

absl::Status PutPart(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t upload, ParseId(call.query.Get("uploadId")));
  const uint64_t number = NumberOr(call.query.Get("partNumber"), 0);
  if (number < 1 || number > kPartsMax) {
    return MakeError(kInvalidArgument, "partNumber must be 1 to 10000");
  }
  if (call.request.Find("x-amz-copy-source").has_value()) {
    return AgainIfReplaced(call,
                           [&] { return CopyPart(call, upload, static_cast<uint32_t>(number)); });
  }
  ASSIGN_OR_RETURN(const auto payload, OpenContent(call));
  client::PutOptions put;
  put.metadata_at_end = [&payload] { return ChecksumsOf(*payload); };
  const auto source = MakeBodySource(*payload, payload->length());
  ASSIGN_OR_RETURN(v1::PartInfo part,
                   call.client.uploads().PutPart(call.key(), upload, static_cast<uint32_t>(number),
                                                 *source, put));
  const client::MetadataPairs checksums = ChecksumsOf(*payload);
  client::AddMetadata(checksums, part);
  call.response.AddHeader("ETag", Quoted(EtagOf(part)));
  for (const auto& [name, value] : checksums) {
    if (name != kEtagName) call.response.AddHeader(name, value);
  }
  return call.response.Send(200);
}

absl::Status CompleteUpload(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t upload, ParseId(call.query.Get("uploadId")));
  pugi::xml_document wanted;
  RETURN_IF_ERROR(ReadXml(call, wanted, "CompleteMultipartUpload").status());
  const auto found = PartsOf(call, upload);
  if (ReasonOf(found.status()) == v1::REASON_DRAFT_ENDED) {
    // The answer to an earlier try may have been lost.
    const auto object = call.client.Stat(call.key());
    return object.ok() && MetadataOf(*object, kUploadName) == IdText(upload)
               ? SendCompleted(call, EtagOf(*object))
               : found.status();
  }
  RETURN_IF_ERROR(found.status());
  const std::map<uint32_t, v1::PartInfo>& parts = *found;
  std::vector<uint64_t> ids;
  std::vector<uint64_t> sizes;
  v1::ObjectInfo object;  // as it will be
  uint64_t last = 0;
  for (const pugi::xml_node named : wanted.document_element().children("Part")) {
    const uint64_t number = NumberOr(TextOf(named, "PartNumber"), 0);
    std::string etag = TextOf(named, "ETag");
    absl::StripAsciiWhitespace(&etag);
    absl::string_view bare = etag;
    absl::ConsumePrefix(&bare, "\"");
    absl::ConsumeSuffix(&bare, "\"");
    if (number <= last) {
      return MakeError(kInvalidPartOrder, "parts must be named once, by rising numbers");
    }
    last = number;
    const auto part = parts.find(static_cast<uint32_t>(number));
    if (part == parts.end() || (!bare.empty() && bare != EtagOf(part->second))) {
      return MakeError(kInvalidPart,
                       absl::StrCat("part ", number, " is not there, or another one"));
    }
    RETURN_IF_ERROR(CheckChecksums(named, part->second));
    ids.push_back(part->second.part_id());
    sizes.push_back(part->second.size_bytes());
    object.set_crc32c(ConcatCrc32c(Crc32c{object.crc32c()}, Crc32c{part->second.crc32c()},
                                   part->second.size_bytes())
                          .value);
    object.set_size_bytes(object.size_bytes() + part->second.size_bytes());
  }
  if (ids.empty()) {
    return MakeError(kMalformedXml, "no part is named");
  }
  client::PutOptions put;
  put.metadata = {{kPartsName, absl::StrCat(ids.size())}, {kUploadName, IdText(upload)}};
  if (std::string text = PartSizes(sizes); !text.empty()) {
    put.metadata.emplace_back(kPartSizesName, std::move(text));
  }
  ASSIGN_OR_RETURN(put.if_generation_match, ExpectedGeneration(call));
  ASSIGN_OR_RETURN(const auto committed,
                   call.client.uploads().Complete(call.key(), upload, ids, put));
  object.set_generation(committed.generation());
  client::AddMetadata(put.metadata, object);
  return SendCompleted(call, EtagOf(object));
}

absl::Status AbortUpload(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t upload, ParseId(call.query.Get("uploadId")));
  RETURN_IF_ERROR(call.client.uploads().ListParts(call.key(), upload, 0, 1).status());
  RETURN_IF_ERROR(call.client.uploads().Abort(upload));
  return call.response.Send(204);
}

absl::Status ListParts(Call& call) {
  ASSIGN_OR_RETURN(const uint64_t upload, ParseId(call.query.Get("uploadId")));
  const uint64_t limit =
      std::min<uint64_t>(NumberOr(call.query.Get("max-parts"), kPageMax), kPageMax);
  const auto after =
      static_cast<uint32_t>(std::min(NumberOr(call.query.Get("part-number-marker"), 0), kPartsMax));
  ASSIGN_OR_RETURN(const auto page, call.client.uploads().ListParts(call.key(), upload, after,
                                                                    std::max<uint64_t>(limit, 1)));
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListPartsResult");
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Key", call.name.key);
  AddText(root, "UploadId", call.query.Get("uploadId"));
  AddNumber(root, "PartNumberMarker", after);
  AddNumber(root, "MaxParts", limit);
  AddText(root, "IsTruncated", page.more() ? "true" : "false");
  for (const v1::PartInfo& part : page.parts()) {
    pugi::xml_node one = root.append_child("Part");
    AddNumber(one, "PartNumber", part.part_number());
    AddText(one, "LastModified", XmlDate(part.modified_unix_ms()));
    AddText(one, "ETag", Quoted(EtagOf(part)));
    AddNumber(one, "Size", part.size_bytes());
  }
  if (page.more() && !page.parts().empty()) {
    AddNumber(root, "NextPartNumberMarker", page.parts().rbegin()->part_number());
  }
  return SendXml(call, ToText(document));
}

absl::Status ListUploads(Call& call) {
  if (!call.query.Get("delimiter").empty()) {
    return MakeError(kNotImplemented, "uploads are listed without a delimiter");
  }
  const std::string bucket = call.name.bucket + "/";
  const uint64_t limit =
      std::clamp<uint64_t>(NumberOr(call.query.Get("max-uploads"), kPageMax), 1, kPageMax);
  const absl::string_view marker = call.query.Get("key-marker");
  uint64_t after_id = UINT64_MAX;  // behind all of that key, unless one of its uploads is named
  if (const auto id = ParseId(call.query.Get("upload-id-marker")); id.ok()) after_id = *id;
  ASSIGN_OR_RETURN(const client::UploadPage page,
                   call.client.uploads().List(absl::StrCat(bucket, call.query.Get("prefix")),
                                              marker.empty() ? "" : absl::StrCat(bucket, marker),
                                              marker.empty() ? 0 : after_id, limit));
  const bool encode = call.query.Get("encoding-type") == "url";
  const auto text_of = [encode](absl::string_view name) {
    return encode ? UriEncode(name, Slash::kKept) : std::string(name);
  };
  const auto name_of = [&](absl::string_view key) { return text_of(key.substr(bucket.size())); };
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ListMultipartUploadsResult");
  AddText(root, "Bucket", call.name.bucket);
  AddText(root, "Prefix", text_of(call.query.Get("prefix")));
  AddText(root, "KeyMarker", text_of(marker));
  if (encode) AddText(root, "EncodingType", "url");
  AddNumber(root, "MaxUploads", limit);
  AddText(root, "IsTruncated", page.more ? "true" : "false");
  for (const v1::UploadInfo& upload : page.uploads) {
    pugi::xml_node one = root.append_child("Upload");
    AddText(one, "Key", name_of(upload.key()));
    AddText(one, "UploadId", IdText(upload.upload_id()));
    AddText(one, "Initiated", XmlDate(upload.begun_unix_ms()));
    AddText(one, "StorageClass", "STANDARD");
  }
  if (page.more && !page.uploads.empty()) {
    AddText(root, "NextKeyMarker", name_of(page.uploads.back().key()));
    AddText(root, "NextUploadIdMarker", IdText(page.uploads.back().upload_id()));
  }
  return SendXml(call, ToText(document));
}

}  // namespace ballast::s3
