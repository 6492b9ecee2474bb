// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/lifecycle_rules.h"

#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

constexpr size_t kLifecycleRulesMax = 1000;
constexpr size_t kRuleIdBytesMax = 255;

// Infinite if it is missing or invalid.
absl::Duration DaysOf(pugi::xml_node node, const char* name) {
  int32_t days = 0;
  return absl::SimpleAtoi(TextOf(node, name), &days) && days > 0 ? absl::Hours(24) * days
                                                                 : absl::InfiniteDuration();
}

// In the infinite future if it is missing or invalid.
absl::Time DateOf(pugi::xml_node expiration) {
  absl::Time date;
  const std::string text = TextOf(expiration, "Date");
  const bool valid = absl::ParseTime(absl::RFC3339_full, text, &date, nullptr);
  return valid && date >= absl::UnixEpoch() ? date : absl::InfiniteFuture();
}

absl::Time MidnightAfter(uint64_t unix_ms, absl::Duration age) {
  return absl::UnixEpoch() + absl::Ceil(absl::Milliseconds(unix_ms) + age, absl::Hours(24));
}

// The prefix that a rule selects, with its white space. Absent if it selects by anything else.
std::optional<std::string> PrefixOf(pugi::xml_node rule) {
  pugi::xml_node filter = rule.child("Filter");
  if (CheckChildren(filter, {"And/"}).ok()) filter = filter.child("And");
  if (!CheckChildren(filter, {"Prefix"}).ok()) return std::nullopt;
  return absl::StrCat(filter.child_value("Prefix"), rule.child_value("Prefix"));
}

absl::Status CheckFilter(pugi::xml_node rule) {
  const pugi::xml_node filter = rule.child("Filter");
  RETURN_IF_ERROR(CheckChildren(
      filter, {"Prefix", "Tag/", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "And/"}));
  RETURN_IF_ERROR(CheckChildren(
      filter.child("And"), {"Prefix", "*Tag/", "ObjectSizeGreaterThan", "ObjectSizeLessThan"}));
  if (filter && rule.child("Prefix")) {
    return MakeError(kMalformedXml, "a rule has a Filter or a Prefix, not both");
  }
  return filter.first_child() == filter.last_child()
             ? absl::OkStatus()
             : MakeError(kMalformedXml, "a Filter with several conditions needs And");
}

absl::Status CheckDays(pugi::xml_node action, const char* name) {
  return DaysOf(action, name) < absl::InfiniteDuration()
             ? absl::OkStatus()
             : MakeError(kInvalidArgument, absl::StrCat(name, " must be a positive integer"));
}

absl::Status CheckExpiration(pugi::xml_node expiration) {
  // ExpiredObjectAllVersions is MinIO's. Every object has one version here.
  RETURN_IF_ERROR(CheckChildren(
      expiration, {"Days", "Date", "ExpiredObjectDeleteMarker", "ExpiredObjectAllVersions"}));
  const std::string marker = TextOf(expiration, "ExpiredObjectDeleteMarker");
  const int times = !expiration.child("Days").empty() + !expiration.child("Date").empty();
  // Some tools send ExpiredObjectDeleteMarker=false with every rule.
  if (times + (marker == "true") > 1 || (times == 0 && marker != "true" && marker != "false")) {
    return MakeError(kMalformedXml,
                     "Expiration needs exactly one of Days, Date and ExpiredObjectDeleteMarker");
  }
  if (expiration.child("Date") && DateOf(expiration) == absl::InfiniteFuture()) {
    return MakeError(kMalformedXml, "Date must have the form 2030-01-01T00:00:00Z");
  }
  return expiration.child("Days") ? CheckDays(expiration, "Days") : absl::OkStatus();
}

absl::Status CheckLifecycleRule(pugi::xml_node rule) {
  // Without object versions, the actions on noncurrent ones have nothing to act on.
  RETURN_IF_ERROR(CheckChildren(
      rule, {"ID", "Status", "Filter/", "Prefix", "Expiration/", "AbortIncompleteMultipartUpload/",
             "*Transition/", "NoncurrentVersionExpiration/", "*NoncurrentVersionTransition/"}));
  const std::string status = TextOf(rule, "Status");
  if (status != "Enabled" && status != "Disabled") {
    return MakeError(kMalformedXml, "Status must be Enabled or Disabled");
  }
  RETURN_IF_ERROR(CheckFilter(rule));
  if (CheckChildren(rule, {"ID", "Status", "Filter/", "Prefix"}).ok()) {
    return MakeError(kInvalidRequest, "a rule needs at least one action");
  }
  if (const pugi::xml_node expiration = rule.child("Expiration")) {
    RETURN_IF_ERROR(CheckExpiration(expiration));
  }
  if (const pugi::xml_node abort = rule.child("AbortIncompleteMultipartUpload")) {
    RETURN_IF_ERROR(CheckChildren(abort, {"DaysAfterInitiation"}));
    RETURN_IF_ERROR(CheckDays(abort, "DaysAfterInitiation"));
  }
  if (status == "Disabled") return absl::OkStatus();
  if (!PrefixOf(rule).has_value()) {
    return MakeError(kNotImplemented, "rules can filter by prefix only, not by tag or size");
  }
  return rule.child("Transition")
             ? MakeError(kNotImplemented, "there is one storage class, so rules cannot change it")
             : absl::OkStatus();
}

template <typename TimeOf>
Expiry Earliest(absl::Span<const LifecycleRule> rules, TimeOf time_of) {
  Expiry earliest;
  for (const LifecycleRule& rule : rules) {
    if (const absl::Time time = time_of(rule); time < earliest.time) earliest = {time, rule.id};
  }
  return earliest;
}

}  // namespace

absl::Time LifecycleRule::ObjectExpiry(absl::string_view key, uint64_t modified_unix_ms) const {
  return absl::StartsWith(key, prefix)
             ? std::min(object_date, MidnightAfter(modified_unix_ms, object_age))
             : absl::InfiniteFuture();
}

absl::Time LifecycleRule::UploadExpiry(absl::string_view key, uint64_t begun_unix_ms) const {
  return absl::StartsWith(key, prefix) ? MidnightAfter(begun_unix_ms, upload_age)
                                       : absl::InfiniteFuture();
}

Expiry ObjectExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t modified_unix_ms) {
  return Earliest(
      rules, [&](const LifecycleRule& rule) { return rule.ObjectExpiry(key, modified_unix_ms); });
}

Expiry UploadExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t begun_unix_ms) {
  return Earliest(rules,
                  [&](const LifecycleRule& rule) { return rule.UploadExpiry(key, begun_unix_ms); });
}

absl::Status CheckLifecycle(pugi::xml_node rules) {
  // MinIO's clients send ExpiryUpdatedAt, a note for its replication.
  RETURN_IF_ERROR(CheckChildren(rules, {"*Rule/", "ExpiryUpdatedAt"}));
  std::set<std::string> ids;
  size_t count = 0;
  for (const pugi::xml_node rule : rules.children("Rule")) {
    RETURN_IF_ERROR(CheckLifecycleRule(rule));
    const std::string id = TextOf(rule, "ID");
    if (id.size() > kRuleIdBytesMax || (!id.empty() && !ids.insert(id).second)) {
      return MakeError(kInvalidArgument, "a rule's ID must be unique and at most 255 bytes long");
    }
    ++count;
  }
  return count >= 1 && count <= kLifecycleRulesMax
             ? absl::OkStatus()
             : MakeError(kMalformedXml, "a LifecycleConfiguration has 1 to 1000 rules");
}

// Does not call CheckLifecycle: earlier releases stored rules that it refuses, and they stay in force.
std::vector<LifecycleRule> ParseLifecycle(absl::string_view rules) {
  std::vector<LifecycleRule> parsed;
  if (rules.empty()) return parsed;
  pugi::xml_document document;
  const auto root = ParseRoot(document, rules, "LifecycleConfiguration");
  if (!root.ok()) return parsed;
  for (const pugi::xml_node rule : root->children("Rule")) {
    const std::optional<std::string> prefix = PrefixOf(rule);
    if (TextOf(rule, "Status") != "Enabled" || !prefix.has_value()) continue;
    parsed.push_back(
        {.prefix = *prefix,
         .object_age = DaysOf(rule.child("Expiration"), "Days"),
         .object_date = DateOf(rule.child("Expiration")),
         .upload_age = DaysOf(rule.child("AbortIncompleteMultipartUpload"), "DaysAfterInitiation"),
         .id = TextOf(rule, "ID")});
  }
  return parsed;
}

}  // namespace ballast::s3
