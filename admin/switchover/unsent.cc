// SPDX-License-Identifier: Apache-2.0
#include "admin/switchover/unsent.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/message_json.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/standby/bucket_settings.h"
#include "admin/standby/receive_plan.h"
#include "admin/standby/transfer.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/standby_role.h"
#include "catalog/documents/setting_plan.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/replicas.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/replica_origin.h"
#include "replication/delivery/source_versions.h"
#include "s3/auth/signature_v4.h"
#include "s3/integrations/ldap/accounts.h"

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
    for (const s3::setting::Row* const row : s3::setting::Differences(s3::Bucket(), bucket)) {
      std::string text;
      for (const s3::setting::Field& field : row->fields) {
        const nlohmann::json value = field.Read(bucket);
        absl::StrAppend(&text, value.is_string() ? value.get<std::string>() : value.dump(), "\n");
      }
      digests[row->name] = absl::BytesToHexString(s3::Sha256(text));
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
  ASSIGN_OR_RETURN(const uint64_t written_unix_ms, state.WrittenUnixMs());
  return written_unix_ms > unix_ms;
}

constexpr uint64_t kKeysPerKeepAlive = 100;

bool PeerHas(const std::string& peer, const v1::ObjectInfo& entry) {
  const std::string id = BucketIdOf(peer, BucketOfKey(entry.key()));
  const std::optional<ReplicaOrigin> origin = s3::ReplicaOriginOf(entry);
  return (origin.has_value() && origin->CameFrom(id)) ||
         absl::c_any_of(entry.receipts(), [&](const v1::Receipt& receipt) {
           return ReceiptText::Parse(receipt.remote_version_id()).bucket_id == id;
         });
}

// Returns whether a version stays in place.
absl::StatusOr<bool> SetAside(Call& call, const s3::Bucket& bucket, const v1::ObjectInfo& entry,
                              bool dry_run, Report report) {
  client::Deletion deletion{.key = entry.key(), .if_generation_match = entry.generation()};
  if (!bucket.versioning.empty()) deletion.version_id = entry.version_id();
  deletion.new_version.emplace().set_retains(true);
  const absl::Status status =
      dry_run ? absl::OkStatus()
              : client::Versions(call.client, &call.cancel).Delete(deletion).status();
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) return false;
  if (ReasonOf(status) != v1::REASON_OBJECT_LOCKED) RETURN_IF_ERROR(status);
  if (entry.is_delete_marker()) return false;
  api::SwitchProgress progress;
  api::SwitchProgress::UnsentWrite& write = *progress.add_unsent();
  write.set_key(entry.key());
  if (status.ok()) write.set_id(VersionIdText(entry.generation()));
  RETURN_IF_ERROR(report(progress));
  return !status.ok();
}

// This store counts as a second source of the bucket, so its promotion allows only what both did.
absl::Status RecordOwnPolicy(Call& call, const s3::Bucket& bucket) {
  ASSIGN_OR_RETURN(standby::Entries entries, standby::ReadEntries(call.client));
  const standby::EntryName name{standby::Kind::kBucket, bucket.name};
  entries[name].other_policies.try_emplace(call.cluster_id(),
                                           standby::OnlyPolicy(standby::SettingsOf(bucket)));
  return standby::WriteEntry(call.client, name, entries[name]);
}

// Any other setting, also a future one, needs consent.
constexpr absl::string_view kHarmlessSettings[] = {
    "name",  "description", "display_name", "email", "limits", "tags",
    "quota", "compression", "rate limits",  "dn",    "ldap",   "only_allows"};

// A promotion replaces such a setting, but never removes it.
bool IsLasting(const std::string& name) {
  return absl::c_any_of(s3::setting::Rows(), [&name](const s3::setting::Row& row) {
    return row.name == name && (row.standby.how == s3::setting::Standby::kShardRule ||
                                row.standby.how == s3::setting::Standby::kShardRuleAtOnce);
  });
}

std::string DigestIn(const SettingDigests& values, const std::string& name) {
  const auto found = values.find(name);
  return found == values.end() ? "" : found->second;
}

std::vector<std::string> UndoneValues(const SettingDigests& source, const CopySetting& copy) {
  SettingDigests all = source;
  all.insert(copy.values.begin(), copy.values.end());
  std::vector<std::string> names;
  for (const auto& [name, digest] : all) {
    const std::string own = DigestIn(source, name);
    if (own == DigestIn(copy.values, name)) continue;
    if (copy.sent.has_value() && own == DigestIn(*copy.sent, name)) continue;
    if (!copy.values.contains(name) && IsLasting(name)) continue;
    names.push_back(name);
  }
  return names;
}

}  // namespace

absl::StatusOr<standby::Transfer> ReadLastTransfer(Call& call, const std::string& destination) {
  standby::Lease record(call.client, standby::kTransferDirectory, destination);
  RETURN_IF_ERROR(record.Read(&call.cancel));
  const nlohmann::json& rule = record.content()["rule"];
  return standby::LastAttempt<standby::Transfer>(
      record.content(), rule.is_number_unsigned() ? rule.get<uint64_t>() : 0);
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

absl::Status SetAsideUnsentWrites(Call& call, const std::string& peer, const api::SwitchRule& rule,
                                  bool dry_run, Report report) {
  ASSIGN_OR_RETURN(std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  buckets.emplace_back().name = kUnbucketed;
  for (const s3::Bucket& bucket : buckets) {
    if (absl::c_linear_search(rule.excluded_buckets(), bucket.name) ||
        absl::c_linear_search(rule.unstarted_buckets(), bucket.name)) {
      continue;
    }
    replication::SourceKeys keys(call.client, bucket.name, call.cancel);
    bool has_locked = false;
    for (uint64_t count = 0;; ++count) {
      if (count % kKeysPerKeepAlive == 0) RETURN_IF_ERROR(report(api::SwitchProgress()));
      ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
      if (entries.empty()) break;
      for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        if (PeerHas(peer, *entry) || entry->modified_unix_ms() < rule.since_unix_ms()) break;
        ASSIGN_OR_RETURN(const bool stays, SetAside(call, bucket, *entry, dry_run, report));
        has_locked |= stays;
      }
    }
    if (has_locked) RETURN_IF_ERROR(RecordOwnPolicy(call, bucket));
  }
  return absl::OkStatus();
}

std::vector<UndoneSetting> PlanUndoneSettings(const SourceSettings& source,
                                              const CopySettings& copy) {
  using standby::Kind;
  std::vector<UndoneSetting> undone;
  const auto add = [&undone](const standby::EntryName& name, absl::string_view what,
                             bool needs_consent) {
    undone.push_back({absl::StrCat(standby::KindText(name.kind), " '", PrintableText(name.name),
                                   "' ", what, needs_consent ? " (needs consent)" : ""),
                      needs_consent});
  };
  for (const auto& [name, other] : copy) {
    if (source.contains(name) || !other.received || other.values.contains("disabled")) continue;
    if (name.kind == Kind::kBucket && !other.sent.has_value()) continue;  // its deletion was sent
    add(name, "was removed here, and comes back from the copy", other.grants);
  }
  for (const auto& [name, own] : source) {
    if (!own.may_be_unsent) continue;
    const auto other = copy.find(name);
    if (other == copy.end()) {
      if (name.kind != Kind::kBucket && name.kind != Kind::kPolicy &&
          !own.values.contains("disabled")) {
        add(name, "is not at the copy, and will be disabled",
            name.kind == Kind::kMapping && !own.values.contains("only_allows"));
      }
      continue;
    }
    const std::vector<std::string> values = UndoneValues(own.values, other->second);
    if (values.empty()) continue;
    const bool is_revoked =
        (name.kind == Kind::kUser || name.kind == Kind::kKey) && !other->second.grants;
    const bool is_harmless = absl::c_all_of(values, [](const std::string& value) {
      return absl::c_linear_search(kHarmlessSettings, value);
    });
    add(name,
        absl::StrCat("was changed here, and gets the copy's value of: ",
                     PrintableText(absl::StrJoin(values, ", "))),
        !is_revoked && !is_harmless);
  }
  return undone;
}

}  // namespace ballast::admin::switchover
