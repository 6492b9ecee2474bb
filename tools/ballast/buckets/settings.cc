// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/buckets/settings.h"

#include <iterator>
#include <pugixml.hpp>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/policy/policy.h"
#include "gateway/transfer/setting_documents.h"
#include "tools/apply/bucket_documents.h"

namespace ballast::bucket_cli {
namespace {

using s3::TextOf;
using Phrases = std::vector<std::string>;

constexpr Setting kSettings[] = {
    {"versioning", "versioning", "VersioningConfiguration", nullptr},
    {"lock", "object-lock", "ObjectLockConfiguration", nullptr},
    {"encryption", "encryption", "ServerSideEncryptionConfiguration"},
    {"lifecycle", "lifecycle", "LifecycleConfiguration"},
    {"tags", "tagging", "Tagging"},
    {"policy", "policy", nullptr},
    {"acl", "acl", "AccessControlPolicy", nullptr},
    {"public-access-block", "publicAccessBlock", "PublicAccessBlockConfiguration"},
    {"ownership", "ownershipControls", "OwnershipControls"},
    {"cors", "cors", "CORSConfiguration"},
    {"website", "website", "WebsiteConfiguration"},
    {"events", "notification", "NotificationConfiguration", "<NotificationConfiguration/>"},
    {"replication", "replication", "ReplicationConfiguration"},
};

constexpr std::pair<const char*, const char*> kPublicModes[] = {
    {"read", "read objects"},
    {"download", "list and read objects"},
    {"upload", "write and delete objects"},
    {"public", "list, read, write and delete objects"},
};

std::string JoinOrNone(const Phrases& phrases, absl::string_view separator = ", ") {
  return phrases.empty() ? "none" : absl::StrJoin(phrases, separator);
}

std::string CountChildren(pugi::xml_node node, const char* child, absl::string_view noun) {
  const auto children = node.children(child);
  const auto count = std::distance(children.begin(), children.end());
  return count == 0 ? "none" : absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

// Adds a phrase if the element at `path` exists.
void AddPhrase(Phrases& phrases, pugi::xml_node node, const char* path, absl::string_view before,
               absl::string_view after = "") {
  const absl::string_view text = node.first_element_by_path(path).child_value();
  if (!text.empty()) phrases.push_back(absl::StrCat(before, text, after));
}

Phrases TagPhrases(pugi::xml_node parent) {
  Phrases phrases;
  for (const pugi::xml_node tag : parent.children("Tag")) {
    phrases.push_back(absl::StrCat(tag.child_value("Key"), "=", tag.child_value("Value")));
  }
  return phrases;
}

std::string SummarizeRule(pugi::xml_node rule) {
  pugi::xml_node filter = rule.child("Filter") ? rule.child("Filter") : rule;
  if (filter.child("And")) filter = filter.child("And");
  Phrases scope = TagPhrases(filter);
  AddPhrase(scope, filter, "Prefix", "prefix '", "'");
  AddPhrase(scope, filter, "ObjectSizeGreaterThan", "above ", " bytes");
  AddPhrase(scope, filter, "ObjectSizeLessThan", "below ", " bytes");
  if (TextOf(rule, "Status") != "Enabled") scope.emplace_back("disabled");
  const pugi::xml_node expiration = rule.child("Expiration");
  const bool takes_all = TextOf(expiration, "ExpiredObjectAllVersions") == "true";
  Phrases actions;
  AddPhrase(actions, expiration, "Days", "objects after ", takes_all ? "d with all versions" : "d");
  AddPhrase(actions, expiration, "Date", "objects from ");
  if (TextOf(expiration, "ExpiredObjectDeleteMarker") == "true") {
    actions.emplace_back("delete markers without versions");
  }
  const pugi::xml_node old = rule.child("NoncurrentVersionExpiration");
  Phrases limits;
  AddPhrase(limits, old, "NewerNoncurrentVersions", "beyond the newest ");
  AddPhrase(limits, old, "NoncurrentDays", "after ", "d");
  if (!limits.empty()) actions.push_back("old versions " + absl::StrJoin(limits, " "));
  AddPhrase(actions, rule, "AbortIncompleteMultipartUpload/DaysAfterInitiation",
            "open uploads after ", "d");
  return absl::StrCat("deletes ", JoinOrNone(actions),
                      scope.empty() ? "" : absl::StrCat(" (", JoinOrNone(scope), ")"));
}

std::string SummarizeLock(pugi::xml_node root) {
  const pugi::xml_node retention = root.child("Rule").child("DefaultRetention");
  if (retention.empty()) return root.empty() ? "off" : "on, no default retention";
  return absl::StrCat(
      "on, default retention ", absl::AsciiStrToLower(TextOf(retention, "Mode")), " ",
      retention.child("Days") ? TextOf(retention, "Days") + "d" : TextOf(retention, "Years") + "y");
}

std::string SummarizeEncryption(const std::string& document) {
  if (document.empty()) return "off";
  const auto setting = s3::EncryptionSetting::Load(document);
  return absl::StrCat(setting.uses_kms ? "sse-kms" : "sse-s3",
                      setting.key_id.empty() ? "" : " with key ", setting.key_id,
                      setting.blocks_customer_keys ? ", SSE-C blocked" : "");
}

Phrases GrantPhrases(pugi::xml_node acl) {
  Phrases phrases;
  for (const pugi::xml_node grant : acl.child("AccessControlList")) {
    const pugi::xml_node grantee = grant.child("Grantee");
    const std::string uri = TextOf(grantee, "URI");
    phrases.push_back(absl::StrCat(TextOf(grant, "Permission"), " for ",
                                   uri.substr(uri.rfind('/') + 1), TextOf(grantee, "ID"),
                                   TextOf(grantee, "EmailAddress")));
  }
  return phrases;
}

}  // namespace

absl::Span<const Setting> Settings() { return kSettings; }

std::string SettingNames() {
  return absl::StrJoin(kSettings, ", ",
                       [](std::string* out, const Setting& one) { *out += one.name; });
}

absl::StatusOr<Setting> FindSetting(absl::string_view name) {
  for (const Setting& setting : kSettings) {
    if (name == setting.name || name == setting.subresource) return setting;
  }
  return absl::InvalidArgumentError(absl::StrCat("SETTING must be one of ", SettingNames(),
                                                 "; the others have their own subcommands"));
}

std::string Summarize(const Setting& setting, const std::string& document) {
  const absl::string_view name = setting.name;
  if (name == "policy") return document.empty() ? "none" : "set";
  if (name == "encryption") return SummarizeEncryption(document);
  pugi::xml_document xml;
  const pugi::xml_node root = apply::LoadXml(xml, document);
  if (name == "versioning") {
    return root.child("Status") ? absl::AsciiStrToLower(TextOf(root, "Status")) : "off";
  }
  if (name == "lock") return SummarizeLock(root);
  if (name == "tags") return JoinOrNone(TagPhrases(root.child("TagSet")));
  if (name == "acl") return JoinOrNone(GrantPhrases(root));
  if (name == "cors") return CountChildren(root, "CORSRule", "rule");
  if (name == "events") return CountChildren(root, "QueueConfiguration", "rule");
  if (name == "replication") return CountChildren(root, "Rule", "rule");
  Phrases phrases;
  if (name == "lifecycle") {
    for (const pugi::xml_node rule : root.children("Rule")) phrases.push_back(SummarizeRule(rule));
    return JoinOrNone(phrases, "; ");
  }
  if (name == "website") {
    AddPhrase(phrases, root, "IndexDocument/Suffix", "index ");
    AddPhrase(phrases, root, "ErrorDocument/Key", "error page ");
    AddPhrase(phrases, root, "RedirectAllRequestsTo/HostName", "redirects to ");
  } else if (name == "ownership") {
    AddPhrase(phrases, root, "Rule/ObjectOwnership", "");
  } else {
    for (const pugi::xml_node flag : root) {
      if (flag.text().as_bool()) phrases.emplace_back(flag.name());
    }
  }
  return JoinOrNone(phrases);
}

std::string PublicModeOf(const std::string& bucket, const std::string& policy) {
  if (policy.empty()) return "off";
  for (const auto& [mode, rights] : kPublicModes) {
    if (s3::importer::IsSameSetting(policy, apply::AnonymousPolicy(bucket, mode))) return mode;
  }
  return "";
}

bool IsPublicPolicy(const std::string& bucket, const std::string& policy) {
  if (policy.empty()) return false;
  const absl::StatusOr<s3::iam::Policy> parsed = s3::iam::ParsePolicy(policy, bucket);
  if (!parsed.ok()) return true;  // it must not be reported as private
  // Also with a condition, such as on the source address, that keeps S3 from calling it public.
  return parsed->is_public || absl::c_any_of(parsed->statements, [](const s3::iam::Statement& one) {
           return one.allows && absl::c_linear_search(one.principals, "*") != one.not_principal;
         });
}

std::string SummarizePublic(const std::string& bucket, const std::string& policy,
                            const std::string& acl, const std::string& block) {
  pugi::xml_document xml;
  const pugi::xml_node flags = apply::LoadXml(xml, block);
  const auto limit = [&flags](const char* flag) {
    return flags.child(flag).text().as_bool() ? absl::StrCat(", but ", flag, " is set") : "";
  };
  Phrases phrases;
  if (IsPublicPolicy(bucket, policy)) {
    std::string text = "by a custom policy";
    const std::string found = PublicModeOf(bucket, policy);
    for (const auto& [mode, rights] : kPublicModes) {
      if (found == mode) text = absl::StrCat(mode, " (anyone can ", rights, ")");
    }
    phrases.push_back(text + limit("RestrictPublicBuckets"));
  }
  if (!apply::WithoutAnonymousGrants(acl).empty()) {
    phrases.push_back("by the bucket's ACL" + limit("IgnorePublicAcls"));
  }
  return phrases.empty() ? "off" : absl::StrJoin(phrases, "; ");
}

}  // namespace ballast::bucket_cli
