// SPDX-License-Identifier: Apache-2.0
// Reads integrations, and the fields that refer to them.
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/model/integration_rules.h"
#include "gateway/s3/model/notification_rules.h"
#include "gateway/s3/model/xml.h"
#include "tools/apply/document.h"

namespace ballast::apply {
namespace {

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
  if (!target.empty() && !target.starts_with("arn:")) {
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

}  // namespace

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

}  // namespace ballast::apply
