// SPDX-License-Identifier: Apache-2.0
#include "tools/import/restore/new_store.h"

#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/admin/named_policies.h"
#include "client/admin/records.h"
#include "client/admin/sealing_keys.h"
#include "client/admin/session_epoch.h"
#include "client/master/cache_age.h"
#include "client/records/kinds.h"
#include "client/records/storage.h"
#include "common/base/status_macros.h"
#include "common/types/downtime.h"
#include "common/types/error.h"
#include "common/types/reserved_keys.h"
#include "common/types/restore_record.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/recovery/described_records.h"
#include "gateway/s3/model/bucket_record.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/expiry_clock.h"
#include "gateway/s3/model/interim_policy.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/replication_store.h"
#include "gateway/s3/model/setting_table.h"
#include "gateway/s3/model/unbucketed_objects.h"
#include "gateway/s3/model/unreadable_records.h"
#include "gateway/s3/policy/grants.h"
#include "tools/import/restore/bucket_walk.h"

namespace ballast::recovery {
namespace {

constexpr char kRestoreRecord[] = ".ballast/s3/recovery/restore";

nlohmann::json RestoreRecordOf(const RestoreJob& job, NewStore::Stage stage) {
  return {{"source", job.source.description.cluster_id()},
          {"with_deleted", job.options.with_deleted},
          {"generation", job.source.description.catalog().generation()},
          {"stage", static_cast<uint32_t>(stage)}};
}

// The store may have an identity provider already, whose users need no key. So a caller's restrictions precede the
// policies that it names, those precede the opening of the buckets, and the source's ways to log in come last.
enum class RecordStep { kRestrictions, kPolicies, kAdmissions };

RecordStep StepOfRecord(const std::string& key) {
  if (absl::StartsWith(key, ".ballast/s3/policies/")) return RecordStep::kPolicies;
  return absl::StartsWith(key, kAccessKeysPrefix) || absl::StartsWith(key, ".ballast/s3/ldap/")
             ? RecordStep::kAdmissions
             : RecordStep::kRestrictions;
}

// Unlike an absent policy, these keep their holders from using the others.
absl::Status CreateClosedPolicies(const RestoreJob& job, const StorePlan& plan) {
  ASSIGN_OR_RETURN(const auto present,
                   client::Records(job.client, client::kNamedPolicyDirectory).List(&job.cancel));
  bool has_any = false;
  for (const Description::Record* record : plan.records) {
    if (StepOfRecord(record->key()) != RecordStep::kPolicies) continue;
    has_any = true;
    const std::string name =
        record->key().substr(client::KindOfRecord(record->key())->prefix().size());
    if (present.contains(name)) continue;
    RETURN_IF_ERROR(client::NamedPolicies(job.client).Put(name, s3::kDenyAllPolicy).status());
  }
  if (has_any) client::CacheAge::AwaitExpiry();
  return absl::OkStatus();
}

absl::Status NotEmpty(absl::string_view what) {
  return absl::FailedPreconditionError(
      absl::StrCat("this store is not empty: it has ", what, "; restore into a new one"));
}

absl::Status CheckEmpty(const RestoreJob& job) {
  ASSIGN_OR_RETURN(const auto buckets, s3::Buckets(job.client).ListFirstNames(1));
  if (!buckets.empty()) return NotEmpty(absl::StrCat("bucket '", buckets.front(), "'"));
  for (const absl::string_view directory :
       {client::kUserDirectory, client::kUserGroupDirectory, client::kNamedPolicyDirectory}) {
    ASSIGN_OR_RETURN(const auto records, client::Records(job.client, directory).List(&job.cancel));
    if (!records.empty()) return NotEmpty(client::RecordSubject(records.begin()->second.key()));
  }
  ASSIGN_OR_RETURN(const bool has_objects, s3::HasUnbucketed(job.client, &job.cancel));
  if (has_objects) return NotEmpty("objects");
  ASSIGN_OR_RETURN(const auto rules, s3::LoadStoreRules(job.client));
  return rules.empty() ? absl::OkStatus() : NotEmpty("a replication rule");
}

// From now on, the replicas of the source count as this store's at every destination.
absl::Status InheritDestinations(const RestoreJob& job) {
  s3::Destinations destinations(job.client);
  const std::string& source = job.source.description.cluster_id();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, destinations.Names());
  for (const std::string& name : names) {
    absl::StatusOr<s3::Destination> destination = destinations.Unseal(name);
    if (absl::IsDataLoss(destination.status())) continue;
    RETURN_IF_ERROR(destination.status());
    if (absl::c_linear_search(destination->predecessors, source)) continue;
    destination->predecessors.push_back(source);
    RETURN_IF_ERROR(destinations.Store(*destination));
  }
  return absl::OkStatus();
}

// Lifecycle rules continue at the time of the copy.
absl::Status SetLifecycleClockBack(const RestoreJob& job, const StorePlan& plan) {
  const uint64_t unix_ms =
      plan.complete_unix_ms != 0 ? plan.complete_unix_ms : job.source.description.unix_ms();
  const s3::ClockHistory history(absl::FromUnixMillis(static_cast<int64_t>(unix_ms)));
  return client::Records(job.client)
      .Store(kLifecycleClockKey, MarkedAsOldCopy(history.Serialize()), std::nullopt, {},
             &job.cancel)
      .status();
}

}  // namespace

absl::StatusOr<NewStore::Stage> NewStore::Check() {
  RETURN_IF_ERROR(client::CheckRecordLevel(job_.client, job_.source.description.feature_level()));
  ASSIGN_OR_RETURN(const auto keys, client::SealingKeys(job_.client).Fetch());
  sealing_key_ = keys.current;
  if (sealing_key_.empty()) {
    return absl::FailedPreconditionError(
        "this store has no sealing key for the secrets; 'ballast secure' creates one");
  }
  const auto record = client::Records(job_.client).Read(kRestoreRecord);
  if (absl::IsNotFound(record.status())) {
    RETURN_IF_ERROR(CheckEmpty(job_));
    return Stage::kEmpty;
  }
  RETURN_IF_ERROR(record.status());
  nlohmann::json stored = nlohmann::json::parse(record->text, nullptr, /*allow_exceptions=*/false);
  if (!stored.is_object()) stored = nlohmann::json::object();
  const std::string& generation = job_.source.description.catalog().generation();
  const nlohmann::json begun = std::exchange(stored["generation"], generation);
  for (const Stage stage : {Stage::kObjects, Stage::kSettings, Stage::kDone}) {
    if (stored != RestoreRecordOf(job_, stage)) continue;
    if (stage != Stage::kSettings || !begun.is_string() || begun == generation) return stage;
    // The keys of one generation would get the policies of another.
    return absl::FailedPreconditionError(absl::StrCat(
        "this store already has settings of another generation; continue with --generation ",
        begun.get<std::string>(), ", or restore into a new store"));
  }
  return NotEmpty("a restore of another store, or one that differs in --with-deleted");
}

absl::Status NewStore::Record(Stage stage) {
  return client::Records(job_.client)
      .Store(kRestoreRecord, RestoreRecordOf(job_, stage).dump(), std::nullopt)
      .status();
}

absl::Status NewStore::Fill(BucketPlan& bucket, Tally& tally) {
  const s3::Bucket& wanted = bucket.settings;
  if (wanted.name == kUnbucketed) return WalkBucket(job_, Walk::kEverything, bucket, tally);
  const auto add_versioning = [&wanted](s3::Bucket& changed) {
    if (!wanted.versioning.empty()) changed.versioning = s3::kVersioningEnabled;
    if (!wanted.object_lock.empty()) changed.object_lock = s3::LockEnabledDocument();
    return absl::OkStatus();
  };
  s3::Bucket fresh;
  fresh.name = wanted.name;
  fresh.created_unix_ms = wanted.created_unix_ms;
  fresh.compression = wanted.compression;
  fresh.policy = s3::WithBarrier("", wanted.name, "BallastRestore", {s3::iam::kStoreAccount});
  if (!bucket.has_null_versions) RETURN_IF_ERROR(add_versioning(fresh));
  s3::Buckets buckets(job_.client);
  ASSIGN_OR_RETURN(const s3::Bucket found, buckets.FindOrCreate(fresh));
  if (found.versioning.empty() && !wanted.versioning.empty()) {
    Tally repeated;
    RETURN_IF_ERROR(WalkBucket(job_, Walk::kNullVersions, bucket, repeated));
    RETURN_IF_ERROR(buckets.ChangeRules(wanted.name, add_versioning));
    client::CacheAge::AwaitExpiry();
  }
  return WalkBucket(job_, Walk::kEverything, bucket, tally);
}

absl::Status NewStore::StoreRecord(const Description::Record& record, Tally& tally) {
  const client::RecordKind* const kind = client::KindOfRecord(record.key());
  if (kind == nullptr) {
    tally.notes.Add("this release does not know these records", record.key());
    return absl::OkStatus();
  }
  client::MetadataPairs metadata;
  for (const v1::UserMetadata& entry : record.metadata()) {
    if (entry.name() != client::kRecordLevelEntry)
      metadata.emplace_back(entry.name(), entry.value());
  }
  std::optional<uint64_t> generation;
  if (kind->secrets == client::RecordKind::Secrets::kAccessKey) generation = 0;
  absl::Status status = client::Records(job_.client)
                            .Store(record.key(), ResealedText(record, sealing_key_), generation,
                                   metadata, &job_.cancel)
                            .status();
  if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) return status;
  tally.notes.Add("kept as this store has it", client::RecordSubject(record.key()));
  return absl::OkStatus();
}

absl::Status NewStore::ApplySettings(const BucketPlan& plan, Tally& tally) {
  s3::Bucket wanted = plan.settings;
  if (wanted.name == kUnbucketed) return absl::OkStatus();
  wanted.promoted = true;
  if (plan.lost_changes && plan.tags_decide_access) {
    wanted.policy = s3::DenyAllBucketPolicy(wanted.name);
    wanted.policy_for_anonymous = false;
    tally.notes.Add("closed until you set a policy, because their objects' tags may be outdated",
                    wanted.name);
  }
  // The same settings as for a bucket that is undeleted.
  const auto apply = [&wanted](s3::Bucket& bucket) {
    wanted.periods_unix_ms = bucket.periods_unix_ms;
    for (const s3::setting::Row& row : s3::setting::Rows()) {
      if (row.undo.how.has_value()) row.Copy(wanted, bucket);
    }
    return absl::OkStatus();
  };
  s3::Buckets buckets(job_.client);
  s3::Bucket result;
  RETURN_IF_ERROR(apply(result));
  return s3::HasShardRules(result) ? buckets.ChangeRules(wanted.name, apply)
                                   : buckets.TryChange(wanted.name, apply);
}

absl::Status NewStore::Finish(const StorePlan& plan, Tally& tally) {
  RETURN_IF_ERROR(Record(Stage::kSettings));
  RETURN_IF_ERROR(SetLifecycleClockBack(job_, plan));
  const auto store = [&](RecordStep step) -> absl::Status {
    for (const Description::Record* record : plan.records) {
      if (IsConsoleLoginRecord(record->key())) continue;
      if (StepOfRecord(record->key()) == step) RETURN_IF_ERROR(StoreRecord(*record, tally));
    }
    return absl::OkStatus();
  };
  // Before the rules, which name the source's event targets.
  RETURN_IF_ERROR(client::EndAllSessions(job_.client, /*is_copy=*/true));
  RETURN_IF_ERROR(store(RecordStep::kRestrictions));
  RETURN_IF_ERROR(CreateClosedPolicies(job_, plan));
  RETURN_IF_ERROR(store(RecordStep::kPolicies));
  for (const BucketPlan& bucket : plan.buckets) RETURN_IF_ERROR(ApplySettings(bucket, tally));
  RETURN_IF_ERROR(InheritDestinations(job_));
  client::CacheAge::AwaitExpiry();  // every endpoint has the Denies before a key works
  RETURN_IF_ERROR(store(RecordStep::kAdmissions));
  return Record(Stage::kDone);
}

}  // namespace ballast::recovery
