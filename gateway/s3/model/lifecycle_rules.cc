// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/lifecycle_rules.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

absl::Duration DaysOf(pugi::xml_node node, const char* name) {
  int64_t days = 0;
  return absl::SimpleAtoi(TextOf(node, name), &days) && days > 0 ? absl::Hours(24) * days
                                                                 : absl::InfiniteDuration();
}

// Without versions of objects there is nothing that these could do, and nothing left undone.
bool IsOfVersions(absl::string_view name) {
  return name == "NoncurrentVersionExpiration" || name == "NoncurrentVersionTransition";
}

}  // namespace

absl::Status CheckLifecycle(pugi::xml_node rules) {
  for (const pugi::xml_node rule : rules.children("Rule")) {
    if (TextOf(rule, "Status") != "Enabled") continue;
    for (const pugi::xml_node by : rule.child("Filter")) {
      if (absl::string_view(by.name()) != "Prefix") {
        return MakeError(
            kNotImplemented,
            absl::StrCat("rules choose objects by a prefix alone, not by ", by.name()));
      }
    }
    for (const pugi::xml_node part : rule) {
      const absl::string_view name = part.name();
      if (name == "Transition") {
        return MakeError(kNotImplemented, "there is one storage class, so rules cannot change it");
      }
      const char* const days = name == "Expiration"                       ? "Days"
                               : name == "AbortIncompleteMultipartUpload" ? "DaysAfterInitiation"
                                                                          : nullptr;
      if (days != nullptr && part.child(days) && DaysOf(part, days) == absl::InfiniteDuration()) {
        return MakeError(kInvalidArgument, absl::StrCat(days, " must be a number from 1"));
      }
      if (days == nullptr && !IsOfVersions(name) && name != "ID" && name != "Status" &&
          name != "Filter" && name != "Prefix") {
        return MakeError(kNotImplemented, absl::StrCat("rules have no ", name));
      }
    }
  }
  return absl::OkStatus();
}

std::vector<LifecycleRule> ParseLifecycle(absl::string_view rules) {
  std::vector<LifecycleRule> parsed;
  pugi::xml_document document;
  const auto root = ParseRoot(document, rules, "LifecycleConfiguration");
  if (!root.ok()) return parsed;
  for (const pugi::xml_node rule : root->children("Rule")) {
    const pugi::xml_node filter = rule.child("Filter");
    // Filters by anything else, such as tags, are not understood: such a rule removes nothing.
    bool understood = true;
    for (const pugi::xml_node by : filter) {
      understood &= absl::string_view(by.name()) == "Prefix";
    }
    if (TextOf(rule, "Status") != "Enabled" || !understood) continue;
    LifecycleRule one;
    // Either is there. With its white space: without it more objects would begin so.
    one.prefix =
        absl::StrCat(filter.child("Prefix").text().get(), rule.child("Prefix").text().get());
    one.object_age = DaysOf(rule.child("Expiration"), "Days");
    std::string error;
    if (const std::string date = TextOf(rule.child("Expiration"), "Date"); !date.empty()) {
      absl::ParseTime(absl::RFC3339_full, date, &one.object_date, &error);
    }
    one.upload_age = DaysOf(rule.child("AbortIncompleteMultipartUpload"), "DaysAfterInitiation");
    parsed.push_back(one);
  }
  return parsed;
}

}  // namespace ballast::s3
