// SPDX-License-Identifier: Apache-2.0
// Turns a bucket's fields into the documents of S3, which are then checked as a client's are.
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/cli/command_line.h"
#include "gateway/s3/model/bucket_name.h"
#include "gateway/s3/model/cors.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/lifecycle_rules.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/undo_window_text.h"
#include "gateway/s3/model/website.h"
#include "gateway/s3/model/xml.h"
#include "gateway/s3/policy/policy.h"
#include "tools/apply/bucket_documents.h"
#include "tools/apply/document.h"

namespace ballast::apply {
namespace {

using Setting = WantedBucket::Setting;
using s3::AddText;

std::optional<uint64_t> ReadBytes(const Fields& fields, absl::string_view name) {
  const std::optional<std::string> text = fields.Text(name);
  if (!text.has_value()) return std::nullopt;
  // "500 gib" and "500Gi" become "500GiB".
  const std::string size =
      absl::StrReplaceAll(absl::AsciiStrToUpper(*text), {{" ", ""}, {"IB", "iB"}, {"I", "iB"}});
  if (uint64_t bytes = 0; ParseBytes(size, &bytes)) return bytes;
  fields.Refuse(name, "must be a size such as 500GiB, 10GB or 4096");
  return std::nullopt;
}

// Adds `element` to the child `parent` of `rule`, if the field is present.
void AddCount(const Fields& fields, absl::string_view name, pugi::xml_node rule, const char* parent,
              const char* element) {
  const std::optional<std::string> text = fields.Text(name);
  if (!text.has_value()) return;
  uint64_t count = 1;
  if (!ParseNumber(*text, &count)) fields.Refuse(name, "must be a whole number");
  if (parent != nullptr) rule = rule.child(parent) ? rule.child(parent) : rule.append_child(parent);
  s3::AddNumber(rule, element, count);
}

void AddFilter(const Fields& fields, pugi::xml_node rule) {
  const auto prefix = fields.Text("prefix");
  const s3::Tags tags = fields.TextMap("tags").value_or(s3::Tags());
  const auto above = ReadBytes(fields, "size_above");
  const auto below = ReadBytes(fields, "size_below");
  pugi::xml_node filter = rule.append_child("Filter");
  if (tags.size() + prefix.has_value() + above.has_value() + below.has_value() > 1)
    filter = filter.append_child("And");
  if (prefix.has_value()) AddText(filter, "Prefix", *prefix);
  for (const auto& [key, value] : tags) {
    const pugi::xml_node tag = filter.append_child("Tag");
    AddText(tag, "Key", key);
    AddText(tag, "Value", value);
  }
  if (above.has_value()) s3::AddNumber(filter, "ObjectSizeGreaterThan", *above);
  if (below.has_value()) s3::AddNumber(filter, "ObjectSizeLessThan", *below);
}

void AddLifecycleRule(const Node& node, Problems& problems, pugi::xml_node root) {
  const Fields fields(
      node, "a lifecycle rule",
      {"id", "disabled", "prefix", "tags", "size_above", "size_below", "expire_days", "expire_date",
       "expire_delete_markers", "noncurrent_days", "noncurrent_versions", "abort_uploads_days"},
      problems);
  pugi::xml_node rule = root.append_child("Rule");
  if (const auto id = fields.Text("id")) AddText(rule, "ID", *id);
  AddText(rule, "Status", fields.Flag("disabled") == true ? "Disabled" : "Enabled");
  AddFilter(fields, rule);
  if (const auto date = fields.Text("expire_date")) {
    AddText(rule.append_child("Expiration"), "Date",
            absl::StrContains(*date, 'T') ? *date : *date + "T00:00:00Z");
  }
  AddCount(fields, "expire_days", rule, "Expiration", "Days");
  if (fields.Flag("expire_delete_markers") == true) {
    AddText(rule.child("Expiration") ? rule.child("Expiration") : rule.append_child("Expiration"),
            "ExpiredObjectDeleteMarker", "true");
  }
  AddCount(fields, "noncurrent_days", rule, "NoncurrentVersionExpiration", "NoncurrentDays");
  AddCount(fields, "noncurrent_versions", rule, "NoncurrentVersionExpiration",
           "NewerNoncurrentVersions");
  AddCount(fields, "abort_uploads_days", rule, "AbortIncompleteMultipartUpload",
           "DaysAfterInitiation");
}

void AddCorsRule(const Node& node, Problems& problems, pugi::xml_node root) {
  const Fields fields(node, "a CORS rule",
                      {"origins", "methods", "headers", "expose_headers", "max_age_seconds", "id"},
                      problems);
  const pugi::xml_node rule = root.append_child("CORSRule");
  if (const auto id = fields.Text("id")) AddText(rule, "ID", *id);
  const std::pair<absl::string_view, const char*> lists[] = {{"origins", "AllowedOrigin"},
                                                             {"methods", "AllowedMethod"},
                                                             {"headers", "AllowedHeader"},
                                                             {"expose_headers", "ExposeHeader"}};
  for (const auto& [name, element] : lists) {
    for (const std::string& text : fields.Texts(name).value_or(std::vector<std::string>()))
      AddText(rule, element, name == "methods" ? absl::AsciiStrToUpper(text) : text);
  }
  AddCount(fields, "max_age_seconds", rule, nullptr, "MaxAgeSeconds");
}

// Checks each rule alone first, so that its problem has its line.
Setting ReadRules(const Fields& fields, absl::string_view name, const char* root_name,
                  void (*add)(const Node&, Problems&, pugi::xml_node),
                  absl::Status (*check)(pugi::xml_node)) {
  const std::optional<std::vector<const Node*>> rules = fields.List(name);
  if (!rules.has_value()) return std::nullopt;
  if (rules->empty()) return {{"", fields.LineOf(name)}};
  Problems& problems = fields.problems();
  const size_t count_before = problems.count();
  pugi::xml_document all;
  pugi::xml_node root = s3::AddRoot(all, root_name);
  for (const Node* const rule : *rules) {
    const size_t count = problems.count();
    pugi::xml_document alone;
    const pugi::xml_node own_root = s3::AddRoot(alone, root_name);
    add(*rule, problems, own_root);
    if (problems.count() == count) problems.Check(rule->line, name, check(own_root));
    root.append_copy(own_root.first_child());
  }
  if (problems.count() == count_before) problems.Check(fields.LineOf(name), name, check(root));
  return {{s3::ToText(all), fields.LineOf(name)}};
}

Setting ReadTagging(const Fields& fields) {
  const std::optional<s3::Tags> tags = fields.TextMap("tags");
  if (!tags.has_value()) return std::nullopt;
  const std::string text = s3::TaggingDocument(*tags);
  pugi::xml_document document;
  const absl::StatusOr<pugi::xml_node> root = s3::ParseRoot(document, text, "Tagging");
  fields.problems().Check(
      fields.LineOf("tags"), "tags",
      root.ok() ? s3::ParseTagging(*root, s3::kBucketTagsMax).status() : root.status());
  return {{tags->empty() ? "" : text, fields.LineOf("tags")}};
}

Setting ReadRetention(const Fields& bucket) {
  const Node* const node = bucket.Find("retention");
  if (node == nullptr) return std::nullopt;
  const int line = bucket.LineOf("retention");
  if (absl::EqualsIgnoreCase(node->text, "none")) return {{s3::LockEnabledDocument(), line}};
  const size_t count = bucket.problems().count();
  const Fields fields(*node, "'retention'", {"mode", "days", "years"}, bucket.problems());
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "ObjectLockConfiguration");
  AddText(root, "ObjectLockEnabled", "Enabled");
  const pugi::xml_node retention = root.append_child("Rule").append_child("DefaultRetention");
  AddText(retention, "Mode",
          absl::AsciiStrToUpper(fields.Keyword("mode", {"governance", "compliance"}).value_or("")));
  AddCount(fields, "days", retention, nullptr, "Days");
  AddCount(fields, "years", retention, nullptr, "Years");
  const std::string text = s3::ToText(document);
  if (bucket.problems().count() == count)
    bucket.problems().Check(line, "retention", s3::RulesOf(s3::kVersioningEnabled, text).status());
  return {{text, line}};
}

void ReadVersioningAndLock(const Fields& fields, WantedBucket& bucket) {
  if (const auto word = fields.Keyword("versioning", {"true", "false", "suspended"})) {
    const char* const other = *word == "true" ? s3::kVersioningEnabled : s3::kVersioningSuspended;
    bucket.versioning = {*word == "false" ? "" : other, fields.LineOf("versioning")};
  }
  if (const auto flag = fields.Flag("object_lock"))
    bucket.locked = {*flag, fields.LineOf("object_lock")};
  bucket.retention = ReadRetention(fields);
  // Object lock cannot be undone, so nothing else turns it on.
  if (!bucket.locked.has_value() || !bucket.locked->value) {
    if (bucket.retention.has_value()) fields.Refuse("retention", "needs 'object_lock: true'");
  } else if (!bucket.versioning.has_value()) {
    bucket.versioning = {s3::kVersioningEnabled, bucket.locked->line};
  } else if (bucket.versioning->value != s3::kVersioningEnabled) {
    fields.Refuse("versioning", "must be true in a bucket with object lock");
  }
}

void ReadAccess(const Fields& fields, WantedBucket& bucket) {
  const absl::string_view name = fields.OneOf({"anonymous", "policy", "policy_file"});
  std::optional<std::string> policy;
  if (name != "anonymous") {
    policy = fields.Policy();
  } else if (const auto access =
                 fields.Keyword(name, {"none", "read", "download", "upload", "public"})) {
    policy = AnonymousPolicy(bucket.name, *access);
    bucket.closes_acl = true;
  }
  if (!policy.has_value()) return;
  bucket.policy = {*policy, fields.LineOf(name)};
  if (!policy->empty() && s3::CheckBucketName(bucket.name).ok()) {
    fields.problems().Check(fields.LineOf(name), name,
                            s3::iam::ParsePolicy(*policy, bucket.name).status());
  }
}

Setting ReadEncryption(const Fields& bucket) {
  const Node* const node = bucket.Find("encryption");
  s3::EncryptionSetting setting{.uses_kms = true};
  if (node != nullptr && node->kind == Node::Kind::kMap) {
    setting.key_id =
        Fields(*node, "'encryption'", {"kms_key"}, bucket.problems()).RequiredText("kms_key");
  } else {
    const auto word = bucket.Keyword("encryption", {"true", "false", "kms"});
    if (!word.has_value()) return std::nullopt;
    if (*word == "false") return {{"", bucket.LineOf("encryption")}};
    setting.uses_kms = *word == "kms";
  }
  return {{setting.Document(), bucket.LineOf("encryption")}};
}

// Adds an element for each of the fields that is present.
void AddTexts(const Fields& fields, pugi::xml_node node, const char* parent,
              std::initializer_list<std::pair<absl::string_view, const char*>> elements) {
  for (const auto& [name, element] : elements) {
    if (const auto text = fields.Text(name)) {
      AddText(node.child(parent) ? node.child(parent) : node.append_child(parent), element, *text);
    }
  }
}

Setting ReadWebsite(const Fields& bucket) {
  const Node* const node = bucket.Find("website");
  if (node == nullptr) return std::nullopt;
  const int line = bucket.LineOf("website");
  if (absl::EqualsIgnoreCase(node->text, "none")) return {{"", line}};
  Problems& problems = bucket.problems();
  const size_t count = problems.count();
  const Fields fields(*node, "'website'",
                      {"index", "error", "redirects", "redirect_host", "redirect_protocol"},
                      problems);
  pugi::xml_document document;
  pugi::xml_node root = s3::AddRoot(document, "WebsiteConfiguration");
  AddTexts(fields, root, "IndexDocument", {{"index", "Suffix"}});
  AddTexts(fields, root, "ErrorDocument", {{"error", "Key"}});
  AddTexts(fields, root, "RedirectAllRequestsTo",
           {{"redirect_host", "HostName"}, {"redirect_protocol", "Protocol"}});
  pugi::xml_node rules;
  for (const Node* const item : fields.List("redirects").value_or(std::vector<const Node*>())) {
    const Fields redirect(
        *item, "a redirect",
        {"prefix", "on_error", "host", "protocol", "new_prefix", "new_key", "status"}, problems);
    if (rules.empty()) rules = root.append_child("RoutingRules");
    const pugi::xml_node rule = rules.append_child("RoutingRule");
    AddTexts(redirect, rule, "Condition",
             {{"prefix", "KeyPrefixEquals"}, {"on_error", "HttpErrorCodeReturnedEquals"}});
    AddTexts(redirect, rule, "Redirect",
             {{"host", "HostName"},
              {"protocol", "Protocol"},
              {"new_prefix", "ReplaceKeyPrefixWith"},
              {"new_key", "ReplaceKeyWith"},
              {"status", "HttpRedirectCode"}});
  }
  const std::string text = s3::ToText(document);
  if (problems.count() == count) problems.Check(line, "website", s3::ParseWebsite(text).status());
  return {{text, line}};
}

void ReadSettings(const Fields& fields, WantedBucket& bucket) {
  ReadVersioningAndLock(fields, bucket);
  ReadAccess(fields, bucket);
  bucket.encryption = ReadEncryption(fields);
  bucket.events = ReadEventRules(fields);
  bucket.DocumentOf("website") = ReadWebsite(fields);
  bucket.tags = ReadTagging(fields);
  bucket.cors = ReadRules(fields, "cors", "CORSConfiguration", AddCorsRule, s3::CheckCors);
  bucket.lifecycle = ReadRules(fields, "lifecycle", "LifecycleConfiguration", AddLifecycleRule,
                               s3::CheckLifecycle);
  if (const auto owner = fields.Text("owner")) bucket.owner = {*owner, fields.LineOf("owner")};
  if (const auto limits = ReadLimits(fields)) bucket.limits = {*limits, fields.LineOf("limits")};
  if (auto word = fields.Keyword("compression", {"true", "false", "default"})) {
    if (*word != "default") *word = *word == "true" ? "on" : "off";
    bucket.compression = {*word, fields.LineOf("compression")};
  }
  if (const auto text = fields.Text("undo")) {
    const absl::StatusOr<s3::UndoWindow> window = s3::ParseUndoWindow(*text);
    fields.problems().Check(fields.LineOf("undo"), "undo", window.status());
    if (window.ok()) bucket.undo_window_ms = {*window, fields.LineOf("undo")};
  }
  if (const Node* const quota = fields.Find("quota");
      quota != nullptr && absl::EqualsIgnoreCase(quota->text, "none")) {
    bucket.quota_bytes = {0, fields.LineOf("quota")};
  } else if (const auto bytes = ReadBytes(fields, "quota")) {
    if (*bytes == 0) fields.Refuse("quota", "must be above zero, or 'none'");
    bucket.quota_bytes = {*bytes, fields.LineOf("quota")};
  }
}

}  // namespace

WantedBucket::Setting& WantedBucket::DocumentOf(absl::string_view field) {
  if (field == "tags") return tags;
  if (field == "cors") return cors;
  if (field == "events") return events;
  return field == "lifecycle" ? lifecycle : documents[std::string(field)];
}

WantedBucket ReadBucketEntry(const Node& node, Problems& problems) {
  WantedBucket bucket;
  bucket.line = node.line;
  if (node.kind == Node::Kind::kScalar) {
    bucket.name = node.text;
  } else {
    s3::setting::FileFields known = {"name"};
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (const auto& names = row.apply.how)
        known.insert(known.end(), names->begin(), names->end());
    }
    const Fields fields(node, "a bucket", known, problems);
    bucket.name = fields.RequiredText("name");
    ReadSettings(fields, bucket);
    if (bucket.name.empty()) return bucket;
  }
  problems.Check(node.line, "name", s3::CheckBucketName(bucket.name));
  return bucket;
}

}  // namespace ballast::apply
