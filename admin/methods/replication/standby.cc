// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "admin/methods/call.h"
#include "admin/methods/identity/identity_transfer.h"
#include "admin/standby/bucket_settings.h"
#include "admin/standby/entries.h"
#include "admin/standby/progress.h"
#include "admin/standby/receive_plan.h"
#include "admin/standby/receiver.h"
#include "admin/switchover/state.h"
#include "admin/switchover/steps.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/config/standby_role.h"
#include "catalog/config/stored_config.h"
#include "catalog/documents/encryption_setting.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/objects/replicas.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "client/master/cache_age.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "protos/admin_standby.pb.h"
#include "protos/admin_switch.pb.h"

namespace ballast::admin {

// ReceiveSettings, PromoteCopy and DemoteCopy.

namespace {

using standby::Entries;
using standby::Entry;
using standby::EntryName;
using standby::GoOn;
using standby::Lease;
using standby::ReadEntries;
using standby::SaveOwnSettings;
using standby::WithState;
using standby::WriteEntries;
using standby::WriteEntry;

constexpr size_t kSampledObjects = 1000;
constexpr size_t kSourceBytesMax = 128;

bool IsNoSuchBucket(const absl::Status& status) {
  return s3::ErrorOf(status).name == s3::kNoSuchBucket.name;
}

absl::StatusOr<api::ReceiveSettingsResponse> ReceiveSettings(
    Call& call, const api::ReceiveSettingsRequest& request) {
  api::ReceiveSettingsResponse response;
  const std::string& source =
      request.has_bucket_deletion() ? request.bucket_deletion().source() : request.source();
  if (source.empty()) {
    ASSIGN_OR_RETURN(const auto names, s3::config::ReadIntegrationNames(call.client));
    response.mutable_integrations()->Assign(names.begin(), names.end());
    response.set_atomic(true);  // a source of version 1.1 numbers its pages only then
    return response;
  }
  if (source == call.cluster_id() || !client::IsOneLine(source, kSourceBytesMax)) {
    return absl::InvalidArgumentError("'source' must be the id of another cluster");
  }
  RETURN_IF_ERROR(WithState(call, [&](Lease& lease) -> absl::Status {
    ASSIGN_OR_RETURN(response, standby::Receiver(call, lease).Receive(request));
    return absl::OkStatus();
  }));
  return response;
}

// Makes the changes of one PromoteCopy, or only lists them.
class Promotion {
 public:
  Promotion(Call& call, const StoredIdentities& stored, const Entries& entries, bool dry_run,
            bool resumes)
      : call_(call),
        stored_(stored),
        entries_(entries),
        dry_run_(dry_run),
        has_new_deny_(resumes),
        keys_(call.client),
        buckets_(call.client) {}

  absl::Status Apply(const EntryName& name, const Entry& entry) {
    if (name.kind != standby::Kind::kBucket && !std::exchange(has_mappings_, true))
      RETURN_IF_ERROR(standby::PromoteLdap(call_.client, stored_, entries_, dry_run_, response));
    if (entry.is_own()) return absl::OkStatus();
    // They wait for the next promotion.
    if (name.kind == standby::Kind::kMapping && lacks_deny_) return absl::OkStatus();
    absl::Status status;
    if (entry.key.has_value()) {
      status = ApplyKey(name, *entry.key, entry.source);
    } else if (entry.bucket.has_value() && entry.state == Entry::State::kReceived) {
      status = ApplyBucket(name, OfAllSources(*entry.bucket, entry));
    } else if (entry.bucket.has_value()) {
      status = ApplyDenies(name, OfAllSources(standby::OnlyPolicy(*entry.bucket), entry),
                           "gets only the Denies of the source's policy");
    }
    const bool stays_disabled = entry.key.has_value() && entry.key->disabled;
    if (absl::IsNotFound(status) || IsNoSuchBucket(status) ||
        (stays_disabled && client::IsUnreadableRecord(status))) {
      response.add_warnings(absl::StrCat(standby::KindText(name.kind), " '", name.name,
                                         "' is skipped: ", status.message()));
    } else {
      RETURN_IF_ERROR(status);
    }
    if (dry_run_) return absl::OkStatus();
    Entry promoted{.state = Entry::State::kPromoted, .generation = entry.generation};
    if (standby::HasOwnMapping(stored_, entry)) promoted.state = Entry::State::kLocal;
    // A returning source finds its unsent changes by comparing with these.
    if (entry.state == Entry::State::kReceived) promoted.bucket = entry.bucket;
    return WriteEntry(call_.client, name, promoted);
  }

  // Their policies at the source may have denied anything.
  absl::Status CloseBucketsWithoutSettings(Lease& lease) {
    const std::vector<std::string> users = UsersOfReceivedKeys();
    ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, buckets_.List());
    for (const s3::Bucket& bucket : buckets) {
      const EntryName name{standby::Kind::kBucket, bucket.name};
      if (entries_.contains(name)) continue;
      RETURN_IF_ERROR(GoOn(call_, lease));
      ASSIGN_OR_RETURN(const bool is_copy, MayHaveReplicas(bucket.name));
      // An unreadable record denies everything already.
      const bool closes = is_copy && !users.empty() && bucket.generation != 0;
      response.add_warnings(
          absl::StrCat("bucket '", bucket.name, "' has received no settings; ",
                       closes ? "the source's users are denied until you run 'ballast policy set'"
                              : "only its own policy limits the source's keys"));
      if (!closes) continue;
      const absl::Status status = ApplyDenies(name, standby::ClosedTo(bucket.name, users),
                                              "is closed to the source's users");
      if (!IsNoSuchBucket(status)) RETURN_IF_ERROR(status);
    }
    return absl::OkStatus();
  }

  api::PromoteCopyResponse response;

 private:
  std::vector<std::string> UsersOfReceivedKeys() {
    std::set<std::string> users;
    for (const auto& [id, key] : stored_.keys) {
      const auto entry = entries_.find({standby::Kind::kKey, id});
      if (entry == entries_.end() || !entry->second.key.has_value() || key.user.empty()) continue;
      if (!NamesakesFor(entry->second.source).users.contains(key.user)) users.insert(key.user);
    }
    if (standby::HasReceivedLdap(stored_, entries_)) users.insert(s3::kAnyDirectoryUser);
    return {users.begin(), users.end()};
  }

  // It reads one page; a larger bucket counts as having some.
  absl::StatusOr<bool> MayHaveReplicas(const std::string& bucket) {
    const client::ListOptions list{.prefix = bucket + "/", .limit = kSampledObjects};
    ASSIGN_OR_RETURN(const auto page, client::Versions(call_.client).List(list));
    return page.more || absl::c_any_of(page.objects, [](const auto& version) {
             return !s3::MetadataOf(version, s3::kReplicaName).empty();
           });
  }

  absl::Status ApplyKey(const EntryName& name, const Entry::KeyRights& rights,
                        const std::string& source) {
    const auto restore = [&rights](client::AccessKey& key) {
      if (!key.read_only) return absl::OkStatus();  // it is the store's own
      key.read_only = rights.read_only;
      key.disabled = rights.disabled;
      return absl::OkStatus();
    };
    ASSIGN_OR_RETURN(const client::AccessKey before, keys_.Get(name.name));
    if (NamesakesFor(source).users.contains(before.user)) return absl::OkStatus();
    client::AccessKey after = before;
    RETURN_IF_ERROR(restore(after));
    if (after == before) return absl::OkStatus();
    // An endpoint could know the key before it knows the buckets' policies.
    if (!dry_run_ && std::exchange(has_new_deny_, false)) client::CacheAge::AwaitExpiry();
    if (!after.disabled) {
      *response.add_changes() = standby::EntryMessage(
          name, after.user.empty() ? "is enabled, in the store's own account"
                                   : absl::StrCat("is enabled, for user ", after.user));
    }
    return dry_run_ ? absl::OkStatus() : keys_.Change(name.name, restore).status();
  }

  const standby::Namesakes& NamesakesFor(const std::string& source) {
    const auto [found, is_new] = namesakes_.try_emplace(source);
    if (!is_new) return found->second;
    found->second = standby::FindNamesakes(stored_, entries_, source);
    for (const std::string& user : found->second.users) {
      response.add_warnings(absl::StrCat("user '", user,
                                         "' is not the source's user of that name, and gets none "
                                         "of that one's keys, buckets and grants"));
    }
    return found->second;
  }

  // To skip a bucket without its owner would enable the keys without its policy.
  api::BucketSettings WithLocalUsers(const api::BucketSettings& settings,
                                     const std::string& source) {
    const standby::Namesakes& namesakes = NamesakesFor(source);
    return standby::WithChange(settings, [&](s3::Bucket& bucket) {
      const std::string owner(s3::iam::NameOfAccount(bucket.owner));
      if (!owner.empty() && (!stored_.users.contains(owner) || namesakes.users.contains(owner))) {
        s3::SetOwner(bucket, s3::iam::kStoreAccount);
        response.add_warnings(absl::StrCat(
            "bucket '", bucket.name,
            "' goes to the store's own account: this store lacks the source's user '", owner, "'"));
      }
      standby::ExcludeNamesakes(namesakes, bucket);
    });
  }

  api::BucketSettings OfAllSources(const api::BucketSettings& first, const Entry& entry) {
    api::BucketSettings settings = WithLocalUsers(first, entry.source);
    for (const auto& [source, other] : entry.other_policies) {
      if (source == call_.cluster_id()) {
        api::BucketSettings own = WithLocalUsers(other, entry.source);
        own.set_lifecycle(settings.lifecycle());  // it cannot end a lock
        settings = standby::WithOtherPolicy(settings, own);
        response.add_warnings(absl::StrCat(
            "bucket '", first.name(),
            "' has locked unsent versions, so it allows only what it allowed in both stores; if "
            "its owners or ACL settings differ, it is private and expires nothing"));
        continue;
      }
      settings = standby::WithOtherPolicy(settings, WithLocalUsers(other, source));
      response.add_warnings(absl::StrCat(
          "bucket '", first.name(), "' also has the source ", source,
          "; it gets the Denies of both, and only the Allows that they share; if their owners, ACL "
          "settings or lifecycle rules differ, it is private and expires nothing"));
    }
    return settings;
  }

  // The source's keys are going to reach the objects of a bucket that was left out or deleted, too.
  absl::Status ApplyDenies(const EntryName& name, const api::BucketSettings& denies,
                           const char* detail) {
    if (!s3::MayDeny(denies.policy())) return absl::OkStatus();
    ASSIGN_OR_RETURN(s3::Bucket bucket, buckets_.FindRecord(name.name, s3::Freshness::kCurrent));
    const api::BucketSettings own = standby::SettingsOf(bucket);
    if (!bucket.view.empty() || !standby::ApplyDenies(denies, bucket)) return absl::OkStatus();
    has_new_deny_ = true;
    *response.add_changes() = standby::EntryMessage(name, detail);
    if (dry_run_) return absl::OkStatus();
    RETURN_IF_ERROR(SaveOwnSettings(call_.client, own));
    return buckets_.Change(name.name,
                           [&](s3::Bucket& current) { standby::ApplyDenies(denies, current); });
  }

  // It reads one page, so that the time of a promotion does not grow with the objects.
  absl::Status WarnOfUnknownAccess(const std::string& bucket) {
    const client::ListOptions list{.prefix = bucket + "/", .limit = kSampledObjects};
    ASSIGN_OR_RETURN(const client::ListResult page, call_.client.List(list));
    if (absl::c_any_of(page.objects, s3::HasUnknownAccess)) {
      response.add_warnings(
          absl::StrCat("bucket '", bucket,
                       "' has objects that version 1.0 copied without their owners and ACLs; they "
                       "stay private until the source runs 'ballast replicate verify --repair'"));
    }
    return absl::OkStatus();
  }

  // A default with a key that this store lacks makes every write fail.
  absl::Status ProvideKmsKey(const api::BucketSettings& settings) {
    const s3::EncryptionSetting setting = s3::EncryptionSetting::Load(settings.encryption());
    if (!setting.uses_kms) return absl::OkStatus();
    s3::KeyRingStore keyless(call_.client, "");
    s3::KeyRingStore& store = call_.key_ring == nullptr ? keyless : *call_.key_ring;
    ASSIGN_OR_RETURN(const auto keys, store.named_keys().List(&call_.cancel));
    const std::string name = s3::crypto::KmsChoice{setting.key_id}.name();
    if (name.empty() ? !keys.empty() : keys.contains(name)) return absl::OkStatus();
    if (!keys.empty() && (dry_run_ || store.named_keys().Create(name).ok()))
      return absl::OkStatus();
    response.add_warnings(absl::StrCat(
        "bucket '", settings.name(), "' refuses writes until this store has the KMS key '",
        name.empty() ? "NAME" : name, "'; add it to the --encryption-key-file"));
    return absl::OkStatus();
  }

  absl::Status ApplyBucket(const EntryName& name, api::BucketSettings settings) {
    RETURN_IF_ERROR(ProvideKmsKey(settings));
    ASSIGN_OR_RETURN(s3::Bucket bucket, buckets_.FindCurrent(name.name));
    if (!bucket.view.empty()) return absl::NotFoundError("it is a view");
    has_new_deny_ |= settings.policy() != bucket.policy && s3::MayDeny(settings.policy());
    if (!dry_run_) RETURN_IF_ERROR(SaveOwnSettings(call_.client, standby::SettingsOf(bucket)));
    standby::ApplyHarmless(settings, bucket);
    std::vector<std::string> changed = standby::ApplyWithheld(settings, bucket);
    const std::vector<std::string> rules = standby::ApplyRules(settings, bucket);
    changed.insert(changed.end(), rules.begin(), rules.end());
    // A record of the promotion, not a setting. NamesakesFor warns of the users.
    std::erase(changed, "namesakes");
    if (!changed.empty()) {
      *response.add_changes() = standby::EntryMessage(
          name, absl::StrCat("gets the source's ", absl::StrJoin(changed, ", ")));
    }
    RETURN_IF_ERROR(WarnOfUnknownAccess(name.name));
    if (dry_run_) return absl::OkStatus();
    const auto change = [&settings](s3::Bucket& current) {
      standby::ApplyHarmless(settings, current);
      standby::ApplyWithheld(settings, current);
      standby::ApplyRules(settings, current);
      current.promoted = true;
      return absl::OkStatus();
    };
    return rules.empty() ? buckets_.TryChange(name.name, change)
                         : buckets_.ChangeRules(name.name, change);
  }

  Call& call_;
  const StoredIdentities& stored_;
  const Entries& entries_;
  const bool dry_run_;
  bool has_new_deny_;
  const bool lacks_deny_ = !standby::FindLackingDeny(stored_, entries_).empty();
  bool has_mappings_ = false;
  std::map<std::string, standby::Namesakes> namesakes_;  // by source
  client::AccessKeys keys_;
  s3::Buckets buckets_;
};

absl::StatusOr<api::PromoteCopyResponse> PromoteCopy(Call& call,
                                                     const api::PromoteCopyRequest& request) {
  if (call.reach != Reach::kStore) return StoreKeyDenied();
  api::PromoteCopyResponse response;
  RETURN_IF_ERROR(WithState(call, [&](Lease& lease) -> absl::Status {
    ASSIGN_OR_RETURN(const auto warnings, standby::Receiver(call, lease).Settle(request.dry_run()));
    ASSIGN_OR_RETURN(const Entries entries, ReadEntries(call.client));
    if (entries.empty()) {
      return absl::FailedPreconditionError(
          "this store has received no settings; only the destination of 'replicate add --all' "
          "needs a promotion");
    }
    ASSIGN_OR_RETURN(const StoredIdentities stored, ReadIdentities(call.client));
    Promotion promotion(call, stored, entries, request.dry_run(),
                        /*resumes=*/lease.content()["promoted"] == true);
    promotion.response.mutable_warnings()->Add(warnings.begin(), warnings.end());
    if (lease.content()["promoted"] != true)
      RETURN_IF_ERROR(promotion.CloseBucketsWithoutSettings(lease));
    if (!request.dry_run() && lease.content()["promoted"] != true) {
      RETURN_IF_ERROR(WriteEntries(call, lease, standby::PlanLocal(stored, entries)));
      lease.content()["promoted"] = true;
      RETURN_IF_ERROR(lease.Store());
    }
    // Backward, so that no key can write before the buckets' policies are in force.
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
      RETURN_IF_ERROR(GoOn(call, lease));
      RETURN_IF_ERROR(promotion.Apply(entry->first, entry->second));
    }
    response = std::move(promotion.response);
    RETURN_IF_ERROR(s3::Buckets(call.client).InvalidateReads());
    standby::WarnOfPartialTransfers(lease, request.dry_run(), response);
    return absl::OkStatus();
  }));
  if (request.dry_run()) return response;
  client::CacheAge::AwaitExpiry();  // endpoints may still have the keys and settings of the standby
  RETURN_IF_ERROR(switchover::OpenAfterPromotion(call));
  return response;
}

// A bucket that has never been in standby has no settings of its own to return to.
absl::Status SaveEmptySettings(Call& call, Lease& lease, const Entries& entries) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  for (const s3::Bucket& bucket : buckets) {
    const auto entry = entries.find({standby::Kind::kBucket, bucket.name});
    if (!bucket.view.empty() ||
        (entry != entries.end() && !entry->second.is_own() && entry->second.bucket.has_value())) {
      continue;
    }
    api::BucketSettings empty;
    empty.set_name(bucket.name);
    empty.set_owner(bucket.owner);
    RETURN_IF_ERROR(GoOn(call, lease));
    RETURN_IF_ERROR(SaveOwnSettings(call.client, empty));
  }
  return absl::OkStatus();
}

absl::StatusOr<api::DemoteCopyResponse> DemoteCopy(Call& call,
                                                   const api::DemoteCopyRequest& /*request*/) {
  if (call.reach != Reach::kStore) return StoreKeyDenied();
  api::DemoteCopyResponse response;
  RETURN_IF_ERROR(WithState(call, [&](Lease& lease) -> absl::Status {
    RETURN_IF_ERROR(standby::Receiver(call, lease).Settle(/*dry_run=*/false).status());
    ASSIGN_OR_RETURN(const StoredIdentities stored, ReadIdentities(call.client));
    ASSIGN_OR_RETURN(const Entries entries, ReadEntries(call.client));
    RETURN_IF_ERROR(SaveEmptySettings(call, lease, entries));
    const Entries offered = standby::PlanDemotion(stored, entries, call.access_key_id);
    RETURN_IF_ERROR(WriteEntries(call, lease, offered));
    response.set_entries(static_cast<uint32_t>(
        absl::c_count_if(offered, [](const auto& one) { return !one.second.is_own(); })));
    // The store has changed since its last source reported.
    const auto is_outdated = [&](const s3::SourceReport& report) {
      return report.bucket == kUnbucketed && lease.content()["promoted"] == true;
    };
    RETURN_IF_ERROR(s3::RemoveSourceReports(call.client, is_outdated).status());
    lease.content()["promoted"] = false;
    return absl::OkStatus();
  }));
  return response;
}

// The methods that move the writes between a store and its copy.

absl::Status SwitchToCopy(Call& call, const api::SwitchToCopyRequest& request,
                          switchover::Report report) {
  return switchover::Coordinate(call, switchover::kSwitch, request.options(), report);
}

absl::Status ReturnFromCopy(Call& call, const api::ReturnFromCopyRequest& request,
                            switchover::Report report) {
  return switchover::Coordinate(call, switchover::kReturn, request.options(), report);
}

}  // namespace

void AddStandbyMethods(Handlers& handlers) {
  handlers.Add(ReceiveSettings, PromoteCopy, DemoteCopy, SwitchToCopy, ReturnFromCopy,
               switchover::TakeOver, switchover::ReadState, switchover::RunStep);
}

}  // namespace ballast::admin
