// SPDX-License-Identifier: Apache-2.0
// Objects: put, get, head, delete, copy, tags.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/streams.h"
#include "gateway/s3/body/form_upload.h"
#include "gateway/s3/body/payload.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// Longer bodies get an ETag that costs nothing, unless the client had their MD5 computed anyway.
constexpr uint64_t kMd5BytesMax = KiB(64);
constexpr size_t kKeyBytesMaxS3 = 1024;
constexpr size_t kDeletedMax = 1000;
constexpr int kReplacedMax = 5;

v1::ObjectInfo InfoOf(const client::PutResult& result, const client::MetadataPairs& metadata) {
  v1::ObjectInfo info;
  info.set_generation(result.generation);
  info.set_crc32c(result.crc32c.value);
  info.set_size_bytes(result.size_bytes);
  client::AddMetadata(metadata, info);
  return info;
}

// Tags as the header has them, from the XML of the sub-resource.
absl::StatusOr<std::string> ReadTags(Call& call) {
  pugi::xml_document document;
  RETURN_IF_ERROR(ReadXml(call, document, "Tagging").status());
  std::vector<std::string> tags;
  for (const pugi::xml_node tag : document.document_element().child("TagSet").children("Tag")) {
    tags.push_back(absl::StrCat(UriEncode(TextOf(tag, "Key"), Slash::kEncoded), "=",
                                UriEncode(TextOf(tag, "Value"), Slash::kEncoded)));
  }
  if (tags.size() > 10) {
    return MakeError(kInvalidArgument, "an object has at most 10 tags");
  }
  return absl::StrJoin(tags, "&");
}

void SetPair(client::MetadataPairs& metadata, const std::string& name, const std::string& value) {
  metadata.erase(std::remove_if(metadata.begin(), metadata.end(),
                                [&](const auto& pair) { return pair.first == name; }),
                 metadata.end());
  if (!value.empty()) {
    metadata.emplace_back(name, value);
  }
}

// An object that replaces itself with other metadata; its bytes are written anew.
absl::Status Rewrite(Call& call, const v1::ObjectInfo& object,
                     const std::function<void(client::MetadataPairs&)>& change) {
  client::PutOptions put;
  for (const v1::UserMetadata& entry : object.metadata()) {
    put.metadata.emplace_back(entry.name(), entry.value());
  }
  SetPair(put.metadata, kEtagName, EtagOf(object));  // the bytes are the same
  change(put.metadata);
  put.replicas = object.follows_default_replicas() ? 0 : object.wanted_replicas();
  put.if_generation_match = object.generation();
  ASSIGN_OR_RETURN(const auto source, call.client.OpenSource(object));
  return call.client.Put(object.key(), *source, put).status();
}

}  // namespace

absl::Status AgainIfReplaced(Call& call, const std::function<absl::Status()>& answer) {
  for (int tries = 1;; ++tries) {
    absl::Status status = answer();
    if (ReasonOf(status) != v1::REASON_GENERATION_GONE || call.response.begun() ||
        tries == kReplacedMax) {
      return status;
    }
  }
}

absl::Status CheckKey(const ObjectName& name) {
  return name.key.size() > kKeyBytesMaxS3
             ? MakeError(kKeyTooLong, absl::StrCat("a key has at most ", kKeyBytesMaxS3, " bytes"))
             : absl::OkStatus();
}

client::MetadataPairs ChecksumsOf(const Payload& payload) {
  client::MetadataPairs metadata;
  for (const Checksum& checksum : payload.checksums()) {
    if (checksum.kind == ChecksumKind::kMd5) {
      metadata.emplace_back(kEtagName, absl::BytesToHexString(checksum.value));
    } else {
      metadata.emplace_back(HeaderOfChecksumKind(checksum.kind),
                            absl::Base64Escape(checksum.value));
    }
  }
  return metadata;
}

absl::StatusOr<std::unique_ptr<Payload>> OpenContent(Call& call) {
  ASSIGN_OR_RETURN(auto payload, Payload::Open(call.request, call.caller));
  if (payload->length().value_or(UINT64_MAX) <= kMd5BytesMax) {
    payload->Need(ChecksumKind::kMd5);
  }
  return payload;
}

absl::StatusOr<std::optional<uint64_t>> ExpectedGeneration(Call& call) {
  if (call.request.Get("if-none-match") == "*") {
    return 0;
  }
  if (call.request.Get("if-match").empty() && call.request.Get("if-none-match").empty()) {
    return std::nullopt;
  }
  const auto object = call.client.Stat(call.key());
  if (ReasonOf(object.status()) == v1::REASON_OBJECT_NOT_FOUND) {
    if (!call.request.Get("if-match").empty()) {
      return MakeError(kNoSuchKey, "there is no such object, and If-Match names one");
    }
    return 0;
  }
  RETURN_IF_ERROR(object.status());
  RETURN_IF_ERROR(CheckConditions(call.request, *object, /*is_read=*/false));
  return object->generation();
}

absl::Status PutObject(Call& call) {
  RETURN_IF_ERROR(CheckKey(call.name));
  RETURN_IF_ERROR(CheckObjectAcl(call.request, call.bucket));
  client::PutOptions put;
  ASSIGN_OR_RETURN(put.if_generation_match, ExpectedGeneration(call));
  ASSIGN_OR_RETURN(put.metadata, MetadataOf(call.request));
  put.replicas = call.options.replicas;
  ASSIGN_OR_RETURN(const auto payload, OpenContent(call));
  put.metadata_at_end = [&payload] { return ChecksumsOf(*payload); };
  const auto source = MakeBodySource(*payload, payload->length());
  ASSIGN_OR_RETURN(const client::PutResult result, call.client.Put(call.key(), *source, put));
  const client::MetadataPairs checksums = ChecksumsOf(*payload);
  call.response.AddHeader("ETag", Quoted(EtagOf(InfoOf(result, checksums))));
  for (const auto& [name, value] : checksums) {
    if (name != kEtagName) call.response.AddHeader(name, value);
  }
  return call.response.Send(200);
}

absl::Status PostForm(Call& call, Authenticator& authenticator, Rights& rights) {
  ASSIGN_OR_RETURN(const auto form, FormUpload::Open(call.request));
  ASSIGN_OR_RETURN(
      const FormCaller caller,
      authenticator.AuthenticateForm(form->fields(), call.name.bucket, RealClock().WallNow()));
  RETURN_IF_ERROR(rights.Check(caller.caller, /*writes=*/true, call.name.bucket));
  const ObjectName name{.bucket = call.name.bucket, .key = std::string(form->Get("key"))};
  if (name.key.empty()) {
    return MakeError(kInvalidArgument, "the form has no field 'key'");
  }
  RETURN_IF_ERROR(CheckKey(name));
  client::PutOptions put;
  put.replicas = call.options.replicas;
  std::vector<HeaderField> headers;  // that a PUT would have had
  for (const FormField& field : form->fields()) {
    headers.push_back(
        {field.name == "acl" ? "x-amz-acl" : absl::string_view(field.name), field.value});
    if (IsStoredHeader(field.name)) put.metadata.emplace_back(field.name, field.value);
  }
  Request as_put;
  as_put.headers = headers;
  RETURN_IF_ERROR(CheckProtection(as_put));
  RETURN_IF_ERROR(CheckObjectAcl(as_put, call.bucket));
  const auto source =
      MakeBodySource(*form, std::nullopt, {caller.file_bytes_min, caller.file_bytes_max});
  ASSIGN_OR_RETURN(const client::PutResult result,
                   call.client.Put(absl::StrCat(name.bucket, "/", name.key), *source, put));
  const std::string etag = Quoted(EtagOf(InfoOf(result, {})));
  call.response.AddHeader("ETag", etag);
  const absl::string_view redirect = form->Get("success_action_redirect");
  if (!redirect.empty()) {
    call.response.AddHeader("Location",
                            absl::StrCat(redirect, absl::StrContains(redirect, '?') ? "&" : "?",
                                         "bucket=", UriEncode(name.bucket, Slash::kEncoded),
                                         "&key=", UriEncode(name.key, Slash::kEncoded),
                                         "&etag=", UriEncode(etag, Slash::kEncoded)));
    return call.response.Send(303);
  }
  if (form->Get("success_action_status") == "201") {
    pugi::xml_document document;
    pugi::xml_node root = AddRoot(document, "PostResponse");
    AddText(root, "Bucket", name.bucket);
    AddText(root, "Key", name.key);
    AddText(root, "ETag", etag);
    return call.response.Send(201, ToText(document));
  }
  return call.response.Send(form->Get("success_action_status") == "200" ? 200 : 204);
}

// --- reading --------------------------------------------------------------------------------------

absl::Status GetObject(Call& call) {
  const bool checksums = absl::EqualsIgnoreCase(call.request.Get("x-amz-checksum-mode"), "ENABLED");
  const absl::string_view range_header = call.request.Get("range");
  const absl::string_view part = call.query.Get("partNumber");
  if (!part.empty() && !range_header.empty()) {
    return MakeError(kInvalidRequest, "a request names a range or a part, not both");
  }
  v1::ObjectInfo object;
  std::optional<client::ByteRange> range;
  const auto choose = [&](const v1::ObjectInfo& found) -> absl::StatusOr<client::ByteRange> {
    object = found;
    range.reset();
    if (absl::Status status = CheckConditions(call.request, object, /*is_read=*/true);
        !status.ok()) {
      call.response.AddHeader("ETag", Quoted(EtagOf(object)));
      return status;
    }
    if (!range_header.empty() && MatchesIfRange(call.request.Get("if-range"), object)) {
      auto parsed = ParseRange(range_header, object.size_bytes());
      if (!parsed.ok()) {
        call.response.AddHeader("Content-Range", absl::StrCat("bytes */", object.size_bytes()));
        return parsed.status();
      }
      range = *parsed;
    }
    if (!part.empty()) {
      ASSIGN_OR_RETURN(range, PartRange(object, part));
    }
    return range.value_or(client::ByteRange{});
  };
  // When the first bytes are there: until then a failure can be told.
  const auto begin = [&]() -> absl::Status {
    if (call.response.begun()) return absl::OkStatus();
    const uint64_t size = object.size_bytes();
    std::vector<absl::string_view> replaced;
    for (const absl::string_view name : {"cache-control", "content-disposition", "content-encoding",
                                         "content-language", "content-type", "expires"}) {
      const absl::string_view wanted = call.query.Get(absl::StrCat("response-", name));
      if (wanted.empty()) continue;
      call.response.AddHeader(name, wanted);
      replaced.push_back(name);
    }
    // Checksums are those of the whole object.
    DescribeObject(object, checksums && !range.has_value(), replaced, call.response);
    if (const absl::string_view parts = MetadataOf(object, kPartsName);
        !part.empty() && !parts.empty()) {
      call.response.AddHeader("x-amz-mp-parts-count", parts);
    }
    if (range.has_value()) {
      call.response.AddHeader(
          "Content-Range", absl::StrCat("bytes ", range->offset_bytes, "-",
                                        range->offset_bytes + *range->length_bytes - 1, "/", size));
    }
    return call.response.Begin(range.has_value() ? 206 : 200,
                               range.has_value() ? *range->length_bytes : size);
  };
  if (call.request.method == "HEAD") {
    ASSIGN_OR_RETURN(const v1::ObjectInfo found, call.client.Stat(call.key()));
    RETURN_IF_ERROR(choose(found).status());
    RETURN_IF_ERROR(begin());
    return call.response.End();
  }
  client::GetOptions get;
  get.choose_range = choose;
  const auto sink = client::MakeCallbackSink([&](absl::string_view bytes) {
    RETURN_IF_ERROR(begin());
    return call.response.Write(bytes);
  });
  RETURN_IF_ERROR(
      AgainIfReplaced(call, [&] { return call.client.Get(call.key(), *sink, get).status(); }));
  RETURN_IF_ERROR(begin());  // of an object without bytes
  return call.response.End();
}

// --- deleting -------------------------------------------------------------------------------------

absl::Status DeleteObject(Call& call) {
  client::DeleteOptions removal;
  if (!call.request.Get("if-match").empty()) {
    ASSIGN_OR_RETURN(removal.if_generation_match, ExpectedGeneration(call));
  }
  const absl::Status status = call.client.Delete(call.key(), removal).status();
  if (ReasonOf(status) != v1::REASON_OBJECT_NOT_FOUND) {
    RETURN_IF_ERROR(status);
  }
  return call.response.Send(204);
}

// What DeleteObjects says of one object becomes an operation, or the reason why that must not be.
absl::Status PlanRemoval(Call& call, const pugi::xml_node& object,
                         client::BatchOperation& removal) {
  RETURN_IF_ERROR(CheckVersion(TextOf(object, "VersionId")));
  if (object.child("LastModifiedTime") || object.child("Size")) {
    return MakeError(kNotImplemented, "objects are removed on condition of their ETag alone");
  }
  if (const std::string etag = TextOf(object, "ETag"); !etag.empty()) {
    ASSIGN_OR_RETURN(const v1::ObjectInfo info, call.client.Stat(removal.key));
    if (!NamesEtag(etag, EtagOf(info))) {
      return MakeError(kPreconditionFailed, "the object has another ETag");
    }
    removal.if_generation_match = info.generation();
  }
  return absl::OkStatus();
}

absl::Status DeleteObjects(Call& call) {
  pugi::xml_document wanted;
  RETURN_IF_ERROR(ReadXml(call, wanted, "Delete").status());
  const pugi::xml_node root = wanted.document_element();
  const bool quiet = absl::EqualsIgnoreCase(TextOf(root, "Quiet"), "true");
  std::vector<std::string> keys;
  std::vector<absl::Status> statuses;
  std::vector<client::BatchOperation> operations;
  std::vector<size_t> places;  // of the operations
  for (const pugi::xml_node object : root.children("Object")) {
    keys.emplace_back(object.child("Key").text().get());
    client::BatchOperation one;
    one.kind = client::BatchOperation::Kind::kDelete;
    one.key = absl::StrCat(call.name.bucket, "/", keys.back());
    statuses.push_back(PlanRemoval(call, object, one));
    if (statuses.back().ok()) {
      operations.push_back(std::move(one));
      places.push_back(keys.size() - 1);
    }
  }
  if (keys.empty() || keys.size() > kDeletedMax) {
    return MakeError(kMalformedXml, "between 1 and 1000 objects can be named");
  }
  const auto results = call.client.Batch(operations);
  for (size_t i = 0; i < places.size(); ++i) statuses[places[i]] = results[i].status();
  pugi::xml_document document;
  pugi::xml_node answer = AddRoot(document, "DeleteResult");
  for (size_t i = 0; i < keys.size(); ++i) {
    const absl::Status& status = statuses[i];
    if (status.ok() || ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) {
      if (!quiet) AddText(answer.append_child("Deleted"), "Key", keys[i]);
      continue;
    }
    pugi::xml_node error = answer.append_child("Error");
    AddText(error, "Key", keys[i]);
    AddText(error, "Code", ErrorOf(ToS3(status)).name);
    AddText(error, "Message", status.message());
  }
  return SendXml(call, ToText(document));
}

// --- copying --------------------------------------------------------------------------------------

absl::Status CopyObject(Call& call) {
  RETURN_IF_ERROR(CheckKey(call.name));
  RETURN_IF_ERROR(CheckObjectAcl(call.request, call.bucket));
  ASSIGN_OR_RETURN(const ObjectName from, ParseCopySource(call.request.Get("x-amz-copy-source")));
  RETURN_IF_ERROR(call.buckets.Find(from.bucket).status());
  const std::string source_key = absl::StrCat(from.bucket, "/", from.key);
  const bool replace =
      absl::EqualsIgnoreCase(call.request.Get("x-amz-metadata-directive"), "REPLACE");
  const bool new_tags =
      absl::EqualsIgnoreCase(call.request.Get("x-amz-tagging-directive"), "REPLACE");
  // The only storage class there is may be asked for anew, as rclone does.
  if (source_key == call.key() && !replace && !new_tags &&
      call.request.Get("x-amz-storage-class").empty()) {
    return MakeError(kInvalidRequest,
                     "an object can be copied onto itself only with other metadata");
  }
  client::PutOptions put;
  ASSIGN_OR_RETURN(put.if_generation_match, ExpectedGeneration(call));
  put.replicas = call.options.replicas;
  return AgainIfReplaced(call, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ObjectInfo object, call.client.Stat(source_key));
    RETURN_IF_ERROR(CheckConditions(call.request, object, /*is_read=*/false, "x-amz-copy-source-"));
    put.metadata.clear();
    if (replace) {
      ASSIGN_OR_RETURN(put.metadata, MetadataOf(call.request));
    }
    for (const v1::UserMetadata& entry : object.metadata()) {
      const bool of_bytes =
          entry.name() == kEtagName || ChecksumKindOfHeader(entry.name()).has_value();
      if (entry.name() == kTaggingName ? !new_tags : !replace || of_bytes) {
        SetPair(put.metadata, entry.name(), entry.value());
      }
    }
    if (new_tags) {
      SetPair(put.metadata, kTaggingName, std::string(call.request.Get(kTaggingName)));
    }
    SetPair(put.metadata, kPartsName, "");  // the copy is one piece
    SetPair(put.metadata, kPartSizesName, "");
    SetPair(put.metadata, kUploadName, "");
    ASSIGN_OR_RETURN(const auto source, call.client.OpenSource(object));
    ASSIGN_OR_RETURN(const auto result, call.client.Put(call.key(), *source, put));
    pugi::xml_document document;
    pugi::xml_node root = AddRoot(document, "CopyObjectResult");
    AddText(root, "ETag", Quoted(EtagOf(InfoOf(result, put.metadata))));
    AddText(root, "LastModified",
            XmlDate(static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()))));
    return SendXml(call, ToText(document));
  });
}

// --- tags -----------------------------------------------------------------------------------------

absl::Status ObjectTagging(Call& call) {
  ASSIGN_OR_RETURN(const v1::ObjectInfo object, call.client.Stat(call.key()));
  if (call.request.method == "GET") {
    pugi::xml_document document;
    pugi::xml_node set = AddRoot(document, "Tagging").append_child("TagSet");
    for (const absl::string_view pair :
         absl::StrSplit(MetadataOf(object, kTaggingName), '&', absl::SkipEmpty())) {
      const std::pair<absl::string_view, absl::string_view> parts =
          absl::StrSplit(pair, absl::MaxSplits('=', 1));
      pugi::xml_node tag = set.append_child("Tag");
      AddText(tag, "Key", UriDecode(parts.first, Plus::kIsSpace).value_or(""));
      AddText(tag, "Value", UriDecode(parts.second, Plus::kIsSpace).value_or(""));
    }
    return SendXml(call, ToText(document));
  }
  std::string tags;
  if (call.request.method == "PUT") {
    ASSIGN_OR_RETURN(tags, ReadTags(call));
  }
  RETURN_IF_ERROR(Rewrite(call, object, [&tags](client::MetadataPairs& metadata) {
    SetPair(metadata, kTaggingName, tags);
  }));
  return call.response.Send(call.request.method == "PUT" ? 200 : 204);
}

}  // namespace ballast::s3
