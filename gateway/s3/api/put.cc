// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/put.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/api/handlers.h"
#include "gateway/s3/api/notifications.h"
#include "gateway/s3/api/object_writes.h"
#include "gateway/s3/api/replicas.h"
#include "gateway/s3/api/versions.h"
#include "gateway/s3/http/uri_coding.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// An import has just listed the key. The commit enforces its condition, so a small body is not worth a lookup.
absl::StatusOr<Pin> PinOfPut(Call& call) {
  const Arguments& given = call.arguments;
  if (given.Has(param::kImportedTime) && given.Text(param::kIfNoneMatch) == "*" &&
      !given.Has(param::kIfMatch) && !given.Has(param::kIfNewest) &&
      call.request.content_length.value_or(UINT64_MAX) <= kBlockBytes) {
    return Pin{0, std::nullopt};
  }
  return CheckWriteConditions(call);
}

// Stores the request's content. Adds the response's headers, and returns the quoted ETag.
absl::StatusOr<std::string> StoreObject(Call& call, const ObjectName& name) {
  RETURN_IF_ERROR(CheckKey(name));
  client::PutOptions put;
  ASSIGN_OR_RETURN(const std::optional<DataKey> key, PrepareNewObject(call, name.key, put));
  ASSIGN_OR_RETURN(Content content, Content::Open(call, {key}));
  ASSIGN_OR_RETURN(const Pin pin, PinOfPut(call));
  pin.ApplyTo(put);
  if (!call.arguments.Has(param::kCiphertext)) {
    put.metadata_at_end = [&content] { return content.Metadata(); };
  }
  const auto stored = call.client.Put(KeyPrefixOf(name.bucket) + name.key, content.source(), put);
  RETURN_IF_ERROR(ExplainConflict(call, stored.status()));
  AddVersionId(call, stored->version_id);
  if (key.has_value()) DescribeEncryption(call, key->envelope);
  if (!call.bucket.rules->empty()) {
    if (key.has_value()) put.metadata.emplace_back(kEncryptionName, key->envelope);
    AddExpiration(call, name.key,
                  WrittenObject(put.metadata, stored->size_bytes, stored->version_id));
  }
  if (content.has_checksum()) call.response.AddHeader(kChecksumTypeName, kFullObject);
  return content.Describe(call.response);
}

absl::Status SendFormResponse(Call& call, const ObjectName& name, const std::string& etag) {
  absl::string_view redirect = call.arguments.Text(param::kFormRedirect);
  if (redirect.empty()) redirect = call.arguments.Text(param::kFormOldRedirect);
  if (!redirect.empty()) {
    const size_t fragment = std::min(redirect.find('#'), redirect.size());
    const absl::string_view url = redirect.substr(0, fragment);
    call.response.AddHeader(
        "Location", absl::StrCat(url, absl::StrContains(url, '?') ? "&" : "?",
                                 "bucket=", UriEncode(name.bucket, Slash::kEncoded),
                                 "&key=", UriEncode(name.key, Slash::kEncoded), "&etag=",
                                 UriEncode(etag, Slash::kEncoded), redirect.substr(fragment)));
    return call.response.Send(303);
  }
  const std::string url = UrlOf(call, name.key);
  call.response.AddHeader("Location", url);
  const absl::string_view status = call.arguments.Text(param::kFormStatus);
  if (status != "201") return call.response.Send(status == "200" ? 200 : 204);
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "PostResponse");
  root.remove_attribute("xmlns");  // Amazon sends none here
  AddText(root, "Location", url);
  AddText(root, "Bucket", name.bucket);
  AddText(root, "Key", name.key);
  AddText(root, "ETag", etag);
  return SendXml(call, ToText(document), 201);
}

}  // namespace

absl::StatusOr<std::optional<DataKey>> PrepareNewObject(Call& call, absl::string_view name,
                                                        client::PutOptions& put) {
  ASSIGN_OR_RETURN(put.metadata, NewObjectMetadata(call));
  ASSIGN_OR_RETURN(put.new_version, NewVersionOf(call, name));
  AddEventOrigin(call, put.new_version,
                 call.file != nullptr ? v1::EVENT_TYPE_POST : v1::EVENT_TYPE_UNSPECIFIED);
  ASSIGN_OR_RETURN(const client::MetadataPairs received, ReceivedCiphertextEntries(call));
  put.metadata.insert(put.metadata.end(), received.begin(), received.end());
  std::optional<DataKey> key;
  if (received.empty()) {
    ASSIGN_OR_RETURN(key, NewDataKey(call));
  }
  const bool encrypted = key.has_value() || !received.empty();
  put.replicas = call.options.replicas;
  put.guard = GuardOfContent(call, encrypted);
  put.may_compress = !encrypted;
  return key;
}

absl::Status PutObject(Call& call) {
  RETURN_IF_ERROR(StoreObject(call, call.name).status());
  return call.response.Send(200);
}

absl::Status PostObject(Call& call) {
  const ObjectName name{call.name.bucket, std::string(call.arguments.Text(param::kFormKey))};
  if (name.key.empty()) return MakeError(kInvalidArgument, "the form has no field 'key'");
  if (call.arguments.Has(param::kFormBucket) &&
      call.arguments.Text(param::kFormBucket) != name.bucket) {
    return MakeError(kInvalidArgument, "the field 'bucket' names another bucket than the URL");
  }
  ASSIGN_OR_RETURN(const std::string etag, StoreObject(call, name));
  return SendFormResponse(call, name, etag);
}

}  // namespace ballast::s3
