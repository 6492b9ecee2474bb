// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/unsent_settings.h"

#include <set>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/types/reserved_keys.h"
#include "gateway/admin/message_json.h"
#include "gateway/admin/methods/identity_transfer.h"
#include "gateway/admin/standby/bucket_settings.h"
#include "gateway/admin/standby/entry_records.h"
#include "gateway/admin/standby/pages.h"
#include "gateway/admin/standby/receive_plan.h"
#include "gateway/admin/switchover/settings_diff.h"
#include "gateway/s3/auth/digest.h"
#include "gateway/s3/ldap/mappings.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/standby_role.h"

namespace ballast::admin::switchover {
namespace {

using standby::EntryName;
using standby::Kind;

SettingDigests IdentityDigests(const Message& identity) {
  SettingDigests digests;
  const Json json = ToJson(identity);
  for (const auto& field : json.items()) {
    if (field.value() != false)
      digests[field.key()] = absl::BytesToHexString(s3::Sha256(JsonText(field.value())));
  }
  return digests;
}

SettingDigests BucketDigests(const api::BucketSettings& settings) {
  SettingDigests digests;
  standby::WithChange(settings, [&digests](s3::Bucket& bucket) {
    if (bucket.policy.empty()) bucket.policy_for_anonymous = false;
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (row.IsDefault(bucket)) continue;
      std::string text;
      for (const s3::setting::Field& field : row.fields) {
        const nlohmann::json value = field.Read(bucket);
        absl::StrAppend(&text, value.is_string() ? value.get<std::string>() : value.dump(), "\n");
      }
      digests[std::string(row.name)] = absl::BytesToHexString(s3::Sha256(text));
    }
  });
  return digests;
}

absl::StatusOr<std::map<EntryName, SettingDigests>> ReadDigests(Call& call,
                                                                const StoredIdentities& stored) {
  std::map<EntryName, SettingDigests> all;
  for (const api::ReceiveSettingsRequest& page : standby::PlanPages("", stored, {})) {
    const api::Identities& sent = page.identities();
    for (const auto& one : sent.policies()) all[{Kind::kPolicy, one.name()}] = IdentityDigests(one);
    for (const auto& one : sent.groups()) all[{Kind::kGroup, one.name()}] = IdentityDigests(one);
    for (const auto& one : sent.users()) all[{Kind::kUser, one.name()}] = IdentityDigests(one);
    for (const auto& one : sent.keys()) all[{Kind::kKey, one.id()}] = IdentityDigests(one);
  }
  for (const auto& [name, one] : stored.mappings)
    all[{Kind::kMapping, name}] = IdentityDigests(one);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  for (const s3::Bucket& bucket : buckets) {
    if (bucket.view.empty())
      all[{Kind::kBucket, bucket.name}] = BucketDigests(standby::SettingsOf(bucket));
  }
  return all;
}

std::set<std::string> AttachedPolicies(const StoredIdentities& stored) {
  std::set<std::string> attached;
  for (const auto& [name, user] : stored.users) {
    if (!user.disabled) attached.insert(user.policies.begin(), user.policies.end());
  }
  for (const auto& [name, group] : stored.groups) {
    if (!group.disabled) attached.insert(group.policies.begin(), group.policies.end());
  }
  for (const auto& [name, mapping] : stored.mappings)
    attached.insert(mapping.policies().names().begin(), mapping.policies().names().end());
  return attached;
}

std::optional<SettingDigests> DecodeDigests(const nlohmann::json& json) {
  if (!json.is_object() || !absl::c_all_of(json, [](const auto& one) { return one.is_string(); }))
    return std::nullopt;
  return json.get<SettingDigests>();
}

absl::Status DecodeCopySetting(const std::string& line, CopySettings& copy) {
  nlohmann::json json = ParseJson(line).value_or(nullptr);
  const bool has_shape = client::HasShapeOf(
      json, {{"kind", ""}, {"name", ""}, {"received", false}, {"grants", false}});
  const auto values = has_shape ? DecodeDigests(json["values"]) : std::nullopt;
  if (!values.has_value()) return absl::InvalidArgumentError("its response is malformed");
  ASSIGN_OR_RETURN(const EntryName name, standby::ParseEntryName(json["kind"].get<std::string>(),
                                                                 json["name"].get<std::string>()));
  copy[name] = {.values = *values,
                .received = json["received"] == true,
                .grants = json["grants"] == true,
                .sent = DecodeDigests(json["sent"])};
  return absl::OkStatus();
}

absl::StatusOr<CopySettings> ReadCopySettings(Call& call, Peer& peer) {
  StepRequest request;
  request.set_step(StepRequest::STEP_REVERSE);
  request.set_peer(call.cluster_id());
  request.set_dry_run(true);
  CopySettings copy;
  const absl::Status status =
      peer.Run(request, [&copy](const api::SwitchProgress& progress) -> absl::Status {
        for (const std::string& line : progress.changes())
          RETURN_IF_ERROR(DecodeCopySetting(line, copy));
        return absl::OkStatus();
      });
  if (status.ok()) return copy;
  return absl::FailedPreconditionError(
      absl::StrCat("cannot read the other store's settings: ", PrintableText(status.message())));
}

// The time of a bucket's record says nothing, because removing the rule rewrites it.
absl::StatusOr<SourceSettings> ReadSourceSettings(Call& call, const CopySettings& copy,
                                                  uint64_t sent_unix_ms) {
  ASSIGN_OR_RETURN(const StoredIdentities stored, ReadIdentities(call.client));
  ASSIGN_OR_RETURN(const standby::Entries entries, standby::ReadEntries(call.client));
  ASSIGN_OR_RETURN(const auto digests, ReadDigests(call, stored));
  const standby::Entries offered = standby::PlanDemotion(stored, entries, call.access_key_id);
  SourceSettings source;
  for (const auto& [name, values] : digests) {
    const auto entry = offered.find(name);
    // An unrestricted key that never reached the copy stays as it is.
    const bool is_replaced =
        entry != offered.end() &&
        (!entry->second.is_own() || (entry->second.follows && copy.contains(name)));
    source[name] = {values, name.kind == Kind::kBucket || is_replaced};
  }
  const std::pair<Kind, absl::string_view> directories[] = {
      {Kind::kPolicy, client::kNamedPolicyDirectory},
      {Kind::kGroup, client::kUserGroupDirectory},
      {Kind::kUser, client::kUserDirectory},
      {Kind::kKey, "access_keys"}};
  for (const auto& [kind, directory] : directories) {
    ASSIGN_OR_RETURN(const auto records,
                     client::Records(call.client, directory).List(&call.cancel));
    for (const auto& [name, record] : records) {
      if (record.modified_unix_ms() < sent_unix_ms) source[{kind, name}].may_be_unsent = false;
    }
  }
  if (stored.mappings.empty()) return source;
  ASSIGN_OR_RETURN(const v1::ObjectInfo mappings, call.client.Stat(s3::ldap::kMappingsKey));
  for (const auto& [name, mapping] : stored.mappings)
    source[{Kind::kMapping, name}].may_be_unsent &= mappings.modified_unix_ms() >= sent_unix_ms;
  return source;
}

// Only DemoteCopy stores `false`.
absl::StatusOr<bool> IsDemotedSince(Call& call, uint64_t unix_ms) {
  standby::Lease state(call.client, s3::kStandbyDirectory, "state");
  RETURN_IF_ERROR(state.Read(&call.cancel));
  if (state.content()["promoted"] != false) return false;
  ASSIGN_OR_RETURN(
      const v1::ObjectInfo record,
      call.client.Stat(absl::StrCat(kReservedPrefix, s3::kStandbyDirectory, "/state")));
  return record.modified_unix_ms() > unix_ms;
}

}  // namespace

absl::StatusOr<standby::Transfer> ReadLastTransfer(Call& call, const std::string& destination) {
  standby::Lease record(call.client, standby::kTransferDirectory, destination);
  RETURN_IF_ERROR(record.Read(&call.cancel));
  const nlohmann::json& rule = record.content()["rule"];
  return standby::DecodeTransfer(record.content(),
                                 rule.is_number_unsigned() ? rule.get<uint64_t>() : 0);
}

absl::Status ReportSettings(Call& call, Report report) {
  ASSIGN_OR_RETURN(const StoredIdentities stored, ReadIdentities(call.client));
  ASSIGN_OR_RETURN(const standby::Entries entries, standby::ReadEntries(call.client));
  ASSIGN_OR_RETURN(const auto digests, ReadDigests(call, stored));
  const std::set<std::string> attached = AttachedPolicies(stored);
  for (const auto& [name, values] : digests) {
    const auto entry = entries.find(name);
    const bool is_local =
        entry != entries.end() && entry->second.state == standby::Entry::State::kLocal;
    if (is_local && name.kind == Kind::kKey) continue;  // it is never sent
    const bool received = entry != entries.end() && !is_local;
    nlohmann::json json = {{"kind", std::string(standby::KindText(name.kind))},
                           {"name", name.name},
                           {"values", values},
                           {"received", received},
                           {"grants", !values.contains("disabled")}};
    if (name.kind == Kind::kPolicy) json["grants"] = attached.contains(name.name);
    if (name.kind == Kind::kBucket) {
      json["grants"] = values.contains("policy") || values.contains("ACL");
      const auto sent = received ? entry->second.bucket : std::optional(api::BucketSettings());
      if (sent.has_value()) json["sent"] = BucketDigests(*sent);
    }
    api::SwitchProgress progress;
    progress.add_changes(json.dump());
    RETURN_IF_ERROR(report(progress));
  }
  return absl::OkStatus();
}

absl::Status CheckUnsentSettings(Call& call, Peer& peer, const std::string& destination,
                                 const api::SwitchRule& rule, Report report) {
  ASSIGN_OR_RETURN(const standby::Transfer last, ReadLastTransfer(call, destination));
  ASSIGN_OR_RETURN(CopySettings copy, ReadCopySettings(call, peer));
  ASSIGN_OR_RETURN(const SourceSettings source, ReadSourceSettings(call, copy, last.read_unix_ms));
  for (const std::string& bucket : rule.excluded_buckets()) copy.erase({Kind::kBucket, bucket});
  for (const std::string& bucket : rule.unstarted_buckets()) copy.erase({Kind::kBucket, bucket});
  size_t refused = 0;
  for (const UndoneSetting& undone : PlanUndoneSettings(source, copy)) {
    RETURN_IF_ERROR(Warn(report, undone.text));
    if (undone.needs_consent) ++refused;
  }
  ASSIGN_OR_RETURN(const bool consents, IsDemotedSince(call, last.read_unix_ms));
  if (refused == 0 || consents) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the return would undo ", refused, " change(s) that never reached '", destination,
      "', which may widen access or lose data; repeat them there, or consent by running 'ballast "
      "replicate demote' at this store"));
}

}  // namespace ballast::admin::switchover
