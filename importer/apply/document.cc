// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/document.h"

#include <pugixml.hpp>
#include <ranges>

#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "admin/rate_limits.h"
#include "catalog/buckets/bucket.h"
#include "catalog/config/integration_rules.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/cors.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/setting_table.h"
#include "catalog/documents/tags.h"
#include "catalog/documents/undo_window_text.h"
#include "catalog/documents/website.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/xml.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/cli/text_file.h"
#include "common/env/clock.h"
#include "common/types/cluster/class_map.h"
#include "importer/apply/bucket_documents.h"
#include "importer/apply/sections.h"
#include "importer/apply/store.h"

namespace ballast::apply {
namespace {

// The field `limits` of a bucket or a user, with both limits set.
std::optional<v1::admin::RateLimits> ReadLimits(const Fields& fields) {
  const Node* const node = fields.Find("limits");
  if (node == nullptr) return std::nullopt;
  if (absl::EqualsIgnoreCase(node->text, "none")) return admin::LimitsMessage({});
  const Fields limits(*node, "'limits'", {"requests", "bandwidth"}, fields.problems());
  const auto read = [&limits](absl::string_view name, const auto& parse) {
    const absl::StatusOr<uint64_t> value = parse(limits.Text(name).value_or("none"));
    limits.problems().Check(limits.LineOf(name), name, value.status());
    return value.value_or(0);
  };
  return admin::LimitsMessage(
      {read("requests", admin::ParseRequestLimit), read("bandwidth", admin::ParseBandwidthLimit)});
}

// Reads integrations, and the fields that refer to them.

namespace config = s3::config;

bool HasFileForm(const config::Subsystem& row, const std::string& key) {
  return config::IsHiddenKey(row, key) || config::IsListed(row.pem, key);
}

// Here KEY_FILE is read when the file is applied, also if the subsystem has a key of that name.
config::Values KeysInFiles(const config::Subsystem& row) {
  config::Values keys = config::DefaultsIn(row.applied);
  for (const auto& secret : config::DefaultsIn(row.secret)) keys.erase(secret.first + "_file");
  return keys;
}

void AddEventRule(const Node& node, Problems& problems, pugi::xml_node root) {
  const Fields fields(node, "an event rule", {"target", "events", "prefix", "suffix", "id"},
                      problems);
  pugi::xml_node rule = root.append_child("QueueConfiguration");
  if (const auto id = fields.Text("id")) s3::AddText(rule, "Id", *id);
  std::string target = fields.RequiredText("target");
  if (!target.empty() && !absl::StartsWith(target, "arn:")) {
    const absl::StatusOr<std::string> entry = config::IntegrationNamed(target);
    if (problems.Check(fields.LineOf("target"), "target", entry.status()))
      target = s3::EventTargetArn(s3::EventTargetOfEntry(*entry));
  }
  s3::AddText(rule, "Queue", target);
  const config::Values short_names = {{"put", "s3:ObjectCreated:*"},
                                      {"delete", "s3:ObjectRemoved:*"},
                                      {"get", "s3:ObjectAccessed:*"}};
  for (const std::string& event :
       fields.Texts("events").value_or(std::vector<std::string>{"put", "delete"})) {
    s3::AddText(rule, "Event", short_names.contains(event) ? short_names.at(event) : event);
  }
  pugi::xml_node filters;
  for (const char* name : {"prefix", "suffix"}) {
    const std::string text = fields.Text(name).value_or("");
    if (text.empty()) continue;
    if (filters.empty()) filters = rule.append_child("Filter").append_child("S3Key");
    const pugi::xml_node filter = filters.append_child("FilterRule");
    s3::AddText(filter, "Name", name);
    s3::AddText(filter, "Value", text);
  }
}

// One entry of `integrations`.
v1::admin::PutIntegrationRequest ReadIntegrationEntry(const Node& node, Problems& problems) {
  v1::admin::PutIntegrationRequest request;
  Problems unused("");  // the name decides which fields are known
  const absl::StatusOr<std::string> entry =
      config::IntegrationNamed(Fields(node, "", {"name"}, unused).RequiredText("name"));
  if (!problems.Check(node.line, "name", entry.status())) return request;
  request.set_entry(*entry);
  const config::Subsystem& row = *config::SubsystemOf(*entry);
  std::vector<std::string> names = {"name", "skip_test"};
  for (const auto& [key, initial] : KeysInFiles(row)) {
    names.push_back(key);
    if (HasFileForm(row, key)) names.insert(names.end(), {key + "_env", key + "_file"});
  }
  const Fields fields(node, row.name, std::vector<absl::string_view>(names.begin(), names.end()),
                      problems);
  request.set_skip_test(fields.Flag("skip_test").value_or(false));
  for (const auto& [key, initial] : KeysInFiles(row)) {
    const Node* const plain = fields.Find(key);
    const bool clears = plain != nullptr && plain->text.empty();
    const auto value = HasFileForm(row, key) && !clears ? fields.Secret(key) : fields.Text(key);
    if (!value.has_value()) continue;
    v1::admin::IntegrationValue& one = *request.add_values();
    one.set_key(key);
    one.set_value(*value);
  }
  return request;
}

// One entry of `ldap`.
v1::admin::AttachLdapPoliciesRequest ReadLdapEntry(const Node& node, Problems& problems) {
  const Fields fields(node, "an LDAP mapping", {"group", "user", "policies"}, problems);
  v1::admin::AttachLdapPoliciesRequest request;
  const absl::string_view kind = fields.OneOf({"group", "user"});
  if (kind.empty()) {
    fields.Refuse("group", "or 'user' is required");
  } else {
    const std::string dn = fields.RequiredText(kind);
    // A login name would make a start depend on the directory.
    if (!dn.empty() && !absl::StrContains(dn, '=')) fields.Refuse(kind, "must be a DN");
    *(kind == "user" ? request.mutable_user() : request.mutable_group()) = dn;
  }
  if (fields.Find("policies") == nullptr) fields.Refuse("policies", "is required");
  if (const auto names = fields.Texts("policies"))
    request.mutable_attach()->Assign(names->begin(), names->end());
  request.set_detach_others(true);
  request.set_skip_lookup(true);
  return request;
}

// The field `events` of a bucket.
WantedBucket::Setting ReadEventRules(const Fields& bucket) {
  const std::optional<std::vector<const Node*>> rules = bucket.List("events");
  if (!rules.has_value()) return std::nullopt;
  Problems& problems = bucket.problems();
  const size_t count = problems.count();
  pugi::xml_document document;
  const pugi::xml_node root = s3::AddRoot(document, "NotificationConfiguration");
  for (const Node* const rule : *rules) AddEventRule(*rule, problems, root);
  const std::string text = s3::ToText(document);
  if (problems.count() == count)
    problems.Check(bucket.LineOf("events"), "events", s3::ParseNotifications(text).status());
  return {{text, bucket.LineOf("events")}};
}

// Turns a bucket's fields into the documents of S3, which are then checked as a client's are.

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
  const Fields fields(node, "a lifecycle rule",
                      {"id", "disabled", "prefix", "tags", "size_above", "size_below",
                       "expire_days", "expire_date", "expire_delete_markers", "noncurrent_days",
                       "noncurrent_versions", "abort_uploads_days", "transitions"},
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
  for (const Node* const entry : fields.List("transitions").value_or(std::vector<const Node*>())) {
    const Fields one(*entry, "a transition", {"class", "days", "noncurrent_days"}, problems);
    const absl::string_view days = one.OneOf({"days", "noncurrent_days"});
    if (days.empty()) one.Refuse("days", "or 'noncurrent_days' is required");
    const pugi::xml_node action =
        rule.append_child(days == "days" ? "Transition" : "NoncurrentVersionTransition");
    AddCount(one, "days", action, nullptr, "Days");
    AddCount(one, "noncurrent_days", action, nullptr, "NoncurrentDays");
    AddText(action, "StorageClass", absl::AsciiStrToUpper(one.RequiredText("class")));
  }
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

// A field can have S3's own document, for what its other forms cannot say.
Setting ReadRawDocument(const Fields& fields, absl::string_view name) {
  const Node* const node = fields.Find(name);
  if (node == nullptr || !absl::StartsWith(node->text, "<")) return std::nullopt;
  pugi::xml_document document;
  if (!document.load_buffer(node->text.data(), node->text.size()))
    fields.Refuse(name, "is not XML");
  return {{node->text, fields.LineOf(name)}};
}

// Checks each rule alone first, so that its problem has its line.
Setting ReadRules(const Fields& fields, absl::string_view name, const char* root_name,
                  void (*add)(const Node&, Problems&, pugi::xml_node),
                  absl::Status (*check)(pugi::xml_node)) {
  if (Setting raw = ReadRawDocument(fields, name)) {
    pugi::xml_document document;
    fields.problems().Check(raw->line, name, check(LoadXml(document, raw->value)));
    return raw;
  }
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

// Nothing if it is none of the forms that kTimeForms names.
std::optional<uint64_t> ParseFixedTime(const std::string& text) {
  absl::Time time;
  if ((absl::ParseTime(absl::RFC3339_full, text, &time, nullptr) ||
       absl::ParseTime("%Y-%m-%d %H:%M:%E*S%Ez", text, &time, nullptr) ||
       absl::ParseTime("%Y-%m-%d", text, &time, nullptr)) &&
      absl::ToUnixMillis(time) > 0 && time < absl::InfiniteFuture()) {
    return absl::ToUnixMillis(time);
  }
  return std::nullopt;
}
constexpr char kTimeForms[] = "must have the form 2030-01-31 or 2030-01-31T12:00:00Z";

void ReadFork(const Fields& fields, WantedBucket& bucket) {
  const absl::string_view moment = fields.OneOf({"fork_snapshot", "fork_time"});
  const std::optional<std::string> parent = fields.Text("fork_of");
  if (!parent.has_value()) {
    if (!moment.empty()) fields.Refuse(moment, "needs 'fork_of'");
    return;
  }
  v1::admin::CreateForkRequest request;
  request.set_name(bucket.name);
  request.set_parent(*parent);
  fields.problems().Check(fields.LineOf("fork_of"), "fork_of", s3::CheckBucketName(*parent));
  if (const auto name = fields.Text("fork_snapshot")) request.set_snapshot(*name);
  if (const auto text = fields.Text("fork_time")) {
    request.set_at_unix_ms(ParseFixedTime(*text).value_or(0));
    if (request.at_unix_ms() == 0) fields.Refuse("fork_time", kTimeForms);
    if (absl::FromUnixMillis(static_cast<int64_t>(request.at_unix_ms())) > RealClock().WallNow())
      fields.Refuse("fork_time", "is in the future");
  }
  if (bucket.versioning.has_value() && bucket.versioning->value != s3::kVersioningEnabled)
    fields.Refuse("versioning", "must be true in a fork");
  bucket.fork = {request, fields.LineOf("fork_of")};
}

// What limits and grants access beside the policy.
void ReadControls(const Fields& fields, WantedBucket& bucket) {
  Setting& acl = bucket.DocumentOf("acl") = ReadRawDocument(fields, "acl");
  if (!acl.has_value() && fields.Keyword("acl", {"private"})) acl = {"", fields.LineOf("acl")};
  if (acl.has_value() && bucket.closes_acl)
    fields.Refuse("acl", "cannot be combined with 'anonymous'");
  if (const auto text = fields.Text("ownership")) {
    pugi::xml_document document;
    AddText(s3::AddRoot(document, "OwnershipControls").append_child("Rule"), "ObjectOwnership",
            *text);
    bucket.DocumentOf("ownership") = {*text == "none" ? "" : s3::ToText(document),
                                      fields.LineOf("ownership")};
    if (*text != "none" && s3::ParseOwnership(*text) == s3::iam::Ownership::kUnset) {
      fields.Refuse("ownership",
                    "must be BucketOwnerEnforced, BucketOwnerPreferred, ObjectWriter or none");
    }
  }
  const Node* const node = fields.Find("public_access_block");
  if (node == nullptr) return;
  Setting& block =
      bucket.DocumentOf("public_access_block") = {"", fields.LineOf("public_access_block")};
  if (absl::EqualsIgnoreCase(node->text, "none")) return;
  constexpr absl::string_view kNames[] = {"block_public_acls", "ignore_public_acls",
                                          "block_public_policy", "restrict_public_buckets"};
  constexpr const char* kElements[] = {"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy",
                                       "RestrictPublicBuckets"};
  const Fields flags(*node, "'public_access_block'", kNames, fields.problems());
  pugi::xml_document document;
  const pugi::xml_node root = s3::AddRoot(document, "PublicAccessBlockConfiguration");
  for (const auto& [name, element] : std::views::zip(kNames, kElements))
    AddText(root, element, flags.Flag(name) == true ? "true" : "false");
  block->value = s3::ToText(document);
}

std::string ReadMode(const Fields& fields, absl::string_view name, Fields::Names choices,
                     const Setting& setting, absl::string_view refusal) {
  const std::optional<std::string> mode = fields.Keyword(name, choices);
  if (mode.has_value() && (!setting.has_value() || setting->value.empty()))
    fields.Refuse(name, refusal);
  return mode.value_or("");
}

void ReadSettings(const Fields& fields, WantedBucket& bucket) {
  ReadVersioningAndLock(fields, bucket);
  ReadFork(fields, bucket);
  ReadAccess(fields, bucket);
  ReadControls(fields, bucket);
  bucket.encryption =
      ReadRawDocument(fields, "encryption").or_else([&] { return ReadEncryption(fields); });
  bucket.events = ReadRawDocument(fields, "events").or_else([&] { return ReadEventRules(fields); });
  bucket.DocumentOf("website") = ReadWebsite(fields);
  bucket.tags = ReadTagging(fields);
  bucket.cors = ReadRules(fields, "cors", "CORSConfiguration", AddCorsRule, s3::CheckCors);
  bucket.lifecycle = ReadRules(fields, "lifecycle", "LifecycleConfiguration", AddLifecycleRule,
                               [](pugi::xml_node rules) { return s3::CheckLifecycle(rules); });
  bucket.transition_minimum =
      ReadMode(fields, "transition_minimum", {"all_storage_classes_128k", kVaryingMinimum},
               bucket.lifecycle, "needs rules in 'lifecycle'");
  bucket.policy_scope =
      ReadMode(fields, "policy_scope", {"all", kAnonymousScope}, bucket.policy, "needs a policy");
  if (const auto owner = fields.Text("owner")) bucket.owner = {*owner, fields.LineOf("owner")};
  if (const auto limits = ReadLimits(fields)) bucket.limits = {*limits, fields.LineOf("limits")};
  if (auto word = fields.Keyword("compression", {"true", "false", "default"})) {
    if (*word != "default") *word = *word == "true" ? "on" : "off";
    bucket.compression = {*word, fields.LineOf("compression")};
  }
  if (const auto text = fields.Text("storage_class")) {
    const int line = fields.LineOf("storage_class");
    bucket.storage_class = {absl::AsciiStrToUpper(*text), line};
    fields.problems().Check(line, "storage_class", ValidateClassName(bucket.storage_class->value));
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

// One entry of `buckets`.
WantedBucket ReadBucketEntry(const Node& node, Document& document, Problems& problems) {
  WantedBucket bucket;
  bucket.line = node.line;
  if (node.kind == Node::Kind::kScalar) {
    bucket.name = node.text;
  } else {
    s3::setting::FileFields known = {"name", "protection", "fork_of", "fork_snapshot", "fork_time"};
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (const auto& names = row.apply.how)
        known.insert(known.end(), names->begin(), names->end());
    }
    const Fields fields(node, "a bucket", known, problems);
    bucket.name = fields.RequiredText("name");
    ReadSettings(fields, bucket);
    if (bucket.name.empty()) return bucket;
    ReadProtection(fields, bucket.name, document);
  }
  problems.Check(node.line, "name", s3::CheckBucketName(bucket.name));
  return bucket;
}

using v1::admin::Identities;

// Only fixed times: with a duration, each run would extend the key's life.
std::optional<uint64_t> ReadExpiry(const Fields& fields) {
  const std::optional<std::string> text = fields.Text("expires");
  if (!text.has_value()) return std::nullopt;
  if (absl::EqualsIgnoreCase(*text, "never")) return 0;
  const std::optional<uint64_t> unix_ms = ParseFixedTime(*text);
  if (!unix_ms.has_value()) fields.Refuse("expires", absl::StrCat(kTimeForms, ", or be 'never'"));
  return unix_ms;
}

void SetNames(const std::vector<std::string>& names, Identities::Names& message) {
  message.mutable_names()->Assign(names.begin(), names.end());
}

class DocumentReader {
 public:
  DocumentReader(Document& document, Problems& problems)
      : document_(document), problems_(problems) {}

  void Read(const Node& root) {
    if (root.kind == Node::Kind::kNull) return Warn(1, "the file is empty");
    std::vector<absl::string_view> known = {
        "buckets", "policies", "groups",     "users",    "keys",     "integrations",    "ldap",
        "disks",   "classes",  "protection", "settings", "kms_keys", "optional_secrets"};
    for (const Section& section : Sections()) known.emplace_back(section.name);
    const Fields top(root, "the file", known, problems_);
    if (top.Flag("optional_secrets") == true) problems_.unset_variables.emplace();
    ReadProtection(top, "", document_);
    ReadStoreSettings(top, document_);
    for (std::string& name : top.Texts("kms_keys").value_or(std::vector<std::string>()))
      document_.kms_keys.push_back({std::move(name), top.LineOf("kms_keys")});
    ReadSection(top, "buckets", [this](const Node& node) { ReadBucket(node); });
    ReadSection(top, "policies", [this](const Node& node) { ReadPolicy(node); });
    ReadSection(top, "groups", [this](const Node& node) { ReadGroup(node); });
    ReadSection(top, "users", [this](const Node& node) { ReadUser(node); });
    ReadSection(top, "keys", [this](const Node& node) { ReadKey(node); });
    ReadSection(top, "integrations", [this](const Node& node) {
      document_.integrations.push_back({ReadIntegrationEntry(node, problems_), node.line});
      Register("integration", document_.integrations.back().value.entry(), node.line);
      NoteUnsetSecret("integration", document_.integrations.back().value.entry());
    });
    ReadSection(top, "ldap", [this](const Node& node) {
      const auto mapping = ReadLdapEntry(node, problems_);
      document_.ldap_mappings.push_back({mapping, node.line});
      Register("DN", absl::AsciiStrToLower(mapping.user() + mapping.group()), node.line);
    });
    ReadSection(top, "disks", [this](const Node& node) {
      document_.disks.push_back({ReadDiskEntry(node, problems_), node.line});
      Register("disk", document_.disks.back().value.servers(0), node.line);
    });
    ReadSection(top, "classes", [this](const Node& node) {
      document_.classes.push_back({ReadClassEntry(node, problems_), node.line});
      Register("class", document_.classes.back().value.name(), node.line);
    });
    for (const Section& section : Sections()) {
      ReadSection(top, section.name, [&](const Node& node) {
        const admin::Json fields = ReadLike(node, section.form, section.key_fields, problems_);
        document_.entries.push_back({{&section, fields}, node.line});
        NoteUnsetSecret(section.kind, Register(section.kind, section.NameOf(fields), node.line));
      });
    }
  }

 private:
  void ReadSection(const Fields& top, absl::string_view name,
                   absl::FunctionRef<void(const Node&)> read) {
    const Node* const section = top.Find(name);
    if (section == nullptr || section->kind == Node::Kind::kNull) return;
    for (const Node* const node : top.List(name).value_or(std::vector<const Node*>())) {
      if (problems_.AreTooMany()) return;
      read(*node);
    }
  }

  // After the secrets of this entry have been read.
  void NoteUnsetSecret(const char* kind, const std::string& name) {
    auto& variables = problems_.unset_variables;
    if (!variables.has_value() || variables->empty()) return;
    document_.unset_secrets[{kind, name}] = absl::StrJoin(std::exchange(*variables, {}), " and ");
  }

  void Warn(int line, absl::string_view text) {
    document_.warnings.push_back(Located(document_.path, line, text));
  }

  std::string Register(const char* kind, const std::string& name, int line) {
    const auto [first, added] = document_.lines.emplace(std::pair(kind, name), line);
    if (!added && !name.empty()) {
      problems_.Add(line,
                    absl::StrCat("the ", kind, " '", name, "' is already in line ", first->second));
    }
    return name;
  }

  std::optional<std::string> PolicyOf(const Fields& fields) {
    std::optional<std::string> policy = fields.Policy();
    for (const std::string& warning : s3::iam::PolicyWarnings(policy.value_or("")))
      Warn(fields.line(), warning);
    return policy;
  }

  void ReadBucket(const Node& node) {
    const WantedBucket& bucket =
        document_.buckets.emplace_back(ReadBucketEntry(node, document_, problems_));
    Register("bucket", bucket.name, bucket.line);
    if (!bucket.policy.has_value()) return;
    for (const std::string& warning : s3::iam::PolicyWarnings(bucket.policy->value, bucket.name))
      Warn(bucket.policy->line, warning);
  }

  void ReadPolicy(const Node& node) {
    const Fields fields(node, "a policy", {"name", "policy", "policy_file"}, problems_);
    Identities::Policy& policy = *document_.identities.add_policies();
    policy.set_name(Register("policy", fields.RequiredText("name"), node.line));
    policy.set_policy(PolicyOf(fields).value_or(""));
    if (!policy.name().empty() && fields.Find("policy") == nullptr &&
        fields.Find("policy_file") == nullptr)
      fields.Refuse("policy", "or 'policy_file' is required");
  }

  void ReadGroup(const Node& node) {
    const Fields fields(node, "a group", {"name", "policies", "members", "disabled"}, problems_);
    Identities::Group& group = *document_.identities.add_groups();
    group.set_name(Register("group", fields.RequiredText("name"), node.line));
    if (const auto names = fields.Texts("policies")) SetNames(*names, *group.mutable_policies());
    if (const auto flag = fields.Flag("disabled")) group.set_disabled(*flag);
    if (const auto names = fields.Texts("members"))
      group.mutable_members()->Assign(names->begin(), names->end());
  }

  void ReadUser(const Node& node) {
    const Fields fields(node, "a user",
                        {"name", "secret", "secret_env", "secret_file", "policies", "groups",
                         "policy", "policy_file", "disabled", "display_name", "email",
                         "create_buckets", "manage_keys", "minio_rules", "limits", "ldap"},
                        problems_);
    Identities::User& user = *document_.identities.add_users();
    user.set_name(Register("user", fields.RequiredText("name"), node.line));
    if (const auto secret = fields.Secret()) user.set_secret(*secret);
    NoteUnsetSecret("user", user.name());
    if (const auto names = fields.Texts("policies")) SetNames(*names, *user.mutable_policies());
    if (const auto names = fields.Texts("groups")) SetNames(*names, *user.mutable_groups());
    if (const auto policy = PolicyOf(fields)) user.set_policy(*policy);
    if (const auto flag = fields.Flag("disabled")) user.set_disabled(*flag);
    if (const auto text = fields.Text("display_name")) user.set_display_name(*text);
    if (const auto text = fields.Text("email")) user.set_email(*text);
    if (const auto flag = fields.Flag("create_buckets")) user.set_create_buckets(*flag);
    if (const auto flag = fields.Flag("manage_keys")) user.set_manage_keys(*flag);
    if (const auto flag = fields.Flag("minio_rules")) user.set_minio_rules(*flag);
    if (const auto limits = ReadLimits(fields)) *user.mutable_limits() = *limits;
    const Node* const person = fields.Find("ldap");
    if (person == nullptr) return;
    const auto form = admin::Json::parse(
        R"({"dn": "", "username": "", "groups": [""], "id": "", "suspended_unix_ms": 0})");
    const nlohmann::json given(ReadLike(*person, form, 1, problems_));
    problems_.Check(person->line, "ldap",
                    admin::FromJson(given, admin::UnknownFields::kReject, *user.mutable_ldap()));
  }

  void ReadKey(const Node& node) {
    const Fields fields(node, "a key",
                        {"id", "user", "secret", "secret_env", "secret_file", "name", "description",
                         "policy", "policy_file", "expires", "disabled", "read_only", "buckets"},
                        problems_);
    Identities::Key& key = *document_.identities.add_keys();
    key.set_id(Register("key", fields.RequiredText("id"), node.line));
    key.set_user(fields.RequiredText("user"));
    if (const auto secret = fields.Secret()) key.set_secret(*secret);
    NoteUnsetSecret("key", key.id());
    if (const auto text = fields.Text("name")) key.set_name(*text);
    if (const auto text = fields.Text("description")) key.set_description(*text);
    if (const auto policy = PolicyOf(fields)) key.set_policy(*policy);
    if (const auto unix_ms = ReadExpiry(fields)) key.set_expires_unix_ms(*unix_ms);
    if (const auto flag = fields.Flag("disabled")) key.set_disabled(*flag);
    if (const auto flag = fields.Flag("read_only")) key.set_read_only(*flag);
    if (const auto names = fields.Texts("buckets")) {
      // A template's empty list must not open every bucket.
      if (names->empty()) {
        problems_.Add(fields.Find("buckets")->line,
                      "'buckets' is empty; write 'buckets: [\"*\"]' for all buckets");
      }
      SetNames(*names == std::vector<std::string>{"*"} ? std::vector<std::string>() : *names,
               *key.mutable_buckets());
    }
  }

  Document& document_;
  Problems& problems_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<const Document>> ReadDocument(const std::string& path) {
  const auto refuse = [&](absl::string_view separator, const absl::Status& status) {
    return absl::InvalidArgumentError(
        absl::StrCat(PrintableText(path), separator, status.message()));
  };
  const absl::StatusOr<std::string> text = cli::ReadTextFile(path);
  if (!text.ok()) return refuse(": ", text.status());
  const auto root = ParseYaml(*text);
  if (!root.ok()) return refuse(":", root.status());
  auto document = std::make_shared<Document>();
  document->path = path;
  Problems problems(path);
  DocumentReader(*document, problems).Read(**root);
  RETURN_IF_ERROR(problems.ToStatus());
  return document;
}

absl::Status FailureAt(const Document& document, int line, const absl::Status& status,
                       absl::string_view subject) {
  if (status.ok()) return status;
  // INVALID_ARGUMENT would promise that nothing was changed.
  return {absl::IsInvalidArgument(status) ? absl::StatusCode::kFailedPrecondition : status.code(),
          Located(document.path, line,
                  absl::StrCat(subject, subject.empty() ? "" : ": ", status.message()))};
}

WantedBucket::Setting& WantedBucket::DocumentOf(absl::string_view field) {
  if (field == "tags") return tags;
  if (field == "cors") return cors;
  if (field == "events") return events;
  return field == "lifecycle" ? lifecycle : documents[std::string(field)];
}

}  // namespace ballast::apply
