// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/buckets/edits.h"

#include <pugixml.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/crc32c.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/xml.h"
#include "tools/apply/bucket_documents.h"

namespace ballast::bucket_cli {
namespace {

// An id has at most 255 bytes, and is compared without the white space at its end.
std::string ExpiryRuleId(const std::string& prefix) {
  const std::string id = absl::StrCat("ballast-expiry", prefix.empty() ? "" : ":", prefix);
  const bool fits = id.size() <= 255 && absl::StripTrailingAsciiWhitespace(id) == id;
  return fits ? id : absl::StrCat("ballast-expiry#", absl::Hex(ComputeCrc32c(prefix).value));
}

void EditAction(pugi::xml_node rule, const char* name, const char* element,
                std::optional<uint64_t> days) {
  if (!days.has_value()) return;
  if (*days == 0) {
    rule.remove_child(name);
    return;
  }
  pugi::xml_node action = rule.child(name) ? rule.child(name) : rule.append_child(name);
  action.remove_child(element);
  s3::AddNumber(action, element, *days);
}

bool AppliesToPrefix(pugi::xml_node rule, const std::string& prefix) {
  const pugi::xml_node filter = rule.child("Filter");
  return s3::TextOf(rule, "Status") == "Enabled" && s3::CheckChildren(filter, {"Prefix"}).ok() &&
         (filter ? filter : rule).child_value("Prefix") == prefix;
}

}  // namespace

absl::StatusOr<Period> Period::Parse(absl::string_view what, absl::string_view text) {
  Period period;
  period.in_years = absl::ConsumeSuffix(&text, "y");
  if ((period.in_years || absl::ConsumeSuffix(&text, "d")) &&
      absl::SimpleAtoi(text, &period.count) && period.count > 0) {
    return period;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(what, " must be a positive number of days or years, such as 30d or 2y"));
}

std::string RetentionDocument(absl::string_view mode, Period period) {
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "ObjectLockConfiguration");
  s3::AddText(root, "ObjectLockEnabled", "Enabled");
  const pugi::xml_node retention = root.append_child("Rule").append_child("DefaultRetention");
  s3::AddText(retention, "Mode", absl::AsciiStrToUpper(mode));
  s3::AddNumber(retention, period.in_years ? "Years" : "Days", period.count);
  return s3::ToText(document);
}

std::string EditEncryption(const std::string& stored, absl::string_view mode,
                           const std::string& key) {
  if (mode == "off") return "";
  if (mode == "on" && !stored.empty()) return stored;
  return apply::WithDefaultEncryption(stored, mode == "sse-kms", key);
}

absl::StatusOr<std::string> EditTags(const std::string& stored, const s3::Tags& add,
                                     const std::vector<std::string>& remove) {
  pugi::xml_document document;
  const pugi::xml_node set = apply::LoadXml(document, stored).child("TagSet");
  ASSIGN_OR_RETURN(s3::Tags tags, s3::ParseTagSet(set, s3::kBucketTagsMax));
  for (const std::string& key : remove) {
    if (tags.erase(key) == 0) return absl::NotFoundError("the bucket has no tag '" + key + "'");
  }
  for (const auto& [key, value] : add) tags[key] = value;
  return tags.empty() ? "" : s3::TaggingDocument(tags);
}

absl::StatusOr<std::string> EditExpiry(const std::string& stored, const ExpiryChange& change) {
  pugi::xml_document document;
  pugi::xml_node root = stored.empty() ? s3::AddRoot(document, "LifecycleConfiguration")
                                       : apply::LoadXml(document, stored);
  const std::string id = ExpiryRuleId(change.prefix);
  pugi::xml_node rule =
      root.find_child([&id](pugi::xml_node one) { return one.child_value("ID") == id; });
  if (rule.empty()) {
    rule = root.append_child("Rule");
    s3::AddText(rule, "ID", id);
    s3::AddText(rule, "Status", "Enabled");
    s3::AddText(rule.append_child("Filter"), "Prefix", change.prefix);
  }
  if (!AppliesToPrefix(rule, change.prefix)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the lifecycle rule '", id,
        "' is disabled or has another filter; edit it with 'ballast bucket get' and 'set'"));
  }
  EditAction(rule, "Expiration", "Days", change.object_days);
  EditAction(rule, "NoncurrentVersionExpiration", "NoncurrentDays", change.old_version_days);
  EditAction(rule, "AbortIncompleteMultipartUpload", "DaysAfterInitiation", change.upload_days);
  if (s3::CheckChildren(rule, {"ID", "Status", "Filter/", "Prefix"}).ok()) root.remove_child(rule);
  return root.child("Rule") ? s3::ToText(document) : "";
}

}  // namespace ballast::bucket_cli
