// SPDX-License-Identifier: Apache-2.0
#include "s3/api/access/request_context.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/object_facts.h"
#include "catalog/policy/clients.h"
#include "catalog/protocol/xml.h"
#include "common/base/ip_network.h"
#include "s3/api/objects/versions.h"
#include "s3/http/forwarded.h"

namespace ballast::s3 {
namespace {

void AddSignatureKeys(const Call& call, iam::Context& context) {
  if (call.caller.anonymous()) return;
  const bool in_header = !call.received.Get("authorization").empty();
  context["s3:authtype"] = {call.file != nullptr ? "POST"
                            : in_header          ? "REST-HEADER"
                                                 : "REST-QUERY-STRING"};
  context["s3:signatureversion"] = {call.caller.signature_v2 ? "AWS" : "AWS4-HMAC-SHA256"};
  const int64_t age_ms =
      static_cast<int64_t>(call.begun_unix_ms) - absl::ToUnixMillis(call.caller.signed_at);
  context["s3:signatureage"] = {absl::StrCat(std::max<int64_t>(age_ms, 0))};
  const absl::string_view hash = call.received.Get(param::kContentSha256.name);
  context["s3:x-amz-content-sha256"] = {
      call.caller.chunks.has_value() && !hash.empty() ? std::string(hash) : "UNSIGNED-PAYLOAD"};
}

void AddClientKeys(const Request& request, iam::Context& context) {
  ClaimedClients clients = ClaimedClientsOf(request, iam::kClientAddressesMax + 1);
  if (clients.addresses.empty()) {
    if (!clients.plain || !request.over_tls) return;
    clients.addresses.emplace_back(SourceAddressOf(request));
  }
  context[iam::kClientAddressesKey] = std::move(clients.addresses);
  context[iam::kClientsSecureKey] = {request.over_tls && !clients.plain ? "true" : "false"};
}

}  // namespace

absl::string_view SourceAddressOf(const Request& request) { return AddressOfPeer(request.peer); }

void AddConnectionKeys(const Request& request, iam::Context& context) {
  if (const absl::string_view address = SourceAddressOf(request); !address.empty())
    context["aws:sourceip"] = {std::string(address)};
  context["aws:securetransport"] = {request.over_tls ? "true" : "false"};
  if (!request.tls_version.empty()) context["s3:tlsversion"] = {std::string(request.tls_version)};
  for (const auto& [key, header] :
       {std::pair("aws:referer", "referer"), std::pair("aws:useragent", "user-agent")}) {
    if (const auto value = request.Find(header)) context[key] = {std::string(*value)};
  }
  AddClientKeys(request, context);
}

iam::Context ContextOf(const Call& call) {
  iam::Context context;
  iam::AddTimeKeys(absl::FromUnixMillis(static_cast<int64_t>(call.begun_unix_ms)), context);
  AddConnectionKeys(call.received, context);
  AddSignatureKeys(call, context);
  context["s3:locationconstraint"] = {call.options.region};
  // Only parameters that the operation acts on, so that an ignored header satisfies no condition.
  const Arguments& given = call.arguments;
  for (const HeaderField& header : call.request.headers) {
    std::string key = absl::StrCat("s3:", header.name);
    if (!header.value.empty() && iam::IsHeaderKey(key))
      context[std::move(key)] = {std::string(header.value)};
  }
  for (const Parameter* parameter : {&param::kPrefix, &param::kDelimiter, &param::kMaxKeys}) {
    if (given.Has(*parameter))
      context[absl::StrCat("s3:", parameter->name)] = {std::string(given.Text(*parameter))};
  }
  // In one spelling, however the client encoded it, and with the bucket in place of a view of it.
  std::optional<uint64_t> version_id;
  if (const auto source = ParseCopySource(given.Text(param::kCopySource), &version_id);
      source.ok()) {
    const absl::StatusOr<Bucket> bucket =
        FindReadable(call.buckets, source->bucket, Freshness::kRecent);
    const std::string key =
        bucket.ok()
            ? ResolveKey(*call.dialect, call.client, *bucket, source->key).value_or(source->key)
            : source->key;
    context["s3:x-amz-copy-source"] = {
        absl::StrCat(bucket.ok() ? bucket->name : source->bucket, "/", key)};
  }
  AddLockKeys(RequestedLock(call).value_or(v1::ObjectLock()), call.begun_unix_ms, context);
  if (call.action.name == "s3:PutObject") {
    const bool prepares = call.subresource == "uploads" || given.Has(param::kPartNumber);
    context["s3:objectcreationoperation"] = {prepares ? "false" : "true"};
    AddRequestTags(RequestedTags(call), context);
  }
  return context;
}

Tags RequestedTags(const Call& call) {
  const Arguments& given = call.arguments;
  if (given.Has(param::kCopySource) && given.Text(param::kTaggingDirective) != "REPLACE") return {};
  const absl::string_view field = given.Text(param::kFormTagging);
  if (field.empty()) return ParseTagHeader(given.Text(param::kTagging)).value_or(Tags());
  pugi::xml_document document;
  const auto root = ParseRoot(document, field, "Tagging");
  return root.ok() ? ParseTagging(*root, kObjectTagsMax).value_or(Tags()) : Tags();
}

void AddLockKeys(const v1::ObjectLock& lock, uint64_t now_unix_ms, iam::Context& context) {
  if (lock.legal_hold() != v1::LEGAL_HOLD_UNSPECIFIED) {
    context["s3:object-lock-legal-hold"] = {std::string(LegalHoldText(lock.legal_hold()))};
  }
  const v1::Retention& retention = lock.retention();
  if (retention.mode() == v1::RETENTION_MODE_UNSPECIFIED) return;
  constexpr uint64_t kDayMs = uint64_t{24} * 3600 * 1000;
  context["s3:object-lock-mode"] = {std::string(ModeText(retention.mode()))};
  context["s3:object-lock-retain-until-date"] = {XmlDate(retention.until_unix_ms())};
  context["s3:object-lock-remaining-retention-days"] = {
      absl::StrCat(CeilDiv(retention.until_unix_ms() - now_unix_ms, kDayMs))};
}

void AddRequestTags(const Tags& tags, iam::Context& context) {
  iam::AddTagKeys(iam::kRequestTagPrefix, tags, context);
  for (const auto& [name, value] : tags) context["s3:requestobjecttagkeys"].push_back(name);
}

}  // namespace ballast::s3
