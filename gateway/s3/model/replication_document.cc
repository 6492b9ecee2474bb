// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/replication_document.h"

#include <cstddef>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/status_macros.h"
#include "common/types/key.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/tags.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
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
