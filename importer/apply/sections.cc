// SPDX-License-Identifier: Apache-2.0
#include "importer/apply/sections.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "catalog/config/minio_config.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/protocol/xml.h"
#include "common/base/status_macros.h"
#include "importer/apply/bucket_documents.h"

namespace ballast::apply {
namespace {

using admin::Json;
namespace config = s3::config;

// Calls a method with those fields of `fields` that its request has.
template <typename Request>
absl::StatusOr<Json> CallWith(const SectionStore& store, const Json& fields = Json::object()) {
  Request request;
  RETURN_IF_ERROR(admin::FromJson(nlohmann::json(fields), admin::UnknownFields::kIgnore, request));
  const auto response = admin::Method::Of(request).NewResponse();
  RETURN_IF_ERROR(store.admin(request, *response));
  return admin::ToJson(*response);
}

absl::StatusOr<Json> StoredWebhooks(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListWebhooksRequest>(store));
  Json all = Json::array();
  for (Json& one : listed["webhooks"]) {
    one["has_url"] = true;
    if (one.contains("has_token")) all.push_back(one);  // the others are integrations
  }
  return all;
}

absl::Status WriteWebhook(const SectionStore& store, Json entry, const Json& stored) {
  for (const char* name : {"token", "authorities"}) {
    if (entry.value(name, "").empty()) entry.erase(name);
  }
  entry["replace"] = !stored.is_null();
  return CallWith<api::AddWebhookRequest>(store, entry).status();
}

absl::StatusOr<Json> StoredPools(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListPoolsRequest>(store));
  for (Json& one : listed["pools"]) {
    ASSIGN_OR_RETURN(one, CallWith<api::GetPoolRequest>(store, {{"pool", one["name"]}}));
  }
  return listed["pools"];
}

absl::Status WritePool(const SectionStore& store, Json entry, const Json& stored) {
  const Json name = entry["name"];
  entry["pool"] = name;
  RETURN_IF_ERROR(CallWith<api::CreatePoolRequest>(store, entry).status());
  const auto request_for = [&name](const Json& server) {
    return Json{
        {"pool", name}, {"servers", Json::array({server["id"]})}, {"weight", server["weight"]}};
  };
  for (const Json& server : entry["servers"]) {
    const Json request = request_for(server);
    RETURN_IF_ERROR(CallWith<api::AddPoolServersRequest>(store, request).status());
    RETURN_IF_ERROR((server["draining"] == true
                         ? CallWith<api::DrainPoolServersRequest>(store, request)
                         : CallWith<api::UndrainPoolServersRequest>(store, request))
                        .status());
  }
  if (stored.is_null()) return absl::OkStatus();
  const auto id_of = [](const Json& server) { return server["id"]; };
  for (const Json& server : stored["servers"]) {
    if (std::ranges::contains(entry["servers"], id_of(server), id_of)) continue;
    RETURN_IF_ERROR(CallWith<api::RemovePoolServersRequest>(store, request_for(server)).status());
  }
  return absl::OkStatus();
}

absl::StatusOr<Json> StoredDestinations(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListDestinationsRequest>(store));
  for (Json& one : listed["destinations"]) one["has_secret_access_key"] = true;
  return listed["destinations"];
}

absl::Status WriteDestination(const SectionStore& store, Json entry, const Json& stored) {
  const Json request = {
      {"name", entry["name"]}, {"temporary", entry["temporary"]}, {"settings", entry}};
  if (stored.is_null()) return CallWith<api::AddDestinationRequest>(store, request).status();
  if (entry["temporary"] != stored["temporary"])
    return absl::FailedPreconditionError("'temporary' cannot be changed");
  return CallWith<api::SetDestinationRequest>(store, request).status();
}

absl::StatusOr<Json> StoredBindings(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListReplicationRequest>(store));
  Json all = Json::array();
  for (const Json& one : listed["targets"]) {
    if (one["all"] == false) all.push_back(one);
  }
  return all;
}

s3::ReplicationRule ReplicationRuleOf(const Json& fields) {
  s3::ReplicationRule rule{.id = fields["id"],
                           .enabled = fields["enabled"],
                           .priority = fields["priority"],
                           .prefix = fields["prefix"],
                           .delete_markers = fields["delete_markers"],
                           .version_deletes = fields["version_deletes"],
                           .existing_objects = fields["existing_objects"]};
  for (const Json& tag : fields["tags"]) {
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(tag.get<std::string>(), absl::MaxSplits('=', 1));
    rule.tags.insert(parts);
  }
  return rule;
}

// A bucket has one document for the rules of all its bindings.
absl::Status WriteBinding(const SectionStore& store, Json entry, const Json&) {
  const bool has_rules = entry.contains("rules");
  entry["bind_only"] = has_rules;
  ASSIGN_OR_RETURN(Json added, CallWith<api::AddReplicationRequest>(store, entry));
  if (!has_rules || added["targets"].empty()) return absl::OkStatus();
  const std::string bucket = entry["bucket"];
  const std::string arn = added["targets"][0]["arn"];
  s3::ReplicationTarget target;
  for (const Json& rule : entry["rules"]) target.rules.push_back(ReplicationRuleOf(rule));
  pugi::xml_document document;
  pugi::xml_node root = LoadXml(document, s3::ReplicationDocument({.targets = {target}}));
  if (root.empty()) root = s3::AddRoot(document, "ReplicationConfiguration");
  for (const pugi::xml_node rule : root.children("Rule"))
    rule.child("Destination").child("Bucket").text().set(arn.c_str());
  ASSIGN_OR_RETURN(const std::string stored, store.buckets.Read(bucket, "replication"));
  pugi::xml_document before;
  for (const pugi::xml_node rule : LoadXml(before, stored).children("Rule")) {
    if (s3::TextOf(rule.child("Destination"), "Bucket") != arn) root.append_copy(rule);
  }
  return store.buckets.Write(bucket, "replication", root.child("Rule") ? s3::ToText(document) : "");
}

bool BelongsTo(const Json& target, const Json& store_rule) {
  return target["all"] == true && target["destination"] == store_rule["destination"];
}

absl::StatusOr<Json> StoredStoreRules(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListReplicationRequest>(store));
  for (Json& rule : listed["store_rules"]) {
    rule["excluded"] = Json::array();
    for (const Json& target : listed["targets"]) {
      if (BelongsTo(target, rule) && target["rules"].empty())
        rule["excluded"].push_back(target["bucket"]);
    }
  }
  return listed["store_rules"];
}

absl::Status WriteStoreRule(const SectionStore& store, Json entry, const Json& stored) {
  const Json excluded = entry.value("excluded", Json::array());
  const auto differs = [&](const char* name) { return entry[name] != stored[name]; };
  if (stored.is_null() || differs("permanent_deletes") || differs("only_new") ||
      differs("remote_prefix")) {
    entry["all"] = true;
    RETURN_IF_ERROR(CallWith<api::AddReplicationRequest>(store, entry).status());
  }
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListReplicationRequest>(store));
  for (Json& target : listed["targets"]) {
    const bool excludes = std::ranges::contains(excluded, target["bucket"]);
    if (!BelongsTo(target, entry) || excludes == target["rules"].empty()) continue;
    target["all"] = target["permanent_deletes"] = false;  // the store's rule has these options
    RETURN_IF_ERROR((excludes ? CallWith<api::RemoveReplicationRequest>(store, target)
                              : CallWith<api::AddReplicationRequest>(store, target))
                        .status());
  }
  return absl::OkStatus();
}

absl::StatusOr<Json> StoredProviders(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json listed, CallWith<api::ListOpenIdProvidersRequest>(store));
  Json all = Json::array();
  for (const Json& one : listed["providers"]) {
    if (one["from_variables"] == false) all.push_back(one);
  }
  return all;
}

absl::Status WriteProvider(const SectionStore& store, Json entry, const Json& stored) {
  entry["replace"] = !stored.is_null();
  return CallWith<api::PutOpenIdProviderRequest>(store, entry).status();
}

// `integrations` and `settings` have the other subsystems that have an effect.
bool IsInConfigSection(const config::Subsystem& row) {
  return !row.applied.empty() && !row.is_integration() && row.name != "compression";
}

Json ConfigForm() {
  Json form = {{"entry", ""}};
  for (const config::Subsystem& row : config::Subsystems()) {
    if (!IsInConfigSection(row)) continue;
    for (const auto& [key, initial] : config::DefaultsIn(row.applied))
      form[key] = key == "endpoint" || config::IsListed(row.secret, key) ? Json() : Json("");
  }
  return form;
}

absl::StatusOr<Json> StoredConfig(const SectionStore& store) {
  ASSIGN_OR_RETURN(Json shown, CallWith<api::ShowConfigRequest>(store, {{"with_secrets", true}}));
  ASSIGN_OR_RETURN(config::Settings settings,
                   config::SetLines({}, shown["text"].get<std::string>()));
  for (const char* always : {"api", "site"}) settings.try_emplace(always);
  Json all = Json::array();
  for (const auto& [entry, values] : settings) {
    const config::Subsystem* const row = config::SubsystemOf(entry);
    if (row == nullptr || !IsInConfigSection(*row)) continue;
    Json& one = all.emplace_back(Json{{"entry", entry}});
    for (const auto& [key, initial] : config::DefaultsIn(row->applied)) {
      const std::string value = config::ValueOf(settings, entry, key);
      one[key] = value;
      one["has_" + key] = !value.empty();
    }
  }
  return all;
}

absl::Status WriteConfig(const SectionStore& store, Json entry, const Json& stored) {
  std::string line = entry["entry"];
  for (const auto& [key, value] : entry.items()) {
    // Only the S3 port takes `root_access=off`, even if that is no change.
    if (key == "entry" || (key == "root_access" && stored.contains(key) && stored[key] == value))
      continue;
    absl::StrAppend(&line, " ", key, "=\"", value.get<std::string>(), "\"");
  }
  return CallWith<api::ChangeConfigRequest>(store, {{"set_lines", line}}).status();
}

// Null if it is absent.
Json ReadFieldLike(const Fields& fields, const std::string& name, const Json& form) {
  const Node* const node = fields.Find(name);
  if (form.is_null()) {
    if (node != nullptr && node->kind == Node::Kind::kScalar && node->text.empty()) return "";
    if (const auto secret = fields.Secret(name)) return *secret;
    return fields.Find(name + "_env") == nullptr ? Json() : Json(true);
  }
  if (node == nullptr) return nullptr;
  if (form.is_boolean()) return fields.Flag(name) == true;
  if (form.is_string()) return fields.Text(name).value_or("");
  if (form.is_number()) {
    Json number = Json::parse(fields.Text(name).value_or("0"), nullptr, /*allow_exceptions=*/false);
    if (number.is_number_unsigned() || (number.is_number() && form.is_number_float()))
      return number;
    fields.Refuse(name, form.is_number_float() ? "must be a number" : "must be a whole number");
    return nullptr;
  }
  if (form[0].is_string()) return fields.Texts(name).value_or(std::vector<std::string>());
  Json items = Json::array();
  for (const Node* const item : fields.List(name).value_or(std::vector<const Node*>())) {
    Json& complete = items.emplace_back(form[0]);
    for (Json& initial : complete) {
      if (initial.is_array()) initial.clear();
    }
    complete.update(ReadLike(*item, form[0], 1, fields.problems()));
  }
  return items;
}

Json WithFieldsOf(const Json& form, const Json& entry) {
  Json fields = Json::object();
  for (const auto& [name, type] : form.items()) {
    const auto found = entry.find(type.is_null() ? "has_" + name : name);
    if (found == entry.end()) continue;
    Json& value = fields[name] = type.is_null() && *found == false ? Json("") : *found;
    if (!type.is_array() || !type[0].is_object()) continue;
    for (Json& item : value) item = WithFieldsOf(type[0], item);
  }
  return fields;
}

// The order of a list has no meaning. Requires: both have the same form.
bool IsSameValue(const Json& one, const Json& other) {
  if (one.is_array()) return std::ranges::is_permutation(one, other, IsSameValue);
  // Not std::ranges::equal, which subtracts the iterators. Those of an object throw then.
  return one.is_object() ? one.size() == other.size() &&
                               std::equal(one.begin(), one.end(), other.begin(), IsSameValue)
                         : one == other;
}

}  // namespace

const std::vector<Section>& Sections() {
  static const auto* const kSections = new std::vector<Section>{
      {"webhooks", "webhook", Json::parse(R"({
         "name": "", "url": null, "token": null, "authorities": null, "format": ""})"),
       StoredWebhooks, WriteWebhook, /*keeps_secrets=*/false},
      {"pools", "pool", Json::parse(R"({
         "name": "", "points_per_weight": 0,
         "servers": [{"id": "", "weight": 1.0, "draining": false}]})"),
       StoredPools, WritePool},
      {"destinations", "destination", Json::parse(R"({
         "name": "", "url": "", "region": "", "access_key_id": "", "secret_access_key": null,
         "authorities": null, "allow_plaintext": false, "proxy": "", "proxy_credentials": null,
         "bandwidth_bytes_per_second": 0, "check_interval_ms": 0, "check_requests": 0,
         "check_bytes": 0, "temporary": false})"),
       StoredDestinations, WriteDestination},
      {"replication", "replication", Json::parse(R"({
         "bucket": "", "destination": "", "remote_bucket": "", "permanent_deletes": false,
         "rules": [{"id": "", "enabled": true, "priority": 0, "prefix": "", "tags": [""],
                    "delete_markers": true, "version_deletes": false, "existing_objects": true}]})"),
       StoredBindings, WriteBinding, /*keeps_secrets=*/true, /*key_fields=*/3},
      {"replicate_all", "replicate_all", Json::parse(R"({
         "destination": "", "permanent_deletes": false, "only_new": false, "remote_prefix": "",
         "excluded": [""]})"),
       StoredStoreRules, WriteStoreRule},
      {"openid", "openid", Json::parse(R"({
         "name": "", "config_url": "", "issuer": "", "jwks": null, "authorities": null,
         "client_id": "", "client_secret": null, "scopes": [""], "redirect_uri": "",
         "display_name": "", "policy_claim": "", "role_policies": [""], "groups_claim": "",
         "conditions": [{"claim": "", "patterns": [""]}], "any_subject": false,
         "claim_userinfo": false})"),
       StoredProviders, WriteProvider, /*keeps_secrets=*/false},
      // Last, because it can disable the key with which the file is applied.
      {"config", "config", ConfigForm(), StoredConfig, WriteConfig}};
  return *kSections;
}

std::string Section::NameOf(const Json& entry) const {
  std::vector<std::string> parts;
  for (const auto& [field, type] : form.items()) {
    if (parts.size() < key_fields) parts.push_back(entry.value(field, ""));
  }
  return absl::StrJoin(parts, " ");
}

absl::StatusOr<Json> Section::Read(const SectionStore& store) const {
  ASSIGN_OR_RETURN(Json entries, list(store));
  for (Json& entry : entries) entry = WithFieldsOf(form, entry);
  return entries;
}

Json ReadLike(const Node& node, const Json& form, size_t required, Problems& problems) {
  std::vector<std::string> names;
  for (const auto& [name, type] : form.items()) {
    names.push_back(name);
    if (type.is_null()) names.insert(names.end(), {name + "_env", name + "_file"});
  }
  const Fields fields(node, "this entry",
                      std::vector<absl::string_view>(names.begin(), names.end()), problems);
  Json entry = Json::object();
  for (const auto& [name, type] : form.items()) {
    Json value = entry.size() < required ? Json(fields.RequiredText(name))
                                         : ReadFieldLike(fields, name, type);
    if (!value.is_null()) entry[name] = std::move(value);
  }
  return entry;
}

absl::Status SectionPlan::Plan(Problems& problems) {
  std::map<const Section*, absl::StatusOr<Json>> listed;
  for (const AtLine<SectionEntry>& wanted : document_.entries) {
    const Section& section = *wanted.value.section;
    if (!listed.contains(&section)) listed[&section] = section.Read(store_);
    const absl::StatusOr<Json>& all = listed[&section];
    RETURN_IF_ERROR(FailAt(wanted.line, all.status()));
    if (!all.ok()) continue;
    const auto name_of = [&section](const Json& entry) { return section.NameOf(entry); };
    const auto stored = std::ranges::find(*all, name_of(wanted.value.fields), name_of);
    PlanEntry(wanted, stored == all->end() ? Json() : *stored, problems);
  }
  return absl::OkStatus();
}

// The store does not show its secrets. So one that the file gives is always written, and counts as no change.
void SectionPlan::PlanEntry(const AtLine<SectionEntry>& wanted, const Json& stored,
                            Problems& problems) {
  const auto& [section, fields] = wanted.value;
  Report::Change change{section->kind, section->NameOf(fields), stored.is_null()};
  Json entry = change.created ? Json::object() : stored;
  std::vector<std::string> lacking;
  bool gives_secret = false;
  for (const auto& [name, type] : section->form.items()) {
    const Json before = entry.value(name, type.is_null() ? Json("") : Json());
    const Json after = fields.value(name, before);
    if (fields.contains(name)) entry[name] = after;
    const bool is_same = type.is_null()
                             ? (before == Json("")) == (after == Json(""))
                             : before.is_null() == after.is_null() && IsSameValue(before, after);
    if (!is_same && !change.created) change.settings.push_back(name);
    if (!type.is_null()) continue;
    gives_secret |= after.is_string() && after != Json("");
    if (after == true) entry.erase(name);
    if (after == true && (before != true || !section->keeps_secrets)) lacking.push_back(name);
  }
  const bool differs = change.created || !change.settings.empty();
  const auto warn = [&](absl::string_view reason) {
    report_.warnings.push_back(
        Located(document_.path, wanted.line, absl::StrCat("NOT applied: ", reason)));
  };
  if (mode_ == Mode::kStart && change.kind != "webhook") {
    if (differs) return warn(absl::StrCat("only 'ballast apply' applies '", section->name, "'"));
  } else if (!lacking.empty() && (differs || gives_secret)) {
    const auto unset = document_.unset_secrets.find({change.kind, change.name});
    const std::string reason =
        absl::StrCat("it needs its ", absl::StrJoin(lacking, " and "),
                     unset == document_.unset_secrets.end() ? "" : "; set " + unset->second);
    if (differs && mode_ == Mode::kApply) return problems.Add(wanted.line, reason);
    warn(reason);
    if (mode_ != Mode::kDryRun) return;
  } else if (differs || gives_secret) {
    writes_.push_back({section, wanted.line, std::move(entry), stored});
  }
  if (differs) report_.changes.push_back(std::move(change));
  report_.unchanged += differs ? 0 : 1;
}

absl::Status SectionPlan::Run(bool webhooks) {
  for (const auto& [section, line, entry, stored] : writes_) {
    if ((absl::string_view(section->kind) == "webhook") == webhooks)
      RETURN_IF_ERROR(FailAt(line, section->write(store_, entry, stored)));
  }
  return absl::OkStatus();
}

absl::Status SectionPlan::FailAt(int line, const absl::Status& status) {
  if (status.ok() || mode_ != Mode::kStart) return FailureAt(document_, line, status);
  report_.warnings.push_back(
      Located(document_.path, line, absl::StrCat("NOT applied: ", status.message())));
  return absl::OkStatus();
}

}  // namespace ballast::apply
