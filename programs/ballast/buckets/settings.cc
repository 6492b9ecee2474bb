// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/buckets/settings.h"

#include <iterator>
#include <pugixml.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"
#include "common/base/crc.h"
#include "common/base/json_syntax.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_documents.h"
#include "importer/apply/fields.h"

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
  Phrases moves;
  for (const pugi::xml_node move : rule) {
    const std::string to = absl::StrCat(" to ", move.child_value("StorageClass"));
    if (!absl::EndsWith(move.name(), "Transition")) continue;
    Phrases when;
    AddPhrase(when, move, "Date", " from ");
    AddPhrase(when, move, "Days", " after ", "d");
    AddPhrase(when, move, "NoncurrentDays", " after ", "d");
    const bool of_objects = absl::string_view(move.name()) == "Transition";
    moves.push_back(absl::StrCat(of_objects ? "objects" : "old versions", to,
                                 when.empty() ? " at once" : when.front()));
  }
  Phrases verbs;
  if (!moves.empty()) verbs.push_back("moves " + JoinOrNone(moves));
  if (moves.empty() || !actions.empty()) verbs.push_back("deletes " + JoinOrNone(actions));
  return absl::StrCat(JoinOrNone(verbs, " and "),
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

using apply::Node;

// The items of any other list are repeated elements, named in the singular.
struct WrappedList {
  absl::string_view member;
  const char* element;
  const char* item;
};
constexpr WrappedList kWrappedLists[] = {{"TagSet", "TagSet", "Tag"},
                                         {"RoutingRules", "RoutingRules", "RoutingRule"},
                                         {"Grants", "AccessControlList", "Grant"}};

absl::Status ProblemInLine(int64_t line, absl::string_view problem) {
  return absl::InvalidArgumentError(absl::StrCat("line ", line, ": ", problem));
}

absl::Status FillElement(const Node& value, pugi::xml_node element);

absl::Status AddList(const Node::Entry& list, pugi::xml_node parent) {
  std::string name(absl::StripSuffix(list.key, "s"));
  for (const WrappedList& wrapped : kWrappedLists) {
    if (list.key != wrapped.member) continue;
    parent = parent.append_child(wrapped.element);
    name = wrapped.item;
  }
  for (const auto& item : list.value->items) {
    RETURN_IF_ERROR(FillElement(*item, parent.append_child(name.c_str())));
  }
  return absl::OkStatus();
}

absl::Status AddMember(const Node::Entry& member, pugi::xml_node parent) {
  if (member.key.empty() || !absl::c_all_of(member.key, absl::ascii_isalnum)) {
    return ProblemInLine(member.line, "a name consists of letters and digits, as in 'aws s3api'");
  }
  const absl::string_view within = parent.name();
  // `mc` prints the names of its XML too, and null for an empty list.
  if (absl::StartsWith(member.key, "XML") ||
      (within == "CORSRule" && member.value->kind == Node::Kind::kNull)) {
    return absl::OkStatus();
  }
  if (member.key == "Prefix" && member.value->kind != Node::Kind::kScalar) {
    return ProblemInLine(member.line, "a prefix is a string");
  }
  if (member.value->kind == Node::Kind::kList) {
    // It would vanish, and leave a rule that applies to all objects.
    if (member.value->items.empty() && (member.key == "Filter" || within == "Filter")) {
      return ProblemInLine(member.line, "a filter cannot be an empty list");
    }
    return AddList(member, parent);
  }
  // XML has these as an attribute and a header, and needs neither.
  if (within == "Grantee" && member.key == "Type") return absl::OkStatus();
  if (member.key == "TransitionDefaultMinimumObjectSize") return absl::OkStatus();
  const char* name = member.key.c_str();
  if (member.key == "QueueArn") name = "Queue";
  if (within == "Filter" && member.key == "Key") name = "S3Key";
  return FillElement(*member.value, parent.append_child(name));
}

absl::Status FillElement(const Node& value, pugi::xml_node element) {
  if (value.kind == Node::Kind::kNull || value.kind == Node::Kind::kList) {
    return ProblemInLine(value.line, "expected an object, a string, a number, true or false");
  }
  if (absl::StrContains(value.text, '\0')) {
    return ProblemInLine(value.line, "a string cannot contain the character U+0000");
  }
  if (value.kind == Node::Kind::kScalar) element.text().set(value.text.c_str());
  for (const Node::Entry& member : value.entries) RETURN_IF_ERROR(AddMember(member, element));
  return absl::OkStatus();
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
    if (s3::setting::IsEquivalent(policy, apply::AnonymousPolicy(bucket, mode))) return mode;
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

absl::StatusOr<std::string> DocumentOfFile(const Setting& setting, const std::string& text) {
  pugi::xml_document document;
  if (setting.root != nullptr && absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "<")) {
    const pugi::xml_parse_result parsed = document.load_string(text.c_str());
    if (parsed) return text;
    const std::string before = text.substr(0, static_cast<size_t>(parsed.offset));
    return ProblemInLine(absl::c_count(before, '\n') + 1,
                         absl::StrCat("invalid XML: ", parsed.description()));
  }
  if (FindJsonSyntaxError(text).has_value()) {
    return absl::InvalidArgumentError(InvalidJsonText("the file", text));
  }
  if (setting.root == nullptr) return text;
  const auto tree = apply::ParseYaml(text);
  if (!tree.ok()) return absl::InvalidArgumentError(absl::StrCat("line ", tree.status().message()));
  const Node* top = tree->get();
  // Some `aws s3api get-...` commands print the root's name too.
  if (top->entries.size() == 1 && top->entries[0].key == setting.root) {
    top = top->entries[0].value.get();
  }
  // So does `mc --json`, beside its status.
  if (const auto& entries = top->entries;
      std::ranges::contains(entries, "status", &Node::Entry::key)) {
    for (const Node::Entry& entry : entries) {
      if (entry.key == "config" || entry.key == "cors") top = entry.value.get();
    }
  }
  pugi::xml_node root = s3::AddRoot(document, setting.root);
  const absl::string_view name = setting.name;
  if (top->kind == Node::Kind::kList && (name == "cors" || name == "lifecycle")) {
    // Amazon's console shows only the rules.
    for (const auto& rule : top->items) {
      RETURN_IF_ERROR(FillElement(*rule, root.append_child(name == "cors" ? "CORSRule" : "Rule")));
    }
    return s3::ToText(document);
  }
  if (top->kind != Node::Kind::kMap) return ProblemInLine(top->line, "expected a JSON object");
  RETURN_IF_ERROR(FillElement(*top, root));
  return s3::ToText(document);
}

}  // namespace ballast::bucket_cli
