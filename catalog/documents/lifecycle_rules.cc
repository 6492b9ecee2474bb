// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/lifecycle_rules.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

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

absl::Status ParseSize(pugi::xml_node filter, const char* name, std::optional<uint64_t>& size) {
  return filter.child(name).empty() || absl::SimpleAtoi(TextOf(filter, name), &size.emplace())
             ? absl::OkStatus()
             : MakeError(kInvalidArgument, absl::StrCat(name, " must be a number of bytes"));
}

// A rule with only what it selects. The prefix and the tags keep their white space.
absl::StatusOr<LifecycleRule> ParseFilter(pugi::xml_node rule) {
  pugi::xml_node filter = rule.child("Filter");
  if (CheckChildren(filter, {"And/"}).ok()) filter = filter.child("And");
  RETURN_IF_ERROR(
      CheckChildren(filter, {"Prefix", "*Tag/", "ObjectSizeGreaterThan", "ObjectSizeLessThan"}));
  LifecycleRule parsed{.prefix =
                           absl::StrCat(filter.child_value("Prefix"), rule.child_value("Prefix"))};
  for (const pugi::xml_node tag : filter.children("Tag")) {
    RETURN_IF_ERROR(CheckChildren(tag, {"Key", "Value"}));
    if (*tag.child_value("Key") == '\0' ||
        !parsed.tags.emplace(tag.child_value("Key"), tag.child_value("Value")).second) {
      return MakeError(kInvalidRequest, "each Tag of a filter needs a Key of its own");
    }
  }
  RETURN_IF_ERROR(ParseSize(filter, "ObjectSizeGreaterThan", parsed.size_above));
  RETURN_IF_ERROR(ParseSize(filter, "ObjectSizeLessThan", parsed.size_below));
  if (parsed.size_below.has_value() && *parsed.size_below <= parsed.size_above.value_or(0)) {
    return MakeError(kInvalidRequest, "ObjectSizeLessThan must be above ObjectSizeGreaterThan");
  }
  return parsed;
}

absl::Status ParseNoncurrent(pugi::xml_node action, LifecycleRule& rule) {
  if (!action) return absl::OkStatus();
  RETURN_IF_ERROR(CheckChildren(action, {"NoncurrentDays", "NewerNoncurrentVersions"}));
  uint32_t kept = 0;
  if (action.child("NewerNoncurrentVersions") &&
      (!absl::SimpleAtoi(TextOf(action, "NewerNoncurrentVersions"), &kept) ||
       kept > kNewerNoncurrentMax)) {
    return MakeError(kInvalidArgument, "NewerNoncurrentVersions must be at most 100");
  }
  // MinIO's clients may give only the count.
  const absl::Duration age = kept > 0 && !action.child("NoncurrentDays")
                                 ? absl::ZeroDuration()
                                 : DaysOf(action, "NoncurrentDays");
  if (age == absl::InfiniteDuration()) {
    return MakeError(kInvalidArgument, "NoncurrentDays must be a positive integer");
  }
  rule.noncurrent_age = age;
  rule.noncurrent_kept = kept;
  return absl::OkStatus();
}

// Clients omit a number of 0, or send it beside a date.
absl::StatusOr<Transition> ParseTransition(pugi::xml_node action) {
  Transition parsed{.of_noncurrent = absl::string_view(action.name()) != "Transition"};
  const char* const days_name = parsed.of_noncurrent ? "NoncurrentDays" : "Days";
  RETURN_IF_ERROR(CheckChildren(
      action,
      {"StorageClass", days_name, parsed.of_noncurrent ? "NewerNoncurrentVersions" : "Date"}));
  parsed.to = StorageClassNamed(TextOf(action, "StorageClass"));
  if (parsed.to == StorageClass::kStandard) {
    return MakeError(
        kInvalidStorageClass,
        absl::StrCat("a transition needs one of the storage classes ",
                     absl::StrJoin(absl::MakeSpan(kStorageClassNames).subspan(1), ", ")));
  }
  int32_t days = 0;
  if (action.child(days_name) &&
      (!absl::SimpleAtoi(TextOf(action, days_name), &days) || days < 0)) {
    return MakeError(kInvalidArgument, absl::StrCat(days_name, " must be 0 or more"));
  }
  if (action.child("NewerNoncurrentVersions") &&
      (!absl::SimpleAtoi(TextOf(action, "NewerNoncurrentVersions"), &parsed.noncurrent_kept) ||
       parsed.noncurrent_kept > kNewerNoncurrentMax)) {
    return MakeError(kInvalidArgument, "NewerNoncurrentVersions must be at most 100");
  }
  parsed.date = DateOf(action);
  if (!action.child("Date")) {
    parsed.age = absl::Hours(24) * days;
  } else if (days > 0 || parsed.date == absl::InfiniteFuture()) {
    return MakeError(kMalformedXml,
                     "a Transition has Days, or a Date such as 2030-01-01T00:00:00Z");
  }
  return parsed;
}

bool FiltersByPrefixOnly(const LifecycleRule& rule) {
  return rule.tags.empty() && !rule.size_above.has_value() && !rule.size_below.has_value();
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
  // ExpiredObjectAllVersions is MinIO's.
  RETURN_IF_ERROR(CheckChildren(
      expiration, {"Days", "Date", "ExpiredObjectDeleteMarker", "ExpiredObjectAllVersions"}));
  const std::string marker = TextOf(expiration, "ExpiredObjectDeleteMarker");
  const int times = !expiration.child("Days").empty() + !expiration.child("Date").empty();
  // Some tools send ExpiredObjectDeleteMarker=false with every rule.
  if (times + (marker == "true") > 1 || (times == 0 && marker != "true" && marker != "false")) {
    return MakeError(kMalformedXml,
                     "Expiration needs exactly one of Days, Date and ExpiredObjectDeleteMarker");
  }
  if (TextOf(expiration, "ExpiredObjectAllVersions") == "true" && !expiration.child("Days")) {
    return MakeError(kMalformedXml, "ExpiredObjectAllVersions needs Days");
  }
  if (expiration.child("Date") && DateOf(expiration) == absl::InfiniteFuture()) {
    return MakeError(kMalformedXml, "Date must have the form 2030-01-01T00:00:00Z");
  }
  return expiration.child("Days") ? CheckDays(expiration, "Days") : absl::OkStatus();
}

bool TransitionsNoncurrent(pugi::xml_node rule) {
  return TextOf(rule, "Status") == "Enabled" && rule.child("NoncurrentVersionTransition");
}

absl::Status CheckLifecycleRule(pugi::xml_node rule, pugi::xml_node stored) {
  RETURN_IF_ERROR(CheckChildren(
      rule, {"ID", "Status", "Filter/", "Prefix", "Expiration/", "AbortIncompleteMultipartUpload/",
             "*Transition/", "NoncurrentVersionExpiration/", "*NoncurrentVersionTransition/"}));
  const std::string status = TextOf(rule, "Status");
  if (status != "Enabled" && status != "Disabled") {
    return WithCause(MakeError(kMalformedXml, "Status must be Enabled or Disabled"), "status");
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
  ASSIGN_OR_RETURN(LifecycleRule parsed, ParseFilter(rule));
  RETURN_IF_ERROR(ParseNoncurrent(rule.child("NoncurrentVersionExpiration"), parsed));
  if (!parsed.tags.empty() &&
      TextOf(rule.child("Expiration"), "ExpiredObjectDeleteMarker") == "true") {
    return MakeError(kInvalidRequest,
                     "ExpiredObjectDeleteMarker cannot be combined with a tag filter");
  }
  if (!FiltersByPrefixOnly(parsed) && rule.child("AbortIncompleteMultipartUpload")) {
    return MakeError(kInvalidRequest,
                     "AbortIncompleteMultipartUpload cannot be combined with a tag or size filter");
  }
  const bool is_stored = absl::c_any_of(stored.children("Rule"), [&](pugi::xml_node old) {
    return TransitionsNoncurrent(old) && TextOf(old, "ID") == TextOf(rule, "ID");
  });
  for (const pugi::xml_node action : rule.children("Transition")) {
    RETURN_IF_ERROR(ParseTransition(action).status());
  }
  for (const pugi::xml_node action : rule.children("NoncurrentVersionTransition")) {
    if (!is_stored) RETURN_IF_ERROR(ParseTransition(action).status());
  }
  return absl::OkStatus();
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

absl::Time Transition::TimeFor(uint64_t since_unix_ms) const {
  return age == absl::ZeroDuration() ? absl::InfinitePast()
                                     : std::min(date, MidnightAfter(since_unix_ms, age));
}

bool LifecycleRule::Selects(absl::string_view key, const FilterFacts& facts) const {
  if (!absl::StartsWith(key, prefix) ||
      (size_above.has_value() && facts.size_bytes <= *size_above) ||
      (size_below.has_value() && facts.size_bytes >= *size_below)) {
    return false;
  }
  return std::includes(facts.tags.begin(), facts.tags.end(), tags.begin(), tags.end());
}

absl::Time LifecycleRule::NoncurrentExpiry(absl::string_view key, uint64_t noncurrent_unix_ms,
                                           const FilterFacts& facts) const {
  return Selects(key, facts) ? MidnightAfter(noncurrent_unix_ms, noncurrent_age)
                             : absl::InfiniteFuture();
}

absl::Time LifecycleRule::ObjectExpiry(absl::string_view key, uint64_t modified_unix_ms,
                                       const FilterFacts& facts) const {
  return Selects(key, facts) ? std::min(object_date, MidnightAfter(modified_unix_ms, object_age))
                             : absl::InfiniteFuture();
}

absl::Time LifecycleRule::UploadExpiry(absl::string_view key, uint64_t begun_unix_ms) const {
  return absl::StartsWith(key, prefix) ? MidnightAfter(begun_unix_ms, upload_age)
                                       : absl::InfiniteFuture();
}

Expiry ObjectExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t modified_unix_ms, const FilterFacts& facts) {
  return Earliest(rules, [&](const LifecycleRule& rule) {
    return rule.ObjectExpiry(key, modified_unix_ms, facts);
  });
}

Expiry UploadExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t begun_unix_ms) {
  return Earliest(rules,
                  [&](const LifecycleRule& rule) { return rule.UploadExpiry(key, begun_unix_ms); });
}

absl::Status CheckLifecycle(pugi::xml_node rules, absl::string_view stored) {
  pugi::xml_document document;
  const pugi::xml_node stored_rules =
      ParseRoot(document, stored, "LifecycleConfiguration").value_or(pugi::xml_node());
  // MinIO's clients send ExpiryUpdatedAt, a note for its replication.
  RETURN_IF_ERROR(CheckChildren(rules, {"*Rule/", "ExpiryUpdatedAt"}));
  std::set<std::string> ids;
  size_t count = 0;
  for (const pugi::xml_node rule : rules.children("Rule")) {
    RETURN_IF_ERROR(CheckLifecycleRule(rule, stored_rules));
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
    absl::StatusOr<LifecycleRule> one = ParseFilter(rule);
    if (TextOf(rule, "Status") != "Enabled" || !one.ok()) continue;
    const pugi::xml_node expiration = rule.child("Expiration");
    one->object_age = DaysOf(expiration, "Days");
    one->object_date = DateOf(expiration);
    one->removes_sole_markers = TextOf(expiration, "ExpiredObjectDeleteMarker") == "true";
    one->expires_all_versions = TextOf(expiration, "ExpiredObjectAllVersions") == "true" &&
                                one->object_age != absl::InfiniteDuration();
    if (FiltersByPrefixOnly(*one)) {
      one->upload_age = DaysOf(rule.child("AbortIncompleteMultipartUpload"), "DaysAfterInitiation");
    }
    one->id = TextOf(rule, "ID");
    ParseNoncurrent(rule.child("NoncurrentVersionExpiration"), *one).IgnoreError();
    for (const char* name : {"Transition", "NoncurrentVersionTransition"}) {
      for (const pugi::xml_node action : rule.children(name)) {
        if (const auto found = ParseTransition(action); found.ok())
          one->transitions.push_back(*found);
      }
    }
    parsed.push_back(*std::move(one));
  }
  return parsed;
}

}  // namespace ballast::s3
