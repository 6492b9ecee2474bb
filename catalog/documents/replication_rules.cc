// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/replication_rules.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "catalog/records/envelope.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "common/types/objects/key.h"

namespace ballast::s3 {
namespace {

using nlohmann::json;
using Selection = ReplicationTarget::Selection;

// An older endpoint would send the buckets that a rule excludes.
constexpr FeatureLevel kExclusionsLevel = 14;

constexpr char kRefilteredField[] = "refiltered_unix_ms";  // optional

// The fields of each record, for both directions.
template <typename Visit>
void VisitFields(ReplicationRule& rule, Visit visit) {
  visit("id", rule.id);
  visit("enabled", rule.enabled);
  visit("priority", rule.priority);
  visit("prefix", rule.prefix);
  visit("tags", rule.tags);
  visit("delete_markers", rule.delete_markers);
  visit("version_deletes", rule.version_deletes);
  visit("existing_objects", rule.existing_objects);
  visit("replica_modifications", rule.replica_modifications);
}

template <typename Visit>
void VisitFields(ReplicationTarget& target, Visit visit) {
  visit("id", target.id);
  visit("uuid", target.uuid);
  visit("destination", target.destination);
  visit("remote_bucket", target.remote_bucket);
  visit("allows_permanent_deletes", target.allows_permanent_deletes);
  visit("from_all", target.from_all);
  visit("rules", target.rules);
  visit("since_unix_ms", target.since_unix_ms);
}

template <typename Visit>
void VisitFields(StoreRule& rule, Visit visit) {
  visit("destination", rule.destination);
  visit("permanent_deletes", rule.permanent_deletes);
  visit("only_new", rule.only_new);
  visit("id", rule.id);
}

template <typename Value>
json ToStored(const Value& value) {
  return json(value);
}

template <typename Record>
json ToStored(const std::vector<Record>& records) {
  json list = json::array();
  for (Record record : records) {
    json& stored = list.emplace_back();
    VisitFields(record, [&](const char* name, auto& value) { stored[name] = ToStored(value); });
  }
  return list;
}

// These return false if `stored` has another type.
template <typename Value>
bool FromStored(const json& stored, Value& value) {
  if (stored.type() != json(value).type()) return false;
  if (stored.is_structured() &&
      !absl::c_all_of(stored, [](const json& one) { return one.is_string(); })) {
    return false;
  }
  value = stored.get<Value>();
  return true;
}

template <typename Record>
bool FromStored(const json& list, std::vector<Record>& records) {
  if (!list.is_array()) return false;
  bool sound = true;
  for (const json& stored : list) {
    VisitFields(records.emplace_back(), [&](const char* name, auto& value) {
      sound = sound && stored.contains(name) && FromStored(stored[name], value);
    });
  }
  return sound;
}

template <typename Record>
bool ParseList(absl::string_view text, const char* name, std::vector<Record>& records) {
  if (text.empty()) return true;
  const json stored = json::parse(text, nullptr, /*allow_exceptions=*/false);
  return stored.contains(name) && FromStored(stored[name], records);
}

// What decides whether an entry is left out. A disabled rule leaves its entries pending.
auto FiltersOf(const ReplicationTarget& target) {
  std::set<std::tuple<std::string, Tags, bool, uint32_t>> filters;
  for (const ReplicationRule& rule : target.rules) {
    filters.emplace(rule.prefix, rule.tags, rule.delete_markers,
                    rule.delete_markers ? 0 : rule.priority);
  }
  return filters;
}

// An enabled rule before a disabled one, then by priority. Null if none matches.
const ReplicationRule* ApplicableRule(const ReplicationTarget& target, absl::string_view key,
                                      const Tags& tags) {
  const ReplicationRule* best = nullptr;
  for (const ReplicationRule& rule : target.rules) {
    if (!absl::StartsWith(key, rule.prefix) || !absl::c_includes(tags, rule.tags)) continue;
    if (best == nullptr ||
        (rule.enabled != best->enabled ? rule.enabled : rule.priority > best->priority)) {
      best = &rule;
    }
  }
  return best;
}

}  // namespace

Selection ReplicationTarget::SelectVersion(absl::string_view key, const Tags& tags) const {
  const ReplicationRule* rule = ApplicableRule(*this, key, tags);
  if (rule == nullptr) return Selection::kSkip;
  return rule->enabled ? Selection::kSend : Selection::kPaused;
}

Selection ReplicationTarget::SelectDeletion(absl::string_view key) const {
  const ReplicationRule* rule = ApplicableRule(*this, key, {});
  if (rule == nullptr || !rule->delete_markers) return Selection::kSkip;
  return rule->enabled ? Selection::kSend : Selection::kPaused;
}

bool ReplicationTarget::SendsPermanentDeletes(absl::string_view key) const {
  const ReplicationRule* rule = ApplicableRule(*this, key, {});
  return allows_permanent_deletes && rule != nullptr && rule->version_deletes;
}

bool ReplicationTarget::paused() const {
  return absl::c_none_of(rules, [](const auto& rule) { return rule.enabled; });
}

std::string ReplicationTarget::Arn() const {
  return absl::StrCat("arn:minio:replication::", uuid, ":", remote_bucket);
}

bool Replication::HasRules() const {
  return absl::c_any_of(targets, [](const auto& target) { return !target.rules.empty(); });
}

std::vector<uint64_t> Replication::Ids() const {
  std::vector<uint64_t> ids;
  for (const ReplicationTarget& target : targets) {
    if (target.id != 0) ids.push_back(target.id);
  }
  return ids;
}

absl::StatusOr<Replication> ParseReplication(absl::string_view text) {
  Replication replication;
  bool sound = ParseList(text, "targets", replication.targets);
  if (sound && absl::StrContains(text, kRefilteredField)) {
    const json stored = json::parse(text, nullptr, /*allow_exceptions=*/false);
    for (size_t i = 0; sound && i < replication.targets.size(); ++i) {
      sound = FromStored(stored["targets"][i].value(kRefilteredField, json(0U)),
                         replication.targets[i].refiltered_unix_ms);
    }
  }
  if (sound) return replication;
  return absl::DataLossError("the replication settings of the bucket are damaged");
}

std::string EncodeReplication(const Replication& replication) {
  json stored;
  stored["targets"] = ToStored(replication.targets);
  for (size_t i = 0; i < replication.targets.size(); ++i) {
    if (const uint64_t unix_ms = replication.targets[i].refiltered_unix_ms; unix_ms != 0)
      stored["targets"][i][kRefilteredField] = unix_ms;
  }
  return client::RecordText(stored);
}

absl::StatusOr<v1::ReplicationTargets> ShardTargetsOf(const Replication& replication) {
  if (replication.targets.size() > kReplicationTargetsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("a bucket has at most ", kReplicationTargetsMax, " replication targets"));
  }
  v1::ReplicationTargets all;
  for (const ReplicationTarget& target : replication.targets) {
    if (target.rules.empty()) continue;
    v1::ReplicationTargets::Target& one = *all.add_targets();
    one.set_id(target.id);
    one.set_only_new(true);
    std::set<std::string> prefixes;
    for (const ReplicationRule& rule : target.rules) {
      prefixes.insert(rule.prefix);
      if (rule.existing_objects) one.set_only_new(false);
      if (rule.version_deletes) one.set_permanent_deletes(target.allows_permanent_deletes);
    }
    if (!prefixes.contains("")) one.mutable_prefixes()->Add(prefixes.begin(), prefixes.end());
    if (target.rules.size() > kTargetPrefixesMax ||
        all.ByteSizeLong() > kReplicationTargetsBytesMax) {
      return absl::InvalidArgumentError(
          "a replication target has at most 100 rules, and a bucket 16 KiB of prefixes");
    }
  }
  return all;
}

absl::StatusOr<std::vector<StoreRule>> ParseStoreRules(absl::string_view text) {
  std::vector<StoreRule> rules;
  bool sound = ParseList(text, "rules", rules);
  const json stored = json::parse(text, nullptr, /*allow_exceptions=*/false);
  for (size_t i = 0; sound && i < rules.size(); ++i) {
    const json& rule = stored["rules"][i];
    sound = FromStored(rule.value("remote_prefix", json("")), rules[i].remote_prefix) &&
            FromStored(rule.value("excluded", json::array()), rules[i].excluded);
  }
  if (sound) return rules;
  return absl::DataLossError("the record of 'ballast replicate add --all' is damaged");
}

std::string EncodeStoreRules(const std::vector<StoreRule>& rules) {
  json stored;
  stored["rules"] = ToStored(rules);
  for (size_t i = 0; i < rules.size(); ++i) {
    if (!rules[i].remote_prefix.empty())
      stored["rules"][i]["remote_prefix"] = rules[i].remote_prefix;
    if (rules[i].excluded.empty()) continue;
    stored["rules"][i]["excluded"] = rules[i].excluded;
    client::RequireLevel(stored, kExclusionsLevel);
  }
  return client::RecordText(stored);
}

std::string StoreRule::RemoteName(const std::string& bucket) const {
  constexpr size_t kNameBytesMax = 63;
  if (bucket == kUnbucketed || remote_prefix.empty()) return bucket;
  std::string name = remote_prefix + bucket;
  if (name.size() <= kNameBytesMax) return name;
  const std::string checksum = absl::StrFormat("%08x", ComputeCrc32c(bucket).value);
  return name.substr(0, kNameBytesMax - checksum.size()) + checksum;
}

void FollowStoreRules(const std::vector<StoreRule>& rules, const std::string& name,
                      Replication& replication) {
  std::vector<ReplicationTarget>& targets = replication.targets;
  std::erase_if(targets, [&](const ReplicationTarget& target) {
    return target.from_all && absl::c_none_of(rules, [&](const StoreRule& rule) {
             return rule.destination == target.destination &&
                    rule.RemoteName(name) == target.remote_bucket;
           });
  });
  for (const StoreRule& rule : rules) {
    auto target = absl::c_find_if(targets, [&](const ReplicationTarget& one) {
      return one.destination == rule.destination && one.remote_bucket == rule.RemoteName(name);
    });
    if (target == targets.end()) {
      target = targets.insert(
          target, {.destination = rule.destination, .remote_bucket = rule.RemoteName(name)});
    } else if (target->from_all && target->rules.empty()) {
      continue;
    }
    // A target of the bucket's own is taken over, with its receipts.
    target->from_all = true;
    target->allows_permanent_deletes = rule.permanent_deletes;
    target->rules = {{.id = "all",
                      .version_deletes = rule.permanent_deletes,
                      .existing_objects = !rule.only_new}};
    if (rule.excluded.contains(name)) target->rules.clear();
  }
}

void MarkChangedFilters(const Replication& before, uint64_t now_unix_ms, Replication& replication) {
  for (ReplicationTarget& target : replication.targets) {
    const auto old = absl::c_find_if(before.targets, [&target](const ReplicationTarget& one) {
      return one.id != 0 && one.id == target.id;
    });
    if (old == before.targets.end()) {
      target.refiltered_unix_ms = 0;  // it has no receipts
    } else if (FiltersOf(*old) != FiltersOf(target)) {
      target.refiltered_unix_ms = std::max(now_unix_ms, old->refiltered_unix_ms + 1);
    }
  }
}

void AssignTargetIds(Rng& rng, uint64_t now_unix_ms, Replication& replication) {
  for (ReplicationTarget& target : replication.targets) {
    if (target.uuid.empty()) {
      const uint64_t high = rng.Next();
      const uint64_t low = rng.Next();
      target.uuid = absl::StrFormat("%08x-%04x-%04x-%04x-%012x", high >> 32, (high >> 16) & 0xffff,
                                    high & 0xffff, low >> 48, low & 0xffff'ffff'ffff);
    }
    if (target.rules.empty()) target.id = 0;
    while (!target.rules.empty() && target.id == 0) {
      target.id = rng.Next();
      target.since_unix_ms = now_unix_ms;
    }
  }
}

namespace {

constexpr size_t kReplicationRuleIdBytesMax = 255;
constexpr size_t kReplicationPrefixBytesMax = 1024;

// `value` stays if the element or its Status is absent or empty.
absl::Status ParseSwitch(pugi::xml_node element, bool& value) {
  RETURN_IF_ERROR(CheckChildren(element, {"Status"}));
  const std::string status = TextOf(element, "Status");
  if (status.empty()) return absl::OkStatus();
  if (status != "Enabled" && status != "Disabled") {
    return MakeError(kMalformedXml, absl::StrCat("the Status of ", element.name(),
                                                 " must be Enabled or Disabled"));
  }
  value = status == "Enabled";
  return absl::OkStatus();
}

// mc sends all three children of Filter, the unused ones empty.
absl::Status ParseReplicationFilter(pugi::xml_node node, ReplicationRule& rule) {
  const pugi::xml_node filter = node.child("Filter");
  RETURN_IF_ERROR(CheckChildren(filter, {"Prefix", "Tag/", "And/"}));
  RETURN_IF_ERROR(CheckChildren(filter.child("And"), {"Prefix", "*Tag/"}));
  pugi::xml_document tags;
  for (const pugi::xml_node part : {node, filter, filter.child("And")}) {
    if (const absl::string_view prefix = part.child_value("Prefix"); !prefix.empty()) {
      if (!rule.prefix.empty()) return MakeError(kMalformedXml, "a rule has at most one Prefix");
      rule.prefix = std::string(prefix);
    }
    for (const pugi::xml_node tag : part.children("Tag")) {
      RETURN_IF_ERROR(CheckChildren(tag, {"Key", "Value"}));
      if (*tag.child_value("Key") != '\0' || *tag.child_value("Value") != '\0')
        tags.append_copy(tag);
    }
  }
  ASSIGN_OR_RETURN(rule.tags, ParseTagSet(tags, kObjectTagsMax));
  bool sound = rule.prefix.size() <= kReplicationPrefixBytesMax && IsValidUtf8(rule.prefix);
  for (const auto& [key, value] : rule.tags)
    sound = sound && IsValidUtf8(key) && IsValidUtf8(value);
  return sound ? absl::OkStatus()
               : MakeError(kInvalidRequest, "a filter is UTF-8, and its Prefix at most 1024 bytes");
}

absl::Status CheckSupportedOptions(pugi::xml_node node) {
  const pugi::xml_node destination = node.child("Destination");
  const pugi::xml_node criteria = node.child("SourceSelectionCriteria");
  RETURN_IF_ERROR(
      CheckChildren(destination, {"Bucket", "StorageClass", "Account", "AccessControlTranslation/",
                                  "EncryptionConfiguration/", "Metrics/", "ReplicationTime/"}));
  RETURN_IF_ERROR(CheckChildren(criteria, {"ReplicaModifications/", "SseKmsEncryptedObjects/"}));
  for (const pugi::xml_node option :
       {destination.child("Account"), destination.child("AccessControlTranslation"),
        destination.child("EncryptionConfiguration"), destination.child("Metrics"),
        destination.child("ReplicationTime")}) {
    if (option && TextOf(option, "Status") != "Disabled") {
      return MakeError(kNotImplemented,
                       absl::StrCat(option.name(), " is not supported in a replication rule"));
    }
  }
  const std::string storage_class = TextOf(destination, "StorageClass");
  return storage_class.empty() || storage_class == "STANDARD"
             ? absl::OkStatus()
             : MakeError(kNotImplemented, "a replication rule cannot choose a storage class");
}

absl::StatusOr<ReplicationRule> ParseReplicationRule(pugi::xml_node node) {
  RETURN_IF_ERROR(CheckChildren(
      node,
      {"ID", "Status", "Priority", "Prefix", "Filter/", "Destination/", "DeleteMarkerReplication/",
       "DeleteReplication/", "ExistingObjectReplication/", "SourceSelectionCriteria/"}));
  RETURN_IF_ERROR(CheckSupportedOptions(node));
  const std::string status = TextOf(node, "Status");
  if (status != "Enabled" && status != "Disabled") {
    return MakeError(kMalformedXml, "the Status of a Rule must be Enabled or Disabled");
  }
  // As on Amazon, only the older form of a rule replicates markers by default.
  ReplicationRule rule{.id = TextOf(node, "ID"),
                       .enabled = status == "Enabled",
                       .delete_markers = !node.child("Filter")};
  if (rule.id.size() > kReplicationRuleIdBytesMax || !IsValidUtf8(rule.id)) {
    return MakeError(kInvalidRequest, "an ID is at most 255 bytes of UTF-8");
  }
  if (node.child("Priority") && !absl::SimpleAtoi(TextOf(node, "Priority"), &rule.priority)) {
    return MakeError(kMalformedXml, "Priority must be a number from 0 to 4294967295");
  }
  RETURN_IF_ERROR(ParseReplicationFilter(node, rule));
  RETURN_IF_ERROR(ParseSwitch(node.child("DeleteMarkerReplication"), rule.delete_markers));
  RETURN_IF_ERROR(ParseSwitch(node.child("DeleteReplication"), rule.version_deletes));
  RETURN_IF_ERROR(ParseSwitch(node.child("ExistingObjectReplication"), rule.existing_objects));
  RETURN_IF_ERROR(ParseSwitch(node.child("SourceSelectionCriteria").child("ReplicaModifications"),
                              rule.replica_modifications));
  return rule;
}

absl::StatusOr<ReplicationTarget*> FindTargetByArn(absl::string_view arn,
                                                   Replication& replication) {
  std::vector<ReplicationTarget*> found;
  for (ReplicationTarget& target : replication.targets) {
    if (!target.from_all &&
        (arn == target.Arn() || arn == "arn:aws:s3:::" + target.remote_bucket)) {
      found.push_back(&target);
    }
  }
  if (found.size() == 1) return found.front();
  return MakeError(
      kNoSuchTarget,
      found.empty()
          ? "Destination/Bucket is not the ARN of a target of this bucket; an administrator "
            "adds one with 'ballast replicate add --bind-only' or 'mc replicate add'"
          : "several targets have a bucket of this name; use the ARN from 'ballast replicate "
            "list'");
}

void AddSwitch(pugi::xml_node node, const char* name, bool value) {
  AddText(node.append_child(name), "Status", value ? "Enabled" : "Disabled");
}

void AddReplicationRule(pugi::xml_node node, const ReplicationRule& rule, const std::string& arn) {
  AddText(node, "ID", rule.id);
  AddText(node, "Status", rule.enabled ? "Enabled" : "Disabled");
  AddNumber(node, "Priority", rule.priority);
  pugi::xml_node filter = node.append_child("Filter");
  if (rule.tags.size() + (rule.prefix.empty() ? 0 : 1) > 1) filter = filter.append_child("And");
  if (!rule.prefix.empty() || rule.tags.empty()) AddText(filter, "Prefix", rule.prefix);
  for (const auto& [key, value] : rule.tags) {
    const pugi::xml_node tag = filter.append_child("Tag");
    AddText(tag, "Key", key);
    AddText(tag, "Value", value);
  }
  AddText(node.append_child("Destination"), "Bucket", arn);
  AddSwitch(node, "DeleteMarkerReplication", rule.delete_markers);
  AddSwitch(node, "DeleteReplication", rule.version_deletes);
  AddSwitch(node, "ExistingObjectReplication", rule.existing_objects);
  AddSwitch(node.append_child("SourceSelectionCriteria"), "ReplicaModifications",
            rule.replica_modifications);
}

}  // namespace

absl::Status ApplyReplicationDocument(pugi::xml_node root, Replication& replication) {
  RETURN_IF_ERROR(CheckChildren(root, {"Role", "*Rule/"}));
  if (root && !root.child("Rule")) return MakeError(kMalformedXml, "at least one Rule is required");
  for (ReplicationTarget& target : replication.targets) {
    if (!target.from_all) target.rules.clear();
  }
  std::set<std::string> ids;
  for (const pugi::xml_node node : root.children("Rule")) {
    const std::string id = TextOf(node, "ID");
    if (!id.empty() && !ids.insert(id).second)
      return MakeError(kInvalidRequest, "two rules have the same ID");
  }
  int unnamed = 0;
  for (const pugi::xml_node node : root.children("Rule")) {
    ASSIGN_OR_RETURN(ReplicationRule rule, ParseReplicationRule(node));
    while (rule.id.empty()) {
      if (std::string id = absl::StrCat("rule-", ++unnamed); !ids.contains(id))
        rule.id = std::move(id);
    }
    ASSIGN_OR_RETURN(ReplicationTarget* const target,
                     FindTargetByArn(TextOf(node.child("Destination"), "Bucket"), replication));
    target->rules.push_back(std::move(rule));
  }
  const absl::Status limits = ShardTargetsOf(replication).status();
  return limits.ok() ? limits : MakeError(kInvalidRequest, limits.message());
}

std::string ReplicationDocument(const Replication& replication) {
  pugi::xml_document document;
  pugi::xml_node root = AddRoot(document, "ReplicationConfiguration");
  AddText(root, "Role", "");
  for (const ReplicationTarget& target : replication.targets) {
    if (target.from_all) continue;
    for (const ReplicationRule& rule : target.rules) {
      AddReplicationRule(root.append_child("Rule"), rule, target.Arn());
    }
  }
  return root.child("Rule") ? ToText(document) : "";
}

}  // namespace ballast::s3
