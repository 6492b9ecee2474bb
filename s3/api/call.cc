// SPDX-License-Identifier: Apache-2.0
#include "s3/api/call.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/acl.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/objects/key.h"
#include "s3/api/buckets/settings.h"
#include "s3/body/payload.h"

namespace ballast::s3 {
namespace {

absl::Status DocumentTooLarge(size_t bytes_max) {
  return WithElement(
      MakeError(kEntityTooLarge, absl::StrCat("the document has more than ", bytes_max, " bytes")),
      "MaxSizeAllowed", absl::StrCat(bytes_max));
}

bool HasInvalidUtf8(pugi::xml_node node) {
  for (const pugi::xml_attribute attribute : node.attributes()) {
    if (!IsValidUtf8(attribute.name()) || !IsValidUtf8(attribute.value())) return true;
  }
  return !IsValidUtf8(node.name()) || !IsValidUtf8(node.value());
}

absl::Status CheckNodeCount(absl::string_view text) {
  if (CountXmlNodes(text) <= kXmlNodesMax) return absl::OkStatus();
  return MakeError(kMalformedXml, absl::StrCat("the document has more than ", kXmlNodesMax,
                                               " elements, attributes and texts"));
}

absl::Status CheckDocumentUtf8(const pugi::xml_document& document) {
  return document.find_node(HasInvalidUtf8).empty()
             ? absl::OkStatus()
             : MakeError(kMalformedXml, "the document is not valid UTF-8");
}

}  // namespace

absl::StatusOr<std::string> ResolveKey(const Dialect& dialect, client::Client& client,
                                       const Bucket& bucket, const std::string& key) {
  const std::optional<std::string> alias = dialect.AliasOf(key);
  if (!alias.has_value()) return key;
  const client::ListOptions list{.prefix = KeyPrefixOf(bucket.name) + key, .limit = 1};
  if (list.prefix.size() > kKeyBytesMax) return key;
  ASSIGN_OR_RETURN(const auto page, client::Versions(client).List(list));
  return !page.objects.empty() && page.objects.front().key() == list.prefix ? key : *alias;
}

absl::StatusOr<std::optional<ChecksumKind>> RequestedChecksum(const Call& call) {
  absl::string_view algorithm = call.arguments.Text(param::kChecksumAlgorithm);
  if (algorithm.empty()) algorithm = call.arguments.Text(param::kSdkChecksumAlgorithm);
  const std::optional<ChecksumKind> kind = ChecksumKindOfAlgorithm(algorithm);
  if (kind.has_value() || algorithm.empty()) return kind;
  return MakeError(kInvalidRequest, absl::StrCat("unknown checksum algorithm '", algorithm, "'"));
}

absl::StatusOr<std::string> ReadDocument(Call& call, size_t bytes_max) {
  RETURN_IF_ERROR(RequestedChecksum(call).status());
  ASSIGN_OR_RETURN(const auto payload, Payload::Open(call.request, call.caller));
  const uint64_t bytes = payload->length().value_or(0);
  if (bytes > bytes_max) return DocumentTooLarge(bytes_max);
  return ReadAll(*payload, bytes_max, bytes);
}

absl::StatusOr<pugi::xml_document> ReadXml(Call& call, const char* root, bool optional) {
  ASSIGN_OR_RETURN(const std::string text, ReadDocument(call, kXmlBytesMax));
  if (optional && absl::StripAsciiWhitespace(text).empty()) return pugi::xml_document();
  return ParseXml(text, root);
}

absl::StatusOr<std::string> ReadXmlText(Call& call, const char* root) {
  ASSIGN_OR_RETURN(const pugi::xml_document document, ReadXml(call, root));
  return ToText(document);
}

absl::StatusOr<pugi::xml_node> ReadXmlList(Call& call, XmlList& list, const char* root) {
  ASSIGN_OR_RETURN(list.text, ReadDocument(call, kXmlListBytesMax));
  RETURN_IF_ERROR(CheckNodeCount(list.text));
  RETURN_IF_ERROR(ParseRootInPlace(list.document, list.text, root).status());
  RETURN_IF_ERROR(CheckDocumentUtf8(list.document));
  return list.document.document_element();
}

absl::StatusOr<pugi::xml_document> ParseXml(absl::string_view text, const char* root) {
  RETURN_IF_ERROR(CheckNodeCount(text));
  pugi::xml_document document;
  RETURN_IF_ERROR(ParseRoot(document, text, root).status());
  RETURN_IF_ERROR(CheckDocumentUtf8(document));
  // Escaping can make it several times as long.
  if (TextBytesOf(document) > kXmlBytesMax) return DocumentTooLarge(kXmlBytesMax);
  return document;
}

absl::Status SendXml(Call& call, const std::string& text, int status) {
  call.response.AddHeader("Content-Type", "application/xml");
  return call.response.Send(status, text);
}

absl::Status StoreSetting(Call& call, BucketSetting setting, const std::string& text) {
  return call.buckets.TryChange(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.*setting = text;
    return absl::OkStatus();
  });
}

void AddChecksums(pugi::xml_node node, const client::MetadataPairs& checksums,
                  absl::string_view type) {
  for (const auto& [name, value] : checksums) AddText(node, ChecksumElement(name).c_str(), value);
  if (!type.empty()) AddText(node, "ChecksumType", type);
}

absl::Status CheckExpectedOwner(const Arguments& arguments, const Parameter& parameter,
                                const Bucket& bucket) {
  const absl::string_view owner = arguments.Text(parameter);
  return owner.empty() || owner == iam::NameOfAccount(OwnerOf(bucket))
             ? absl::OkStatus()
             : MakeError(kAccessDenied, "access denied: the bucket has another owner");
}

void AddOwner(const Call& call, pugi::xml_node node, absl::string_view account,
              const char* element) {
  const std::string shown = call.rights.ShownAccount(account);
  AddAccount(node, element, shown, call.rights.DisplayName(shown));
}

void AddExpiration(Call& call, absl::string_view key, const v1::ObjectInfo& object) {
  if (call.bucket.rules->empty() || object.noncurrent_unix_ms() != 0 ||
      call.bucket.through != nullptr) {
    return;
  }
  const Expiry expiry =
      ObjectExpiry(*call.bucket.rules, key, object.modified_unix_ms(),
                   {PlainSizeOf(object), DecodeTags(MetadataOf(object, kTaggingName))});
  if (expiry.time == absl::InfiniteFuture()) return;
  call.response.AddHeader(
      "x-amz-expiration",
      absl::StrCat("expiry-date=\"", HttpDate(absl::ToUnixMillis(expiry.time)), "\", rule-id=\"",
                   UriEncode(expiry.rule_id, Slash::kEncoded), "\""));
}

std::string UrlOf(const Call& call, absl::string_view key) {
  const absl::string_view host = call.origin.substr(call.origin.find("://") + 3);
  const bool in_host = !BucketOfHost(host, call.options.domains).empty();
  return absl::StrCat(call.origin, "/", in_host ? "" : call.name.bucket + "/",
                      UriEncode(key, Slash::kKept));
}

uint64_t NowUnixMs() { return static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())); }

}  // namespace ballast::s3
