// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/version_requests.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/objects/object_attributes.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "replication/transfer/remote_store.h"
#include "s3/api/parameters.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {
namespace {

constexpr absl::Duration kRetentionMin = absl::Seconds(2);

std::string RetentionDate(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

absl::StatusOr<std::string> ReadLockDocument(Store& store, const StoreRequest& version,
                                             const char* subresource) {
  absl::StatusOr<StoreReply> reply = store.Call(version.With("GET", {{subresource, ""}}));
  const std::string code = ErrorCodeOf(reply.status());
  // The last two are SeaweedFS's.
  if (code == "NoSuchObjectLockConfiguration" || code == "NoSuchObjectLegalHold" ||
      code == "ObjectLockConfigurationNotFoundError") {
    return "";
  }
  RETURN_IF_ERROR(reply.status());
  return std::move(reply->body);
}

StoreRequest AttributeRequest(const StoreRequest& version, const char* subresource,
                              std::string document) {
  StoreRequest request = version.With("PUT", {{subresource, ""}});
  request.document = std::move(document);
  return request;
}

StoreRequest LegalHoldRequest(const StoreRequest& version, bool held) {
  return AttributeRequest(
      version, "legal-hold",
      absl::StrCat("<LegalHold><Status>", held ? "ON" : "OFF", "</Status></LegalHold>"));
}

StoreRequest RetentionRequest(const StoreRequest& version, std::string document, bool bypasses) {
  StoreRequest request = AttributeRequest(version, "retention", std::move(document));
  if (bypasses) request.headers["x-amz-bypass-governance-retention"] = "true";
  return request;
}

}  // namespace

bool IsCopiedHeader(absl::string_view name) {
  return AttributeOf(name).PassesAsIs(ObjectPath::kImport);
}

void VersionLock::SetRetention(std::string new_mode, absl::Time new_until) {
  if (new_until <= RealClock().WallNow() + kRetentionMin) return;
  mode = std::move(new_mode);
  until = absl::FromUnixMillis(absl::ToUnixMillis(new_until));
}

absl::StatusOr<Headers> CreationHeaders(const VersionAttributes& attributes, Encrypt encrypt) {
  Headers headers = attributes.description;
  headers.erase(kExtractHeader);
  if (!attributes.tags.empty()) headers[kTaggingName] = EncodeTags(attributes.tags);
  for (const auto& [name, value] : attributes.access) headers[name] = value;
  const VersionLock& lock = attributes.lock;
  if (!lock.mode.empty()) {
    headers["x-amz-object-lock-mode"] = lock.mode;
    headers["x-amz-object-lock-retain-until-date"] = RetentionDate(lock.until);
  }
  if (lock.held) headers["x-amz-object-lock-legal-hold"] = "ON";
  if (!attributes.encryption.empty()) RETURN_IF_ERROR(encrypt(attributes.encryption, headers));
  return headers;
}

void KeepTimeAndId(uint64_t modified_unix_ms, const std::string& version_id, Headers& headers) {
  headers[std::string(param::kImportedTime.name)] = absl::StrCat(modified_unix_ms);
  if (CanKeepVersionId(version_id)) headers[kVersionIdHeader] = version_id;
}

void KeepChecksum(const Headers& headers, bool keeps_parts, Upload& upload) {
  for (const auto& [name, value] : headers) {
    const std::optional<ChecksumKind> kind = ChecksumKindOfHeader(name);
    if (!kind.has_value()) continue;
    const bool is_composite = absl::StrContains(value, '-');
    // Only a CRC can be computed from those of the parts.
    if (is_composite ? keeps_parts : upload.parts.empty() || IsCrc(*kind)) {
      upload.checksum_kind = kind;
      upload.checksum = value;
    }
  }
}

void VerifyByCrc32c(uint32_t crc32c, Upload& upload) {
  upload.checksum_kind = ChecksumKind::kCrc32c;
  upload.checksum =
      absl::Base64Escape(absl::HexStringToBytes(absl::StrCat(absl::Hex(crc32c, absl::kZeroPad8))));
}

void SetRange(uint64_t offset, uint64_t size, StoreRequest& get) {
  get.headers["range"] = absl::StrCat("bytes=", offset, "-", offset + size - 1);
}

// Not from the headers of GET, which silently lack the lock if the key may not read it.
absl::StatusOr<VersionLock> ReadLock(Store& store, const StoreRequest& version) {
  ASSIGN_OR_RETURN(const std::string retention, ReadLockDocument(store, version, "retention"));
  ASSIGN_OR_RETURN(const std::string hold, ReadLockDocument(store, version, "legal-hold"));
  VersionLock lock;
  lock.held = RootText(hold, "Status") == "ON";
  const std::string mode = RootText(retention, "Mode");
  if (mode.empty()) return lock;
  absl::Time until;
  if (!absl::ParseTime(absl::RFC3339_full, RootText(retention, "RetainUntilDate"), &until,
                       nullptr)) {
    return absl::InvalidArgumentError("its retention has an invalid date");
  }
  lock.SetRetention(mode, until);
  return lock;
}

absl::StatusOr<Tags> ReadTags(Store& store, const StoreRequest& version) {
  const absl::StatusOr<StoreReply> reply = store.Call(version.With("GET", {{"tagging", ""}}));
  if (absl::IsUnimplemented(reply.status()) || ErrorCodeOf(reply.status()) == "NoSuchTagSet")
    return Tags();
  RETURN_IF_ERROR(reply.status());
  pugi::xml_document document;
  const auto root = ParseRoot(document, reply->body, "Tagging");
  if (!root.ok()) return absl::InvalidArgumentError("its tags are not a Tagging document");
  Tags tags;
  for (const pugi::xml_node tag : root->child("TagSet").children("Tag")) {
    tags[tag.child_value("Key")] = tag.child_value("Value");
  }
  return tags;
}

StoreRequest TagsRequest(const StoreRequest& copy, const Tags& tags) {
  return AttributeRequest(copy, "tagging", TaggingDocument(tags));
}

StoreRequest EndRetentionRequest(const StoreRequest& copy) {
  return RetentionRequest(copy, "<Retention/>", /*bypasses=*/true);
}

std::vector<StoreRequest> PlanLock(const StoreRequest& copy, const VersionLock& wanted,
                                   const VersionLock& found, bool releases_hold) {
  std::vector<StoreRequest> requests;
  const std::string mode = found.mode == "COMPLIANCE" ? found.mode : wanted.mode;
  if (!wanted.mode.empty() && (wanted.until > found.until || mode != found.mode)) {
    pugi::xml_document document;
    const pugi::xml_node root = AddRoot(document, "Retention");
    AddText(root, "Mode", mode);
    AddText(root, "RetainUntilDate", RetentionDate(std::max(wanted.until, found.until)));
    requests.push_back(RetentionRequest(copy, ToText(document), /*bypasses=*/mode != found.mode));
  }
  if (wanted.held != found.held && (wanted.held || releases_hold)) {
    requests.push_back(LegalHoldRequest(copy, wanted.held));
  }
  return requests;
}

}  // namespace ballast::s3::importer
