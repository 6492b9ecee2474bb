// SPDX-License-Identifier: Apache-2.0
#include "admin/standby/transfer.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/standby/bucket_deletions.h"
#include "admin/standby/bucket_settings.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/integration_rules.h"
#include "catalog/config/stored_config.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/objects/key.h"
#include "protos/admin_identities.pb.h"
#include "replication/recovery/description_writer.h"
#include "replication/remote_link.h"
#include "replication/source_reports.h"
#include "replication/transfer/http_client.h"
#include "replication/transfer/store.h"

namespace ballast::admin::standby {
namespace {

constexpr size_t kWarningsMax = 20;
constexpr size_t kQuotedTextBytesMax = 400;

constexpr size_t kPageBytesMax =
    KiB(512);  // as JSON; the other half of a request is for `left_out`
constexpr size_t kPageEntriesMax = 1000;

// Absent if the response is not that of an admin API.
absl::StatusOr<std::optional<api::ReceiveSettingsResponse>> Post(
    s3::importer::RemoteStore& store, const api::ReceiveSettingsRequest& request) {
  ASSIGN_OR_RETURN(const auto reply, store.Send(AdminRequest(request)));
  ASSIGN_OR_RETURN(const std::string body, s3::importer::ReadWholeBody(*reply));
  if (s3::importer::HeaderOf(reply->headers(), "content-type") != "application/json") {
    const absl::Status refusal = s3::importer::RefusalOf("destination", reply->status(), body);
    if (absl::IsUnavailable(refusal)) return refusal;
    return std::nullopt;
  }
  const nlohmann::json json = ParseJson(body).value_or(nullptr);
  api::Error error;
  if (json.contains("error") && FromJson(json["error"], UnknownFields::kIgnore, error).ok()) {
    return s3::importer::WithErrorCode(
        absl::FailedPreconditionError(
            absl::StrCat("destination: ", error.text().substr(0, kQuotedTextBytesMax))),
        error.code());
  }
  api::ReceiveSettingsResponse response;
  if (reply->status() != 200 || !json.contains("left_out") ||
      !FromJson(json, UnknownFields::kIgnore, response).ok()) {
    return absl::UnavailableError(
        absl::StrCat("destination: HTTP ", reply->status(), " with a malformed body"));
  }
  return response;
}

struct SourceRecords {
  StoredIdentities identities;
  UnreadableIdentities lacking;
  std::vector<s3::Bucket> buckets;
  std::vector<std::string> removed_keys;  // that an earlier source had too
};

absl::StatusOr<SourceRecords> ReadSourceRecords(client::Client& client,
                                                absl::FunctionRef<absl::Status()> go_on,
                                                std::vector<std::string>& warnings) {
  SourceRecords records;
  StoredIdentities& stored = records.identities;
  const auto read = [&]() -> absl::Status {
    RETURN_IF_ERROR(go_on());
    ASSIGN_OR_RETURN(stored, ReadIdentities(client));
    ASSIGN_OR_RETURN(records.lacking, DisableUsersOfUnreadable(client, stored));
    ASSIGN_OR_RETURN(records.buckets, s3::Buckets(client).List());
    return absl::OkStatus();
  };
  ASSIGN_OR_RETURN(const auto changing, recovery::ReadRightsConsistently(client, read));
  for (const std::string& key : changing) {
    const std::string name = key.substr(client::KindOfRecord(key)->prefix().size());
    const bool is_key = absl::StartsWith(key, kAccessKeysPrefix);
    if (is_key ? !stored.keys.contains(name) : !stored.users.contains(name)) continue;
    (is_key ? stored.keys[name].disabled : stored.users[name].disabled) = true;
    warnings.push_back(absl::StrCat(client::RecordSubject(key),
                                    " was being changed, and is disabled until the next transfer"));
  }
  // A promoted copy's own keys would work at the old source after the switch back.
  ASSIGN_OR_RETURN(const Entries entries, ReadEntries(client));
  for (const auto& [name, entry] : entries) {
    if (name.kind == Kind::kKey && entry.state == Entry::State::kLocal) {
      stored.keys.erase(name.name);
    }
  }
  // A switch removes its key and then the key's entry, perhaps both since the keys were read.
  ASSIGN_OR_RETURN(const auto remaining, client::Records(client, "access_keys").List());
  std::erase_if(stored.keys, [&](const auto& key) { return !remaining.contains(key.first); });
  for (const auto& [name, entry] : entries) {
    const bool is_of_peer =
        entry.state == Entry::State::kPromoted || entry.state == Entry::State::kShared;
    if (name.kind == Kind::kKey && is_of_peer && !remaining.contains(name.name))
      records.removed_keys.push_back(name.name);
  }
  return records;
}

std::set<std::string> RecordPathsOf(const StoredIdentities& stored) {
  std::set<std::string> paths;
  for (const auto& [name, policy] : stored.policies) {
    if (policy.generation != 0) paths.insert("s3/policies/" + name);  // not a built-in one
  }
  for (const auto& [name, group] : stored.groups) paths.insert("s3/groups/" + name);
  for (const auto& [name, user] : stored.users) paths.insert("s3/users/" + name);
  for (const auto& [id, key] : stored.keys) paths.insert("access_keys/" + id);
  return paths;
}

// Names them as left out. A demoted store keeps an unrestricted key that is merely absent, because the
// sender may never have had it.
void AddRemovedKeys(const std::vector<std::string>& ids,
                    std::vector<api::ReceiveSettingsRequest>& pages) {
  for (size_t i = 0; i < ids.size(); ++i) {
    const api::StandbyEntry key = EntryMessage({Kind::kKey, ids[i]});
    if (i != 0 && i % kPageEntriesMax == 0) {
      api::ReceiveSettingsRequest& page = pages.emplace_back();
      page.set_source(pages.front().source());
      *page.mutable_after() = *page.mutable_through() = key;
    }
    *(i < kPageEntriesMax ? pages.front() : pages.back()).add_left_out() = key;
  }
}

void NumberPages(std::vector<api::ReceiveSettingsRequest>& pages) {
  api::ReceiveSettingsRequest::Position position;
  position.set_transfer(static_cast<uint32_t>(MakeSeed()));
  position.set_count(static_cast<uint32_t>(pages.size()));
  for (api::ReceiveSettingsRequest& page : pages) {
    *page.mutable_position() = position;
    position.set_index(position.index() + 1);
  }
}

absl::StatusOr<std::vector<api::BucketSettings>> ClaimBuckets(
    client::Client& client, const std::vector<s3::Bucket>& buckets, const std::string& destination,
    s3::importer::Store& remote, std::set<EntryName>& unreadable, std::set<std::string>& incomplete,
    std::vector<std::string>& warnings) {
  const auto follows_rule = [&](const s3::ReplicationTarget& target) {
    return target.from_all && target.destination == destination && !target.rules.empty();
  };
  const auto may_have_copy = [&](const s3::ReplicationTarget& target) {
    return target.from_all && target.destination == destination;
  };
  const s3::BucketClaims claims(client, destination);
  std::vector<api::BucketSettings> all;
  for (const s3::Bucket& bucket : buckets) {
    if (bucket.generation == 0) unreadable.insert({Kind::kBucket, bucket.name});
    const absl::StatusOr<s3::Replication> replication = s3::ParseReplication(bucket.replication);
    if (!replication.ok() || absl::c_none_of(replication->targets, may_have_copy)) continue;
    // The objects of an excluded bucket stay at the copy, so its Denies must stay current there.
    const bool is_excluded = absl::c_none_of(replication->targets, follows_rule);
    absl::Status status;
    if (is_excluded) {
      const absl::StatusOr<bool> was_copied = claims.IsHeldBy(bucket);
      if (was_copied.ok() && !*was_copied) continue;
      status = was_copied.status();
    } else {
      status = claims.Claim(bucket, remote);
    }
    if ((absl::IsUnavailable(status) && !client::IsUnreadableRecord(status)) ||
        absl::IsCancelled(status))
      return status;
    if (status.ok()) {
      api::BucketSettings settings = SettingsOf(bucket);
      if (!is_excluded) status = CheckSettings(settings);
      if (is_excluded || !status.ok()) {
        settings = OnlyDenies(settings);
        settings.set_cors("<");  // invalid, so that the destination leaves the bucket out
        incomplete.insert(bucket.name);
      }
      all.push_back(std::move(settings));
    }
    if (!status.ok()) {
      warnings.push_back(
          absl::StrCat("bucket '", bucket.name, "' is left out: ", status.message()));
    }
  }
  return all;
}

// Without `store`, which is then not a Ballast, it only removes their records.
absl::Status TransferDeletions(client::Client& client, const std::string& destination,
                               s3::importer::RemoteStore* store,
                               absl::FunctionRef<absl::Status()> go_on) {
  return SendBucketDeletions(
      client, destination, [&](const BucketDeletion& deletion) -> absl::Status {
        if (store == nullptr) return absl::OkStatus();
        RETURN_IF_ERROR(go_on());
        api::ReceiveSettingsRequest request;
        *request.mutable_bucket_deletion() = deletion;
        ASSIGN_OR_RETURN(const auto response, Post(*store, request));
        if (response.has_value() && !response->deletion_unfinished()) return absl::OkStatus();
        return absl::UnavailableError(
            absl::StrCat("the destination is still deleting the bucket '", deletion.name(), "'"));
      });
}

absl::Status CompareIntegrations(client::Client& client, const api::ReceiveSettingsResponse& copy,
                                 std::vector<std::string>& warnings) {
  ASSIGN_OR_RETURN(const auto needed, s3::config::ReadIntegrationNames(client));
  const std::string lack = s3::config::LackingIntegrations(
      "the copy", needed, {copy.integrations().begin(), copy.integrations().end()});
  if (!lack.empty()) warnings.push_back(lack);
  return absl::OkStatus();
}

void Shorten(std::vector<std::string>& warnings) {
  if (const size_t count = warnings.size(); count > kWarningsMax) {
    warnings.resize(kWarningsMax);
    warnings.push_back(absl::StrCat("and ", count - kWarningsMax, " more"));
  }
  for (std::string& warning : warnings) warning = warning.substr(0, kQuotedTextBytesMax);
}

}  // namespace

s3::importer::StoreRequest AdminRequest(const Message& request) {
  return {
      .method = "POST",
      .bucket = ".ballast",
      .key = absl::StrCat(absl::StripPrefix(kHttpPrefix, "/.ballast/"), Method::Of(request).name()),
      .headers = {{"content-type", "application/json"}},
      .document = JsonText(ToJson(request))};
}

bool KeepsSecrets(const s3::Destination& destination) {
  const std::string url = absl::StrCat(absl::StripSuffix(destination.url, "/"), ":");
  if (destination.allow_plaintext || absl::StartsWith(url, "https://")) return true;
  if (!destination.proxy.empty()) return false;
  return absl::StartsWith(url, "http://127.0.0.1:") || absl::StartsWith(url, "http://localhost:") ||
         absl::StartsWith(url, "http://[::1]:");
}

absl::StatusOr<TransferResult> TransferSettings(client::Client& client,
                                                const std::string& destination_name,
                                                const client::Cancellation& cancel,
                                                absl::FunctionRef<absl::Status()> go_on) {
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Open(destination_name));
  s3::importer::RemoteStore store(s3::StoreOptionsOf(destination), /*retries=*/0, cancel);
  // Another kind of store must not see a secret.
  ASSIGN_OR_RETURN(const auto probe, Post(store, {}));
  TransferResult result;
  // First, because a new bucket of the same name needs the remote one. A failure delays no setting.
  const absl::Status deleted =
      TransferDeletions(client, destination_name, probe.has_value() ? &store : nullptr, go_on);
  if (!probe.has_value()) return TransferResult{.unsupported = true};
  if (!KeepsSecrets(destination)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "secret keys are not sent over plain HTTP; use HTTPS, or 'ballast destination set ",
        destination_name, " --allow-plaintext'"));
  }
  RETURN_IF_ERROR(CompareIntegrations(client, *probe, result.warnings));
  ASSIGN_OR_RETURN(SourceRecords records, ReadSourceRecords(client, go_on, result.warnings));
  auto& [stored, lacking, all_buckets, removed_keys] = records;
  result.identities = RecordPathsOf(stored);
  if (stored.lacks_mappings) {
    result.warnings.emplace_back(
        "LDAP mappings are left out: a record that they need cannot be read");
  }
  std::set<EntryName> unreadable;
  for (const std::string& name : lacking.policies) unreadable.insert({Kind::kPolicy, name});
  for (const std::string& name : lacking.groups) unreadable.insert({Kind::kGroup, name});
  std::set<std::string> incomplete;
  ASSIGN_OR_RETURN(const auto buckets, ClaimBuckets(client, all_buckets, destination_name, store,
                                                    unreadable, incomplete, result.warnings));
  for (const EntryName& name : unreadable) {
    result.warnings.push_back(absl::StrCat(KindText(name.kind), " '", name.name,
                                           "' is left out: its record cannot be read"));
  }
  std::vector<api::StandbyEntry> left_out;
  absl::Status missing;
  std::vector<api::ReceiveSettingsRequest> pages =
      PlanPages(destination.SourceId(client.cluster().cluster_id()), stored, buckets, unreadable);
  AddRemovedKeys(removed_keys, pages);
  NumberPages(pages);
  for (api::ReceiveSettingsRequest& page : pages) {
    RETURN_IF_ERROR(go_on());
    page.mutable_left_out()->Add(left_out.begin(), left_out.end());
    ASSIGN_OR_RETURN(const auto response, Post(store, page));
    if (!response.has_value()) {
      return absl::UnavailableError("destination: the response is not that of the admin API");
    }
    for (const api::StandbyEntry& entry : response->left_out()) {
      if (entry.kind() == "bucket" && incomplete.contains(entry.name())) continue;
      result.warnings.push_back(
          absl::StrCat(entry.kind(), " '", entry.name(), "' is left out: ", entry.detail()));
      if (entry.kind() != "key" && entry.kind() != "bucket") {
        left_out.emplace_back(entry).clear_detail();
      }
    }
    for (const std::string& id : response->shared_keys()) {
      result.warnings.push_back(
          absl::StrCat("key '", id, "' is also the destination's own, and can write there"));
    }
    for (const std::string& name : response->missing_buckets()) {
      missing.Update(
          absl::NotFoundError(absl::StrCat("the destination does not have the bucket '",
                                           name.substr(0, kQuotedNameBytesMax), "' yet")));
    }
  }
  RETURN_IF_ERROR(deleted);
  RETURN_IF_ERROR(missing);
  Shorten(result.warnings);
  return result;
}

absl::Status CheckNotPromoted(s3::importer::RemoteStore& store, const std::string& cluster_id) {
  // A store reports a promotion before it refuses this invalid, empty range.
  api::ReceiveSettingsRequest request;
  request.set_source(cluster_id);
  request.mutable_after()->set_kind("none");
  request.mutable_through()->set_kind("policy");
  absl::Status status = Post(store, request).status();
  const std::string code = s3::importer::ErrorCodeOf(status);
  // A store that takes no settings from this key is not its standby.
  const bool is_refused = code == "INVALID_ARGUMENT" || code == "PERMISSION_DENIED" ||
                          code == "UNIMPLEMENTED" || code == "NOT_FOUND";
  return is_refused ? absl::OkStatus() : status;
}

std::vector<api::ReceiveSettingsRequest> PlanPages(const std::string& source,
                                                   const StoredIdentities& stored,
                                                   const std::vector<api::BucketSettings>& buckets,
                                                   std::set<EntryName> skipped) {
  std::vector<api::ReceiveSettingsRequest> pages(1);
  size_t bytes = 0;
  size_t entries = 0;
  EntryName last;
  const auto skip_next = [&] {
    EntryName before = *skipped.begin();
    while (!before.name.empty()) {
      before.name.pop_back();
      if (IsValidUtf8(before.name)) break;
    }
    *pages.back().mutable_through() = EntryMessage(std::max(last, before));
    last = skipped.extract(skipped.begin()).value();
    *pages.emplace_back().mutable_after() = EntryMessage(last);
    bytes = entries = 0;
  };
  const auto page_for = [&](const EntryName& name,
                            const Message& item) -> api::ReceiveSettingsRequest& {
    while (!skipped.empty() && *skipped.begin() < name) skip_next();
    const size_t size = JsonText(ToJson(item)).size();
    if (entries == kPageEntriesMax || (entries > 0 && bytes + size > kPageBytesMax)) {
      *pages.back().mutable_through() = EntryMessage(last);
      *pages.emplace_back().mutable_after() = EntryMessage(last);
      bytes = entries = 0;
    }
    bytes += size;
    ++entries;
    last = name;
    return pages.back();
  };
  api::Identities all = DescribeIdentities(stored, Reach::kStore);
  for (const api::Identities::Policy& policy : all.policies()) {
    *page_for({Kind::kPolicy, policy.name()}, policy).mutable_identities()->add_policies() = policy;
  }
  for (api::Identities::Group& group : *all.mutable_groups()) {
    group.clear_members();
    *page_for({Kind::kGroup, group.name()}, group).mutable_identities()->add_groups() = group;
  }
  for (const auto& [name, mapping] : stored.mappings) {
    api::Identities& page = *page_for({Kind::kMapping, name}, mapping).mutable_identities();
    *page.mutable_ldap()->add_mappings() = mapping;
  }
  for (api::Identities::User& user : *all.mutable_users()) {
    user.clear_secret();
    *page_for({Kind::kUser, user.name()}, user).mutable_identities()->add_users() = user;
  }
  for (const auto& [id, stored_key] : stored.keys) {
    if (!IsTransferred(stored_key, stored)) continue;
    api::Identities::Key key;
    DescribeKey(stored_key, key);
    *page_for({Kind::kKey, id}, key).mutable_identities()->add_keys() = key;
  }
  for (const api::BucketSettings& bucket : buckets) {
    *page_for({Kind::kBucket, bucket.name()}, bucket).add_buckets() = bucket;
  }
  while (!skipped.empty()) skip_next();
  // These are not entries, so they come last, in pages whose range is empty.
  size_t removed = 0;
  for (const std::string& id : all.removed_users().names()) {
    if (removed++ % kPageEntriesMax == 0) {
      api::ReceiveSettingsRequest& page = pages.emplace_back();
      *page.mutable_after() = *page.mutable_through() = EntryMessage({Kind::kUser, id});
    }
    pages.back().mutable_identities()->mutable_removed_users()->add_names(id);
  }
  for (api::ReceiveSettingsRequest& page : pages) page.set_source(source);
  return pages;
}

}  // namespace ballast::admin::standby
