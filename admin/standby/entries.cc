// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/entries.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "admin/message_json.h"
#include "admin/methods/identity/identity_transfer.h"
#include "catalog/records/records.h"
#include "catalog/records/unreadable_records.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"
#include "s3/integrations/ldap/directory.h"

namespace ballast::admin::standby {
namespace {

constexpr std::array<absl::string_view, 6> kKindTexts = {"policy", "group", "mapping",
                                                         "user",   "key",   "bucket"};
constexpr std::array<absl::string_view, 5> kStateTexts = {"received", "absent", "promoted",
                                                          "shared", "local"};

template <typename Item>
bool DecodeBySource(const nlohmann::json& record, const char* field,
                    std::map<std::string, Item>& items) {
  const nlohmann::json others = record.value(field, nlohmann::json::object());
  for (const auto& other : others.items()) {
    if (!FromJson(other.value(), UnknownFields::kReject, items[other.key()]).ok()) return false;
  }
  return true;
}

constexpr char kEntryDirectory[] = "s3/standby/entries";

// A bucket is closed by a promotion, unless a transfer replaces its entry first. An identity counts as the store's own.
Entry InPlaceOfUnreadable(const EntryName& name, const std::string& source) {
  if (name.kind == Kind::kMapping) return {.source = source, .conflicts = true};  // it may deny
  if (name.kind != Kind::kBucket) return {.state = Entry::State::kPromoted};
  api::BucketSettings closed;
  closed.set_name(name.name);
  closed.set_policy(s3::DenyAllBucketPolicy(name.name));
  return {.source = source, .bucket = closed};
}

}  // namespace

absl::string_view KindText(Kind kind) { return kKindTexts[static_cast<size_t>(kind)]; }

absl::StatusOr<EntryName> ParseEntryName(absl::string_view kind, absl::string_view name) {
  const auto* const found = std::find(kKindTexts.begin(), kKindTexts.end(), kind);
  if (found == kKindTexts.end()) {
    return absl::InvalidArgumentError("a kind must be policy, group, mapping, user, key or bucket");
  }
  return EntryName{static_cast<Kind>(found - kKindTexts.begin()), std::string(name)};
}

api::StandbyEntry EntryMessage(const EntryName& name, absl::string_view detail) {
  api::StandbyEntry message;
  message.set_kind(std::string(KindText(name.kind)));
  message.set_name(name.name);
  message.set_detail(std::string(detail));
  return message;
}

nlohmann::json EncodeEntry(const Entry& entry) {
  nlohmann::json record = {{"state", std::string(kStateTexts[static_cast<size_t>(entry.state)])},
                           {"source", entry.source}};
  if (entry.key.has_value()) {
    record["key"] = {{"read_only", entry.key->read_only}, {"disabled", entry.key->disabled}};
  }
  if (entry.bucket.has_value()) record["bucket"] = ToJson(*entry.bucket);
  for (const auto& [source, settings] : entry.other_policies)
    record["other_policies"][source] = ToJson(settings);
  if (entry.conflicts) record["conflicts"] = true;
  if (entry.mapping.has_value()) record["mapping"] = ToJson(*entry.mapping);
  if (entry.enables_user) record["enables_user"] = true;
  if (entry.offered) record["offered"] = true;
  if (entry.follows) record["follows"] = true;
  for (const auto& [source, mapping] : entry.other_denies)
    record["other_denies"][source] = ToJson(mapping);
  return record;
}

std::optional<Entry> DecodeEntry(absl::string_view text) {
  const nlohmann::json record = ParseJson(text).value_or(nullptr);
  if (!client::HasShapeOf(record, EncodeEntry({}))) return std::nullopt;
  const auto* const state =
      std::find(kStateTexts.begin(), kStateTexts.end(), record["state"].get<std::string>());
  if (state == kStateTexts.end()) return std::nullopt;
  Entry entry{.state = static_cast<Entry::State>(state - kStateTexts.begin()),
              .source = record["source"]};
  entry.conflicts = record.contains("conflicts");
  entry.enables_user = record.contains("enables_user");
  entry.offered = record.contains("offered");
  entry.follows = record.contains("follows");
  if (record.contains("mapping") &&
      !FromJson(record["mapping"], UnknownFields::kReject, entry.mapping.emplace()).ok()) {
    return std::nullopt;
  }
  if (const auto key = record.find("key"); key != record.end()) {
    if (!client::HasShapeOf(*key, {{"read_only", false}, {"disabled", false}})) return std::nullopt;
    entry.key = Entry::KeyRights{.read_only = (*key)["read_only"], .disabled = (*key)["disabled"]};
  }
  if (!DecodeBySource(record, "other_policies", entry.other_policies) ||
      !DecodeBySource(record, "other_denies", entry.other_denies)) {
    return std::nullopt;
  }
  if (record.contains("bucket") &&
      !FromJson(record["bucket"], UnknownFields::kReject, entry.bucket.emplace()).ok()) {
    return std::nullopt;
  }
  return entry;
}

absl::StatusOr<Entries> ReadEntries(client::Client& client) {
  ASSIGN_OR_RETURN(const auto records, client::Records(client, kEntryDirectory).ReadAll());
  Entries entries;
  std::map<EntryName, uint64_t> unreadable;
  std::string source;
  for (const auto& [path, record] : records) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(path, absl::MaxSplits('/', 1));
    const absl::StatusOr<EntryName> name = ParseEntryName(parts.first, parts.second);
    if (!name.ok()) continue;
    std::optional<Entry> entry = DecodeEntry(record.text);
    if (!entry.has_value()) {
      unreadable[*name] = record.generation;
      continue;
    }
    if (entry->state == Entry::State::kReceived) source = entry->source;
    entry->generation = record.generation;
    entries[*name] = *std::move(entry);
  }
  for (const auto& [name, generation] : unreadable) {
    entries[name] = InPlaceOfUnreadable(name, source);
    entries[name].generation = generation;
  }
  return entries;
}

absl::StatusOr<bool> HasEntries(client::Client& client, client::Cancellation* cancel) {
  const std::string prefix = absl::StrCat(kReservedPrefix, kEntryDirectory, "/");
  ASSIGN_OR_RETURN(const auto page, client.List({.prefix = prefix, .limit = 1, .cancel = cancel}));
  return !page.objects.empty();
}

absl::Status WriteEntry(client::Client& client, const EntryName& name, const Entry& entry) {
  return client::Records(client, kEntryDirectory)
      .Write(absl::StrCat(KindText(name.kind), "/", name.name), EncodeEntry(entry),
             entry.generation);
}

namespace {

// Why a received mapping cannot be put in force; empty if it can.
std::string MappingObstacle(const StoredIdentities& stored, const Entry& entry) {
  if (!entry.mapping.has_value()) return entry.conflicts ? "its record cannot be read" : "";
  if (HasOwnMapping(stored, entry)) return "this store has its own policies for that DN";
  const bool has_policies =
      absl::c_all_of(entry.mapping->policies().names(),
                     [&stored](const std::string& name) { return stored.policies.contains(name); });
  return has_policies && !entry.conflicts ? "" : "this store lacks the source's policy";
}

// Whether the DN is going to have all policies of another source's mapping.
bool CoversMapping(const StoredIdentities& stored, const Entry& entry,
                   const api::Identities::Mapping& other) {
  api::Identities::Mapping future;
  if (!entry.offered && stored.mappings.contains(MappingName(other))) {
    future = stored.mappings.at(MappingName(other));
  } else if (entry.state == Entry::State::kReceived && MappingObstacle(stored, entry).empty()) {
    future = entry.mapping.value_or(future);
  }
  return other.has_policies() &&
         absl::c_all_of(other.policies().names(), [&future](const std::string& policy) {
           return absl::c_linear_search(future.policies().names(), policy);
         });
}

void WarnOfOtherDenies(const StoredIdentities& stored, const Entry& entry,
                       api::PromoteCopyResponse& response) {
  for (const auto& [source, other] : entry.other_denies) {
    if (CoversMapping(stored, entry, other)) continue;
    response.add_warnings(
        absl::StrCat("mapping '", MappingName(other), "' lacks a Deny of the source ", source, ": ",
                     other.has_policies() ? absl::StrJoin(other.policies().names(), ", ")
                                          : "its policy is left out"));
  }
}

// What a promotion puts in force. Adds the changes and warnings to `response`. Pure.
api::Identities PlanLdapPromotion(const StoredIdentities& stored, const Entries& entries,
                                  api::PromoteCopyResponse& response) {
  api::Identities changes;
  const std::string lacking = FindLackingDeny(stored, entries);
  for (const auto& [name, entry] : entries) {
    WarnOfOtherDenies(stored, entry, response);
    if (entry.state != Entry::State::kReceived) continue;
    if (entry.enables_user && stored.users.contains(name.name)) {
      api::Identities::User& user = *changes.add_users();
      user.set_name(name.name);
      user.set_disabled(false);
      *response.add_changes() = EntryMessage(name, "is enabled, with a policy of its own");
    }
    if (!entry.mapping.has_value()) continue;
    std::string obstacle = MappingObstacle(stored, entry);
    if (obstacle.empty() && !entry.offered && stored.mappings.contains(name.name)) continue;
    if (obstacle.empty() && !lacking.empty()) obstacle = LacksDenyingMapping(lacking);
    const std::string policies = absl::StrJoin(entry.mapping->policies().names(), ", ");
    if (obstacle.empty()) {
      *changes.mutable_ldap()->add_mappings() = *entry.mapping;
      *response.add_changes() = EntryMessage(name, "gets the policies " + policies);
    } else {
      response.add_warnings(
          absl::StrCat("mapping '", name.name, "' does not get ", policies, ": ", obstacle));
    }
  }
  return changes;
}

}  // namespace

absl::Status WithdrawMappings(client::Client& client, const api::Identities::Mappings& withdrawn,
                              absl::FunctionRef<absl::Status()> go_on) {
  RETURN_IF_ERROR(go_on());
  RETURN_IF_ERROR(WriteMappingEntries(client, withdrawn));
  ASSIGN_OR_RETURN(Entries entries, ReadEntries(client));
  for (auto& [name, entry] : entries) {
    if (!std::exchange(entry.offered, false)) continue;
    RETURN_IF_ERROR(go_on());
    RETURN_IF_ERROR(WriteEntry(client, name, entry));
  }
  return absl::OkStatus();
}

std::string FindLackingDeny(const StoredIdentities& stored, const Entries& entries) {
  for (const auto& [name, entry] : entries) {
    for (const auto& [source, other] : entry.other_denies) {
      if (!CoversMapping(stored, entry, other)) return name.name;
    }
    if (name.kind != Kind::kMapping || entry.state != Entry::State::kReceived) continue;
    const bool only_allows = entry.mapping.has_value() && entry.mapping->only_allows();
    if (!only_allows && !MappingObstacle(stored, entry).empty()) return name.name;
  }
  return "";
}

bool HasReceivedLdap(const StoredIdentities& stored, const Entries& entries) {
  return absl::c_any_of(entries, [&stored](const auto& one) {
    if (one.second.state != Entry::State::kReceived) return false;
    const auto user = stored.users.find(one.first.name);
    return one.first.kind == Kind::kMapping ||
           (user != stored.users.end() && s3::ldap::IsDirectoryUser(user->second));
  });
}

bool HasOwnMapping(const StoredIdentities& stored, const Entry& entry) {
  if (!entry.mapping.has_value() || entry.offered) return false;
  const auto own = stored.mappings.find(MappingName(*entry.mapping));
  return own != stored.mappings.end() && !HasSamePolicies(own->second, *entry.mapping);
}

absl::Status PromoteLdap(client::Client& client, const StoredIdentities& stored,
                         const Entries& entries, bool dry_run, api::PromoteCopyResponse& response) {
  const api::Identities changes = PlanLdapPromotion(stored, entries, response);
  if (changes.ByteSizeLong() == 0) return absl::OkStatus();
  if (s3::ldap::Directory(client).FindSettings().value_or(nullptr) == nullptr) {
    response.add_warnings(
        "directory users and their keys have no access until you run 'ballast integration add "
        "identity_ldap' at this store");
  }
  if (dry_run) return absl::OkStatus();
  // Every endpoint learns the buckets' policies, then the mappings, and then the keys.
  client::CacheAge::AwaitExpiry();
  RETURN_IF_ERROR(WriteIdentities(client, changes, stored, [] { return absl::OkStatus(); }));
  if (!stored.mappings.empty()) client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

}  // namespace ballast::admin::standby
