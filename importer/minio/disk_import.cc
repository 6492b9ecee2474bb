// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disk_import.h"

#include <cstdint>
#include <set>
#include <utility>

#include "absl/functional/bind_front.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "importer/minio/disk_config.h"
#include "importer/minio/disk_store.h"
#include "importer/minio/disks/disk_files.h"
#include "importer/minio/disks/key_walker.h"
#include "importer/minio/disks/stored_key.h"
#include "importer/minio/live_check.h"
#include "replication/transfer/report.h"

namespace ballast::s3::importer {
namespace {

constexpr uint64_t kQueuedMemoryBytesMax = MiB(128);
constexpr uint64_t kParsedRecordBytes = KiB(2);
constexpr size_t kRemovalThreadsMax = 16;

// Runs `step` in parallel for each index whose status is still OK.
void AdvanceEach(std::vector<absl::Status>& statuses,
                 absl::FunctionRef<absl::Status(size_t)> step) {
  const auto advance = [&](size_t i) {
    if (statuses[i].ok()) statuses[i] = step(i);
  };
  RunInParallel(statuses.size(), advance, kRemovalThreadsMax);
}

// Deletes MinIO's files of copied keys in batches, which share one check of the store's redundancy and
// one sync of each disk. A key that is still queued when the process ends is whole in both stores.
// Add is thread-safe; the other methods are for the thread that lists. Its arguments outlive it.
class RemovalQueue {
 public:
  // `await_safety`: as in ConversionOptions.
  RemovalQueue(const minio::Deployment& deployment, Report& report,
               const std::function<absl::Status()>& await_safety)
      : deployment_(deployment), report_(report), await_safety_(await_safety) {}

  // As BucketJob::consume.
  absl::Status Add(const History& history) {
    const std::shared_ptr<const minio::StoredKey>& stored = history.front().stored->key;
    RETURN_IF_ERROR(minio::CheckNoStaleVersions(*stored));
    const absl::MutexLock lock(&mu_);
    keys_.push_back(stored);
    for (const minio::StoredKey::MetaFile& file : stored->files)
      memory_bytes_ += file.bytes.size() + kParsedRecordBytes * history.size();
    return absl::OkStatus();
  }

  // Before each listing, which must not see a key while that is being deleted.
  void BeginListing(const std::string& bucket) {
    Flush();
    bucket_ = bucket;
  }

  void FlushIfLong() {
    {
      const absl::MutexLock lock(&mu_);
      if (memory_bytes_ < kQueuedMemoryBytesMax) return;
    }
    Flush();
  }

  // A key that is not deleted gets a note in the report.
  void Flush() {
    std::vector<std::shared_ptr<const minio::StoredKey>> keys;
    {
      const absl::MutexLock lock(&mu_);
      keys.swap(keys_);
      memory_bytes_ = 0;
    }
    if (keys.empty()) return;
    std::vector<absl::Status> statuses(keys.size(), await_safety_());
    AdvanceEach(statuses, [&](size_t i) { return minio::MarkKey(*keys[i]); });
    const absl::Status synced = SyncDisks();
    AdvanceEach(statuses,
                [&](size_t i) { return synced.ok() ? minio::RemoveMarkedKey(*keys[i]) : synced; });
    for (size_t i = 0; i < keys.size(); ++i) {
      if (statuses[i].ok()) continue;
      --report_.counts.consumed;
      report_.AddNote(bucket_, keys[i]->key, absl::StrCat("not deleted: ", statuses[i].message()));
    }
  }

  // Also before the first listing, which finishes the keys that a killed process has marked.
  absl::Status SyncDisks() const {
    std::vector<std::string> disks;
    for (const minio::ErasureSet& set : deployment_.sets)
      disks.insert(disks.end(), set.disks.begin(), set.disks.end());
    std::vector<absl::Status> statuses(disks.size());
    AdvanceEach(statuses, [&](size_t i) {
      return minio::RunStep(deployment_.files, {minio::FileStep::kSync, disks[i]}).status;
    });
    for (const absl::Status& status : statuses) RETURN_IF_ERROR(status);
    return absl::OkStatus();
  }

 private:
  const minio::Deployment& deployment_;
  Report& report_;
  const std::function<absl::Status()>& await_safety_;
  std::string bucket_;
  absl::Mutex mu_;
  std::vector<std::shared_ptr<const minio::StoredKey>> keys_ ABSL_GUARDED_BY(mu_);
  uint64_t memory_bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

absl::Status CheckConsumable(const minio::Deployment& deployment) {
  for (const minio::ErasureSet& set : deployment.sets) {
    for (const std::string& disk : set.disks) {
      RETURN_IF_ERROR(minio::RunStep(deployment.files, {minio::FileStep::kMayRemove, disk}).status);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<Selection> SelectBuckets(const Selection& given, const minio::Deployment& deployment,
                                        DiskStore& source) {
  if (given.empty()) return source.SelectAllBuckets();
  ASSIGN_OR_RETURN(const std::set<std::string> names, minio::ListTopDirectories(deployment));
  for (const auto& [bucket, prefixes] : given) {
    if (!names.contains(bucket)) {
      return absl::NotFoundError(absl::StrCat("the disks have no bucket '", bucket, "'"));
    }
  }
  return given;
}

// Requires: the job admits.
void ConsumeInBatches(RemovalQueue& queue, DiskStore& source, StoreJob& job) {
  source.set_before_listing(absl::bind_front(&RemovalQueue::BeginListing, &queue));
  job.consume = absl::bind_front(&RemovalQueue::Add, &queue);
  job.admit = [&queue, admit = job.admit](const BucketJob& bucket, const History& original,
                                          const History& copy, absl::FunctionRef<void()> drain) {
    queue.FlushIfLong();
    return admit(bucket, original, copy, [&] {
      drain();
      queue.Flush();
    });
  };
}

struct DiskOutcome {
  DiskSurvey survey;
  absl::Status unfinished;  // it is in the report
};

absl::StatusOr<DiskOutcome> ImportDisks(const DiskImport& import, Store& destination,
                                        const AdminCall& admin, Report& report) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, import.disks.Open());
  if (import.options.consume) RETURN_IF_ERROR(CheckConsumable(deployment));
  for (const std::string& note : deployment.notes) report.AddNote("", "disks", note);
  RETURN_IF_ERROR(CheckMasterKey(deployment, import.disks));
  DiskStore source(deployment, import.options, report, import.cancel, import.disks.kms_secret_key);
  ASSIGN_OR_RETURN(const Selection selection, SelectBuckets(import.selection, deployment, source));
  StoreJob job{import.options, source, destination, report, import.cancel, admin};
  job.import_bucket = import.import_bucket;
  job.origin = OriginOfDeployment(deployment.id);
  SpaceGate gate(admin, import.disks.paths);
  RemovalQueue removals(deployment, report, import.await_safety);
  if (import.options.consume && !import.options.dry_run) {
    CHECK(admin != nullptr && import.await_safety != nullptr);
    job.admit = absl::bind_front(&SpaceGate::Admit, &gate);
    RETURN_IF_ERROR(removals.SyncDisks());
    ConsumeInBatches(removals, source, job);
  }
  DiskOutcome outcome;
  if (import.copies_identities) {
    const uint64_t failures = report.failure_count();
    ASSIGN_OR_RETURN(api::Identities identities,
                     ReadDiskIdentities(deployment, import.disks, report, import.cancel));
    ApplyServerConfig(deployment, import.disks, import.options.adopts_configuration, identities,
                      report);
    outcome.survey.users = identities.users_size();
    outcome.survey.service_accounts = identities.keys_size();
    // Unreadable files do not say that everybody was removed.
    if (report.failure_count() == failures || identities.ByteSizeLong() != 0)
      ImportIdentities(job, std::move(identities));
  }
  outcome.unfinished = ImportBuckets(job, selection);
  removals.Flush();
  outcome.survey.shards = source.shards();
  outcome.survey.deployment_id = deployment.id;
  return outcome;
}

}  // namespace

absl::StatusOr<DiskSurvey> DiskImport::Survey(Report& report) const {
  DiskImport dry = *this;
  dry.options.dry_run = true;
  dry.options.source_is_live = disks.is_live;
  dry.options.skip_damaged = true;
  dry.options.parallel = 1;  // the listing does all the reading
  EmptyStore nothing(cancel);
  ASSIGN_OR_RETURN(DiskOutcome outcome, ImportDisks(dry, nothing, nullptr, report));
  RETURN_IF_ERROR(outcome.unfinished);
  RETURN_IF_ERROR(CheckNothingLocked(report, disks));
  DiskSurvey& survey = outcome.survey;
  survey.buckets = report.counts.buckets;
  survey.versions = report.counts.versions;
  survey.markers = report.counts.markers;
  survey.bytes = report.counts.bytes;
  return std::move(survey);
}

absl::StatusOr<SpaceNeeds> DiskImport::Forecast(Store* destination, const AdminCall& admin,
                                                bool with_reserves, Report& report) const {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, disks.Open());
  DiskStore source(deployment, options, report, cancel, disks.kms_secret_key);
  ASSIGN_OR_RETURN(const Selection buckets, SelectBuckets(selection, deployment, source));
  ASSIGN_OR_RETURN(DestinationSpace space, MeasureDestination(admin, disks.paths, cancel));
  if (disks.is_live) ReserveHeadroom(space);
  EmptyStore nothing(cancel);
  space.may_encrypt_new_buckets = may_encrypt_new_buckets;
  ImportOptions planned = options;
  planned.source_is_live = disks.is_live;
  const StoreJob job{planned, source, destination == nullptr ? nothing : *destination,
                     report,  cancel, admin};
  ASSIGN_OR_RETURN(const SpaceNeeds needs, ForecastSpace(job, deployment, buckets, space,
                                                         with_reserves, disks.kms_secret_key));
  if (disks.is_live) return needs;
  if (needs.missing_to_consume_bytes == 0 || (!space.converting && space.chunks_converted == 0))
    return needs;
  // An interrupted import leaves small objects that still have all their replicas.
  ASSIGN_OR_RETURN(DestinationSpace settled, MeasureSettledDestination(admin, disks.paths, cancel));
  settled.may_encrypt_new_buckets = may_encrypt_new_buckets;
  return ForecastSpace(job, deployment, buckets, settled, with_reserves, disks.kms_secret_key);
}

absl::Status DiskImport::Run(Store& destination, const AdminCall& admin, Report& report) const {
  return ImportDisks(*this, destination, admin, report).status();
}

}  // namespace ballast::s3::importer
