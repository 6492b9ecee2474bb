// SPDX-License-Identifier: Apache-2.0
#include "gateway/transfer/tags_and_locks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/model/xml.h"
#include "gateway/transfer/remote_store.h"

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

}  // namespace

void VersionLock::SetRetention(std::string new_mode, absl::Time new_until) {
  if (new_until <= RealClock().WallNow() + kRetentionMin) return;
  mode = std::move(new_mode);
  until = absl::FromUnixMillis(absl::ToUnixMillis(new_until));
}

void VersionLock::AddTo(Headers& headers) const {
  if (!mode.empty()) {
    headers["x-amz-object-lock-mode"] = mode;
    headers["x-amz-object-lock-retain-until-date"] = RetentionDate(until);
  }
  if (held) headers["x-amz-object-lock-legal-hold"] = "ON";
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

std::optional<StoreRequest> PlanRetention(const StoreRequest& version, const VersionLock& wanted,
                                          const VersionLock& found) {
  const std::string mode = found.mode == "COMPLIANCE" ? found.mode : wanted.mode;
  if (wanted.mode.empty() || (wanted.until <= found.until && mode == found.mode))
    return std::nullopt;
  pugi::xml_document document;
  const pugi::xml_node root = AddRoot(document, "Retention");
  AddText(root, "Mode", mode);
  AddText(root, "RetainUntilDate", RetentionDate(std::max(wanted.until, found.until)));
  StoreRequest request = AttributeRequest(version, "retention", ToText(document));
  if (mode != found.mode) request.headers["x-amz-bypass-governance-retention"] = "true";
  return request;
}

}  // namespace ballast::s3::importer
