// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/live_check.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/functional/bind_front.h"
#include "absl/strings/str_cat.h"
#include "admin/minio/encrypted_body.h"
#include "catalog/documents/setting_table.h"
#include "catalog/protocol/xml.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "importer/minio/disk_config.h"
#include "importer/minio/disk_import.h"
#include "importer/minio/disk_store.h"
#include "importer/minio/disks/content.h"
#include "importer/s3/store_import.h"
#include "replication/transfer/bucket_settings.h"
#include "replication/transfer/setting_documents.h"

namespace ballast::s3::importer {
namespace {

constexpr size_t kSampledVersions = 16;
constexpr uint64_t kSampleBytesMin = MiB(1);
constexpr uint64_t kSampleBytesMax = MiB(16);  // of one version
constexpr double kLogsOfStore = 2;

constexpr absl::Duration kHeadroomMeasureInterval = absl::Seconds(1);
// In the log, in a table and in its compaction.
constexpr double kWritesOfMetadata = 3;

// A dry run does not learn what the destination refuses.
absl::Status NoteRefusedSettings(const BucketJob& job) {
  for (const char* name : {"tagging", "lifecycle", "policy"}) {
    const setting::Row& row = setting::RowOf(name);
    ASSIGN_OR_RETURN(const std::string document, ReadSetting(job, job.source, name));
    Bucket bucket;
    bucket.name = job.bucket;
    bucket.*row.text() = TranslateSetting(name, document).text;
    if (const absl::Status valid = row.Check(bucket); !valid.ok())
      job.report.AddNote(job.bucket, row.import_name, std::string(valid.message()));
  }
  return absl::OkStatus();
}

absl::StatusOr<SpaceInfo> SpaceOfNewDirectory(const std::string& path) {
  absl::StatusOr<SpaceInfo> info = PosixFileSystem().Space(path);
  if (!absl::IsNotFound(info.status()) || ParentPath(path) == path) return info;
  return SpaceOfNewDirectory(ParentPath(path));
}

DestinationSpace SpaceOfNewStore(const PlannedStore& planned, const std::vector<SpaceInfo>& disks,
                                 const BucketLayout& layout) {
  DestinationSpace space;
  space.layouts[""] = layout;
  space.compresses = planned.compresses;
  space.may_encrypt_new_buckets = false;
  space.alike_machines = planned.machines;
  for (size_t machine = 0; machine < planned.machines; ++machine) {
    space.volume_of_device.clear();  // the last machine is this one
    for (size_t i = 0; i < disks.size(); ++i) {
      const auto [entry, is_new] =
          space.volume_of_device.emplace(disks[i].device, space.volumes.size());
      if (is_new) space.volumes.push_back(VolumeOf(disks[i].free_bytes, disks[i].capacity_bytes));
      Volume& volume = space.volumes[entry->second];
      volume.domains.push_back(absl::StrCat(machine));
      if (!planned.disks_hold_metadata || i >= layout.copies) continue;
      ++volume.metadata_copies;
      volume.room_bytes -=
          kLogsOfStore * std::min<double>(kLogSegmentBytes, volume.capacity_bytes / 16);
    }
  }
  return space;
}

// For the keys of one bucket, in their order. `above`: those earlier keys that are prefixes of the last one.
void NoteDifferences(const BucketJob& job, const std::string& key, const History& history,
                     std::vector<std::string>& above, std::map<std::string, std::string>& rows) {
  const auto note = [&](const char* row, bool applies) {
    if (applies && !rows.contains(row)) rows[row] = absl::StrCat(job.bucket, "/", key);
  };
  while (!above.empty() && !key.starts_with(above.back())) above.pop_back();
  note("Keys below keys",
       absl::c_any_of(above, [&key](const std::string& one) { return key[one.size()] == '/'; }));
  above.push_back(key);
  note("Keys that end in a slash",
       key.ends_with('/') && job.source_versioning == Versioning::kEnabled);
  note("Empty prefixes", key.contains('/') && !history.empty() && history.back().is_marker);
  note("ETags",
       absl::c_any_of(history, [](const Entry& entry) { return entry.etag.contains('-'); }));
}

class DiskChecker {
 public:
  DiskChecker(const MinioDisks& disks, const PlannedStore& planned,
              const minio::Deployment& deployment)
      : disks_(disks),
        planned_(planned),
        deployment_(deployment),
        options_{.parallel = 1,
                 .retries = 1,
                 .dry_run = true,
                 .ignore_etags = planned.ignores_etags,
                 .skip_damaged = true,
                 .source_is_live = true,
                 .adopts_configuration = true},
        objects_(deployment, options_, report_, cancel_, disks.kms_secret_key),
        source_(objects_, options_.retries, cancel_, [this](const StoreRequest& request) {
          return minio_ == nullptr ? objects_.Open(request) : minio_->Open(request);
        }) {}

  absl::StatusOr<DiskCheck> Run() {
    const SteadyTime begin = RealClock().SteadyNow();
    RETURN_IF_ERROR(planned_.machines == 1 ? SurveyAllDisks() : SurveyOwnDisks());
    DiskSurvey& survey = check_.survey;
    survey.buckets = report_.counts.buckets;
    survey.versions = report_.counts.versions;
    survey.markers = report_.counts.markers;
    survey.bytes = report_.counts.bytes;
    survey.unconvertible = report_.FailureLines();
    survey.unconvertible.append_range(replicated_);
    survey.unconvertible_count = report_.failure_count() + replicated_.size();
    survey.notes = report_.NoteLines();
    check_.downtime.versions = survey.versions + survey.markers;
    check_.downtime.bytes = survey.bytes;
    check_.downtime.survey = (RealClock().SteadyNow() - begin) * planned_.machines;
    if (planned_.machines == 1) ReadSample();
    RETURN_IF_ERROR(Forecast());
    return check_;
  }

 private:
  absl::Status SurveyBucket(BucketJob job, const std::vector<std::string>& prefixes) {
    NoteReplication(job, replicated_);
    if (!ReadSetting(job, job.source, "policy").value_or("").empty()) {
      for (const char* row : {"Bucket policies", "Policy status"})
        check_.differences.try_emplace(row, job.bucket);
    }
    std::vector<std::string> above;
    job.before_key = [this, &above](const BucketJob& own, const std::string& key,
                                    const History& source, History& /*destination*/) {
      NoteDifferences(own, key, source, above, check_.differences);
      if (own.source_locks) check_.downtime.locked_versions += source.size();
      const Entry& newest = source.back();
      if (newest.obstacle.ok() && newest.size_bytes >= kSampleBytesMin &&
          sample_.size() < kSampledVersions) {
        sample_.push_back(newest.stored);
      }
      return true;
    };
    RETURN_IF_ERROR(ImportBucket(job, prefixes));
    buckets_[job.bucket] = prefixes;
    ASSIGN_OR_RETURN(events_[job.bucket], ReadSetting(job, job.source, "notification"));
    return NoteRefusedSettings(job);
  }

  absl::Status SurveyAllDisks() {
    DiskImport import{disks_, options_, cancel_};
    import.import_bucket = absl::bind_front(&DiskChecker::SurveyBucket, this);
    ASSIGN_OR_RETURN(check_.survey, import.Survey(report_));
    ASSIGN_OR_RETURN(check_.settings, SurveyConfiguration(disks_));
    return absl::OkStatus();
  }

  // Connects, and returns the text of `mc admin config export`.
  absl::StatusOr<std::string> FetchConfiguration(StoreOptions& server) {
    StoreRequest request;
    request.admin_route = "config";
    minio_ = std::make_unique<RemoteStore>(server, options_.retries, cancel_);
    const absl::StatusOr<StoreReply> reply = minio_->CallWithRetries(request);
    if (reply.ok()) return admin::minio::DecryptBody(server.secret, reply->body);
    if (absl::IsFailedPrecondition(reply.status()) &&
        server.certificates != planned_.certificates) {
      server.certificates = planned_.certificates;
      return FetchConfiguration(server);
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "the check of several machines needs MinIO to run at ", server.url,
        ", and MINIO_ROOT_USER to be one of its administrators (", reply.status().message(), ")"));
  }

  // Every disk has the metadata of all keys of its set, but only a shard of each system file.
  absl::Status SurveyOwnDisks() {
    StoreOptions server;
    server.name = "MinIO";
    server.url = planned_.url;
    server.key_id = disks_.root_user;
    server.secret = disks_.root_password;
    ASSIGN_OR_RETURN(const std::string text, FetchConfiguration(server));
    ASSIGN_OR_RETURN(const config::Settings settings, config::SetLines({}, text));
    StoreJob job{options_, source_, nothing_, report_, cancel_};
    job.import_bucket = absl::bind_front(&DiskChecker::SurveyBucket, this);
    ASSIGN_OR_RETURN(api::Identities identities, FetchIdentities(job, server));
    check_.survey.users = identities.users_size();
    check_.survey.service_accounts = identities.keys_size();
    ImportIdentities(job, std::move(identities));
    ASSIGN_OR_RETURN(const Selection buckets, objects_.SelectAllBuckets());
    RETURN_IF_ERROR(ImportBuckets(job, buckets));
    check_.survey.shards = objects_.shards();
    check_.settings = SurveyConfiguration(settings, disks_.variables, events_);
    return absl::OkStatus();
  }

  void ReadSample() {
    const SteadyTime begin = RealClock().SteadyNow();
    uint64_t bytes = 0;
    for (const auto& stored : sample_) {
      minio::VersionReader reader(
          stored->version, 0, std::min(stored->version.record.coding.size_bytes, kSampleBytesMax));
      while (const size_t size = reader.Read().value_or("").size()) bytes += size;
    }
    if (bytes < kSampleBytesMin) return;
    check_.downtime.read_bytes_per_second = static_cast<uint64_t>(
        static_cast<double>(bytes) / absl::ToDoubleSeconds(RealClock().SteadyNow() - begin));
  }

  absl::Status Forecast() {
    std::vector<SpaceInfo> disks;
    std::vector<uint64_t> capacities;
    std::map<uint64_t, uint64_t> free_by_device;
    for (const std::string& path : planned_.disks) {
      ASSIGN_OR_RETURN(const SpaceInfo info, SpaceOfNewDirectory(path));
      disks.push_back(info);
      capacities.push_back(std::max<uint64_t>(info.capacity_bytes, 1));
      free_by_device[info.device] = info.free_bytes;
    }
    for (const auto& [device, bytes] : free_by_device)
      check_.free_bytes += bytes * planned_.machines;
    const std::vector<BucketLayout> layouts =
        planned_.layouts(FailureDomains(planned_.machines, capacities), check_.survey.shards);
    const StoreJob job{options_, source_, nothing_, report_, cancel_};
    SpaceNeeds& needs = check_.needs;
    for (const bool with_headroom : {true, false}) {
      check_.leaves_headroom = with_headroom;
      for (const BucketLayout& layout : layouts) {
        check_.layout = layout;
        DestinationSpace space = SpaceOfNewStore(planned_, disks, layout);
        if (with_headroom) ReserveHeadroom(space);
        ASSIGN_OR_RETURN(needs, ForecastSpace(job, deployment_, buckets_, space,
                                              /*with_reserves=*/true, disks_.kms_secret_key));
        if (needs.missing_to_copy_bytes == 0) return absl::OkStatus();
      }
    }
    return absl::OkStatus();
  }

  const MinioDisks& disks_;
  const PlannedStore& planned_;
  const minio::Deployment& deployment_;
  const ImportOptions options_;
  client::Cancellation cancel_;
  Report report_{/*dry_run=*/true};
  EmptyStore nothing_{cancel_};
  DiskStore objects_;
  std::unique_ptr<RemoteStore> minio_;
  SplitSource source_;
  Selection buckets_;
  std::map<std::string, std::string> events_;
  std::vector<std::shared_ptr<const StoredVersion>> sample_;
  std::vector<std::string> replicated_;
  DiskCheck check_;
};

}  // namespace

void NoteReplication(const BucketJob& job, std::vector<std::string>& unconvertible) {
  pugi::xml_document document;
  const pugi::xml_node root =
      ParseRoot(document, ReadSetting(job, job.source, "replication").value_or(""),
                "ReplicationConfiguration")
          .value_or(pugi::xml_node());
  const auto is_enabled = [](pugi::xml_node rule) { return TextOf(rule, "Status") != "Disabled"; };
  if (absl::c_none_of(root.children("Rule"), is_enabled)) return;
  unconvertible.push_back(absl::StrCat(
      PrintableText(job.bucket),
      ": its replication to another store would end; remove the rules with 'mc replicate rm', and "
      "add them with 'ballast replicate add' after the conversion"));
}

absl::StatusOr<DiskCheck> CheckDisks(const MinioDisks& disks, const PlannedStore& planned) {
  ASSIGN_OR_RETURN(const minio::Deployment deployment, planned.machines == 1
                                                           ? minio::OpenDeployment(disks.paths)
                                                           : minio::OpenSomeDisks(disks.paths));
  return DiskChecker(disks, planned, deployment).Run();
}

void ReserveHeadroom(DestinationSpace& space) {
  for (Volume& volume : space.volumes)
    volume.room_bytes -= volume.capacity_bytes * kHeadroomPercent / 100;
}

absl::Status HeadroomGate::Measure(const BucketJob& job) {
  ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
  if (minio_runs_) ReserveHeadroom(space_);
  measured_ = RealClock().SteadyNow();
  return absl::OkStatus();
}

bool HeadroomGate::Fits(const SpaceUse& use) const {
  return absl::c_all_of(space_.volumes, [&use](const Volume& volume) {
    return use.row_bytes * static_cast<double>(volume.domains.size()) +
               use.metadata_bytes * kWritesOfMetadata * volume.metadata_copies <=
           volume.room_bytes;
  });
}

absl::Status HeadroomGate::Admit(const BucketJob& job, const History& source,
                                 const History& destination, absl::FunctionRef<void()> drain) {
  if (space_.layouts.empty() || RealClock().SteadyNow() - measured_ > kHeadroomMeasureInterval)
    RETURN_IF_ERROR(Measure(job));
  BucketLayout as_written = space_.LayoutOf(job.bucket);
  as_written.bundles = false;
  std::multiset<std::pair<int64_t, uint64_t>> copies;
  for (const Entry& copy : destination)
    copies.emplace(copy.modified_unix_ms / 1000, copy.size_bytes);
  SpaceUse use;
  for (const Entry& entry : source) {
    if (entry.obstacle.ok() &&
        copies.extract(std::pair(entry.modified_unix_ms / 1000, entry.size_bytes)).empty()) {
      use += SpaceOfVersion(as_written, {entry.size_bytes}, /*is_multipart=*/false, 0);
    }
  }
  if (use.metadata_bytes == 0 || Fits(admitted_ += use)) return absl::OkStatus();
  drain();
  RETURN_IF_ERROR(Measure(job));
  admitted_ = use;
  if (Fits(use)) return absl::OkStatus();
  const std::string beside = absl::StrCat(" beside the running MinIO, which keeps ",
                                          kHeadroomPercent, " % of each file system");
  return WithErrorCode(absl::ResourceExhaustedError(absl::StrCat(
                           "the rest of the copy does not fit", minio_runs_ ? beside : "",
                           "; free some space, or switch with --minio-data consume")),
                       kStorageFullCode);
}

}  // namespace ballast::s3::importer
