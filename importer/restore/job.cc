// SPDX-License-Identifier: Apache-2.0
#include "importer/restore/job.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/expiry_clock.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/stored_config.h"
#include "catalog/documents/interim_policy.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/documents/setting_table.h"
#include "catalog/identity/named_policies.h"
#include "catalog/identity/session_epoch.h"
#include "catalog/objects/unbucketed_objects.h"
#include "catalog/policy/grants.h"
#include "catalog/records/envelope.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "catalog/records/storage.h"
#include "catalog/records/unreadable_records.h"
#include "client/master/cache_age.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/downtime.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "replication/recovery/description_writer.h"

namespace ballast::recovery {
namespace {

constexpr uint64_t kExamplesMax = 10;

absl::Status AdoptNewestCatalog(const std::string& sealing_key, CopySource& source) {
  Description newest;
  absl::Status read =
      source.files.Read(sealing_key, kDescriptions + source.generations.back(), newest);
  if (absl::IsUnavailable(read)) return read;
  if (!read.ok() || newest.page_key() != source.description.page_key()) return absl::OkStatus();
  std::map<uint64_t, const BucketCopy*> copies;
  for (const BucketCopy& copy : newest.catalog().retired()) copies[copy.target()] = &copy;
  for (const BucketCopy& copy : newest.catalog().copies()) copies[copy.target()] = &copy;
  for (BucketCopy& copy : *source.description.mutable_catalog()->mutable_copies()) {
    if (copies.contains(copy.target())) copy = *copies[copy.target()];
  }
  return absl::OkStatus();
}

// A source has two places if its prefix has changed, or if the destination was a Ballast 1.0.
absl::StatusOr<std::map<std::string, CopySource>> ListSources(s3::importer::Store& store,
                                                              const std::string& generation) {
  ASSIGN_OR_RETURN(const std::vector<RemoteFiles> places, RemoteFiles::FindAll(store));
  std::map<std::string, CopySource> sources;
  for (const RemoteFiles& files : places) {
    const absl::StatusOr<FileSizes> listed = files.List(kDescriptions);
    if (absl::IsPermissionDenied(listed.status()) && places.size() > 1) continue;
    RETURN_IF_ERROR(listed.status());
    const std::set<std::string> found = GenerationsIn(*listed);
    if (generation.empty() ? found.empty() : !found.contains(generation)) continue;
    const auto other = sources.find(files.source());
    if (other != sources.end() && other->second.generations.back() > *found.rbegin()) continue;
    sources.insert_or_assign(files.source(), CopySource{files, {}, {found.begin(), found.end()}});
  }
  return sources;
}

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

// A node restarts when it sees a new id, but the source's request was for the source's nodes.
std::string WithoutRestartRequest(const std::string& key, std::string text) {
  if (key != s3::config::kRecordKey) return text;
  nlohmann::json record = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!record.contains("restart_id")) return text;
  record["restart_id"] = "";
  return client::RecordText(record);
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

bool MentionsObjectTags(const std::string& text) {
  return absl::StrContains(absl::AsciiStrToLower(text), "existingobjecttag");
}

void PlanBucket(const s3::Bucket& bucket, const s3::StoreRule& rule,
                const std::map<uint64_t, const BucketCopy*>& copies, StorePlan& plan,
                std::set<std::string>& other_copies, Tally& tally) {
  if (bucket.state == s3::Bucket::State::kDeleted) return;
  if (!bucket.view.empty() || !bucket.snapshots.empty())
    tally.notes.Add("snapshots and views are not restored", bucket.name);
  if (!bucket.fork.empty()) tally.notes.Add("forks are not replicated or restored", bucket.name);
  if (!bucket.view.empty() || !bucket.fork.empty()) return;
  BucketPlan one{.settings = bucket, .tags_decide_access = MentionsObjectTags(bucket.policy)};
  bool is_excluded = false;
  const s3::Replication replication =
      s3::ParseReplication(bucket.replication).value_or(s3::Replication());
  for (const s3::ReplicationTarget& target : replication.targets) {
    if (!target.from_all) {
      tally.notes.Add(absl::StrCat("add their replication to '", target.destination, "' again"),
                      bucket.name);
    } else if (target.destination != rule.destination) {
      other_copies.insert(target.destination);
    } else if (target.rules.empty()) {
      is_excluded = true;
    } else if (copies.contains(target.id)) {
      one.copy = copies.at(target.id);
      one.remote_bucket = target.remote_bucket;
    }
  }
  if (bucket.name == kUnbucketed && one.copy == nullptr) {
    one.remote_bucket = kUnbucketed;  // it has only deleted objects
  } else if (is_excluded) {
    tally.notes.Add("empty because they were excluded from replication", bucket.name);
  } else {
    const uint64_t complete = one.copy == nullptr ? 0 : one.copy->complete_unix_ms();
    if (complete == 0) tally.gaps.Add("the first copy had not finished", bucket.name);
    plan.complete_unix_ms = std::min(plan.complete_unix_ms, complete);
  }
  plan.buckets.push_back(std::move(one));
}

}  // namespace

void Remarks::Add(const std::string& remark, const std::string& subject) {
  const absl::MutexLock lock(&mu_);
  Subjects& subjects = remarks_[remark];
  if (++subjects.count > kExamplesMax) return;
  absl::StrAppend(&subjects.examples, subjects.count == 1 ? "" : ", ", PrintableKey(subject));
}

std::vector<std::string> Remarks::Lines() const {
  const absl::MutexLock lock(&mu_);
  std::vector<std::string> lines;
  lines.reserve(remarks_.size());
  for (const auto& [remark, subjects] : remarks_) {
    lines.push_back(absl::StrCat(remark, ": ", subjects.examples,
                                 subjects.count > kExamplesMax
                                     ? absl::StrCat(" and ", subjects.count - kExamplesMax, " more")
                                     : ""));
  }
  return lines;
}

absl::StatusOr<CopySource> OpenCopySource(s3::importer::Store& store,
                                          const std::string& sealing_key,
                                          const std::string& generation) {
  ASSIGN_OR_RETURN(auto sources, ListSources(store, generation));
  if (sources.empty()) {
    return absl::FailedPreconditionError(
        !generation.empty()
            ? "the copy has no such generation; --dry-run without --generation lists them"
            : "the copy has no description of a store, which 'ballast replicate add --all' writes; "
              "'ballast import' copies its buckets");
  }
  std::vector<std::string> problems;
  std::vector<std::string> choices;
  CopySource* chosen = nullptr;
  for (auto& [name, source] : sources) {
    const std::string& wanted = generation.empty() ? source.generations.back() : generation;
    absl::Status read = source.files.Read(sealing_key, kDescriptions + wanted, source.description);
    if (absl::IsUnavailable(read) || absl::IsCancelled(read)) return read;
    if (read.ok()) {
      chosen = &source;
      choices.push_back(absl::StrCat(wanted, " (cluster ", source.description.cluster_id(), ")"));
    } else {
      problems.push_back(absl::StrCat(read.message(), " (--generation takes ",
                                      absl::StrJoin(source.generations, ", "), ")"));
    }
  }
  if (chosen == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot open the copy's description: ", absl::StrJoin(problems, "; ")));
  }
  if (choices.size() > 1) {
    return absl::FailedPreconditionError(
        absl::StrCat("several stores have this sealing key; choose one with --generation ",
                     absl::StrJoin(choices, " or ")));
  }
  if (chosen->description.feature_level() > kFeatureLevelSupported) {
    return absl::FailedPreconditionError("a newer release of Ballast wrote the copy; use that one");
  }
  if (!generation.empty()) RETURN_IF_ERROR(AdoptNewestCatalog(sealing_key, *chosen));
  return std::move(*chosen);
}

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
  fresh.storage_class = wanted.storage_class;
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
  const std::string text = WithoutRestartRequest(record.key(), ResealedText(record, sealing_key_));
  absl::Status status = client::Records(job_.client)
                            .Store(record.key(), text, generation, metadata, &job_.cancel)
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

absl::StatusOr<StorePlan> PlanStore(const Description& description, bool with_deleted,
                                    Tally& tally) {
  ASSIGN_OR_RETURN(const std::vector<s3::StoreRule> rules,
                   s3::ParseStoreRules(description.store_rules()));
  if (rules.size() != 1) return absl::DataLossError("the description has no rule");
  const s3::StoreRule& rule = rules.front();
  StorePlan plan;
  plan.complete_unix_ms = description.unix_ms();
  plan.resume_command =
      absl::StrCat("ballast replicate add --all ", rule.destination,
                   rule.remote_prefix.empty() ? "" : " --remote-prefix ", rule.remote_prefix,
                   rule.permanent_deletes ? " --permanent-deletes" : "");
  if (rule.only_new)
    tally.notes.Add("--only-new left out the objects from before the rule", rule.destination);
  std::map<uint64_t, const BucketCopy*> copies;
  for (const BucketCopy& copy : description.catalog().copies()) copies[copy.target()] = &copy;
  std::set<std::string> claimed;
  std::set<std::string> other_copies;  // destinations of all buckets
  bool identities_use_tags = false;
  for (const Description::Record& record : description.records()) {
    bool is_readable = !record.unreadable();
    absl::string_view name = record.key();
    if (absl::ConsumePrefix(&name, ".ballast/s3/buckets/")) {
      const absl::StatusOr<s3::Bucket> bucket = s3::DecodeBucket(std::string(name), record.text());
      is_readable = bucket.ok();
      if (is_readable) PlanBucket(*bucket, rule, copies, plan, other_copies, tally);
    } else if (absl::ConsumePrefix(&name, ".ballast/s3/kms_keys/")) {
      plan.kms_keys.emplace_back(name);
    } else {
      if (absl::ConsumePrefix(&name, absl::StrCat(".ballast/s3/claims/", rule.destination, "/")))
        claimed.emplace(name);
      identities_use_tags |= MentionsObjectTags(record.text());
      // Also an unreadable one: unlike an absent policy, it denies.
      plan.records.push_back(&record);
    }
    if (!is_readable)
      tally.gaps.Add("the source could not read", client::RecordSubject(record.key()));
  }
  for (const std::string& destination : other_copies) {
    tally.notes.Add("to continue the other copies, run this with their former flags",
                    "ballast replicate add --all " + destination);
  }
  for (const BucketPlan& bucket : plan.buckets) claimed.erase(bucket.settings.name);
  for (const std::string& name : claimed) {
    tally.notes.Add(with_deleted
                        ? "deleted buckets come back private, versioned and without settings"
                        : "deleted buckets are left out; see --with-deleted",
                    name);
    if (!with_deleted) continue;
    BucketPlan& bucket = plan.buckets.emplace_back();
    bucket.settings.name = name;
    bucket.settings.created_unix_ms = description.unix_ms();
    bucket.settings.versioning = s3::kVersioningEnabled;
    bucket.remote_bucket = rule.RemoteName(name);
  }
  for (BucketPlan& bucket : plan.buckets) bucket.tags_decide_access |= identities_use_tags;
  return plan;
}

}  // namespace ballast::recovery
