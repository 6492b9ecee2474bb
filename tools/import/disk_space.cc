// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_space.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "gateway/s3/crypto/segments.h"
#include "gateway/transfer/etags.h"
#include "tools/import/disk_versions.h"
#include "tools/import/key_import.h"
#include "tools/import/minio/disk_files.h"
#include "tools/import/minio/key_walker.h"

namespace ballast::s3::importer {
namespace {

constexpr absl::Duration kRoomPollInterval = absl::Milliseconds(500);
constexpr absl::Duration kRoomWaitMin = absl::Seconds(20);
constexpr int kRoomWaitHeartbeats = 4;

// The indexes of the entries that have yet to be copied. Listings may have whole seconds.
std::vector<size_t> EntriesToCopy(const History& source, const History& destination) {
  const auto identity = [](const Entry& entry) {
    return std::tuple(entry.modified_unix_ms / 1000, entry.is_marker, entry.size_bytes);
  };
  std::multiset<std::tuple<int64_t, bool, uint64_t>> copies;
  for (const Entry& entry : destination) copies.insert(identity(entry));
  std::vector<size_t> missing;
  for (size_t i = 0; i < source.size(); ++i) {
    if (source[i].obstacle.ok() && copies.extract(identity(source[i])).empty())
      missing.push_back(i);
  }
  return missing;
}

SpaceUse SpaceOfEntry(const BucketLayout& layout, const Entry& entry) {
  const minio::Record& record = entry.stored->version.record;
  uint64_t attribute_bytes = 2 * entry.stored->key->key.size();  // listings have their own index
  for (const auto& [name, value] : record.user) attribute_bytes += name.size() + value.size();
  std::vector<uint64_t> parts = entry.stored->content.parts;
  if (!entry.stored->content.key.empty()) {
    for (uint64_t& bytes : parts) bytes = crypto::SegmentStoredBytes(bytes);
  }
  return SpaceOfVersion(layout, parts, ClassifyEtag(entry.etag, entry.size_bytes, "").parts != 0,
                        attribute_bytes);
}

// Before versioning is enabled, while it is, and after it is suspended.
size_t PassOfEntry(const History& history, size_t index) {
  if (!history[index].is_null()) return 1;
  if (index == 0) return 0;
  return index + 1 == history.size() ? 2 : 1;
}

// What RemoveKey deletes.
std::set<std::string> PathsOfKey(const minio::StoredKey& stored) {
  std::set<std::string> paths;
  for (const minio::StoredKey::MetaFile& file : stored.files) {
    paths.insert(file.copy.directory);
    paths.insert(JoinPath(file.copy.directory,
                          file.is_consumed ? minio::kConsumedMetaFile : minio::kMetaFile));
    if (!file.copy.records.ok()) continue;
    for (const minio::Record& record : *file.copy.records) {
      if (!record.has_bytes() || record.inline_shards.has_value()) continue;
      const std::string data = JoinPath(file.copy.directory, record.coding.data_directory);
      paths.insert(data);
      for (const minio::Part& part : record.coding.parts) {
        paths.insert(absl::StrCat(data, "/part.", part.number));
      }
    }
  }
  return paths;
}

class ForecastWalk {
 public:
  ForecastWalk(const StoreJob& job, const DestinationSpace& space, bool with_reserves,
               absl::string_view kms_secret_key)
      : job_(job),
        kms_secret_key_(kms_secret_key),
        space_(space),
        copying_(space.volumes, with_reserves),
        consuming_(copying_),
        with_fewer_copies_(copying_) {}

  absl::Status AddPrefix(const minio::Deployment& deployment, const std::string& bucket,
                         const std::string& prefix) {
    minio::KeyWalker walker(deployment, bucket, prefix);
    const auto copies = job_.destination.ListKeys(bucket, prefix, /*versions=*/true);
    absl::StatusOr<std::optional<KeyHistory>> first = copies->Next();
    if (!absl::IsNotFound(first.status())) RETURN_IF_ERROR(first.status());
    std::optional<KeyHistory> copy = first.value_or(std::nullopt);
    while (!job_.cancel.cancelled()) {
      ASSIGN_OR_RETURN(const auto stored, walker.Next());
      if (stored == nullptr) return absl::OkStatus();
      while (copy.has_value() && copy->key < stored->key) {
        ASSIGN_OR_RETURN(copy, copies->Next());
      }
      if (stored->is_consumed) Free(0, *stored);
      if (stored->versions.empty() || stored->key.empty()) continue;
      AddKey(space_.LayoutOf(bucket), HistoryOf(stored, kms_secret_key_),
             copy.has_value() && copy->key == stored->key ? copy->history : History());
    }
    return absl::CancelledError("interrupted");
  }

  void EndBucket() {
    for (SpaceForecast* forecast : {&copying_, &consuming_, &with_fewer_copies_})
      forecast->EndBucket();
  }

  SpaceNeeds Needs() const {
    const uint32_t copies = space_.LayoutOf("").copies;
    return {.written_bytes = copying_.written_bytes(),
            .freed_bytes = static_cast<uint64_t>(freed_bytes_),
            .missing_to_copy_bytes = copying_.missing_bytes(),
            .missing_to_consume_bytes = consuming_.missing_bytes(),
            .copies = copies,
            .fits_with_a_copy_less = copies > 2 && with_fewer_copies_.missing_bytes() == 0};
  }

 private:
  void AddKey(const BucketLayout& layout, const History& source, const History& destination) {
    job_.report.counts.versions += source.size();
    BucketLayout fewer = layout;
    fewer.copies = std::max(layout.copies, 2u) - 1;
    fewer.bundles = false;  // --replicas may turn erasure coding off
    const std::vector<size_t> missing = EntriesToCopy(source, destination);
    size_t pass = 0;
    for (const size_t index : missing) {
      pass = PassOfEntry(source, index);
      const SpaceUse use = SpaceOfEntry(layout, source[index]);
      copying_.Write(pass, use);
      consuming_.Write(pass, use);
      with_fewer_copies_.Write(pass, SpaceOfEntry(fewer, source[index]));
    }
    const auto is_verifiable = [](const Entry& entry) {
      return entry.obstacle.ok() && (entry.is_marker || entry.is_authenticated ||
                                     ClassifyEtag(entry.etag, entry.size_bytes, "").is_digest);
    };
    const minio::StoredKey& stored = *source.front().stored->key;
    const bool may_conflict =
        !missing.empty() && missing.size() + destination.size() > source.size();
    if (!stored.has_stale_versions && !may_conflict && !job_.options.ignore_etags &&
        absl::c_all_of(source, is_verifiable)) {
      Free(missing.empty() ? PassOfEntry(source, source.size() - 1) : pass, stored);
    }
  }

  void Free(size_t pass, const minio::StoredKey& stored) {
    const std::set<std::string> paths = PathsOfKey(stored);
    std::vector<minio::FileStep> steps;
    steps.reserve(paths.size());
    for (const std::string& path : paths) steps.push_back({minio::FileStep::kMeasure, path});
    for (const minio::FileResult& file : minio::RunSteps(stored.disks, steps)) {
      const auto local = space_.volume_of_device.find(file.device);
      const auto remote = space_.volume_of_server.find(file.server_id);
      const bool is_local = local != space_.volume_of_device.end();
      if (!is_local && remote == space_.volume_of_server.end()) continue;
      const size_t volume = is_local ? local->second : remote->second;
      const auto bytes = static_cast<double>(file.used_bytes);
      freed_bytes_ += bytes;
      consuming_.Free(pass, volume, bytes);
      with_fewer_copies_.Free(pass, volume, bytes);
    }
  }

  const StoreJob& job_;
  const absl::string_view kms_secret_key_;
  const DestinationSpace& space_;
  SpaceForecast copying_;
  SpaceForecast consuming_;
  SpaceForecast with_fewer_copies_;
  double freed_bytes_ = 0;
};

}  // namespace

absl::StatusOr<SpaceNeeds> ForecastSpace(const StoreJob& job, const minio::Deployment& deployment,
                                         const Selection& selection, const DestinationSpace& space,
                                         bool with_reserves, absl::string_view kms_secret_key) {
  ForecastWalk walk(job, space, with_reserves, kms_secret_key);
  for (const auto& [bucket, prefixes] : selection) {
    StoreRequest settings;
    settings.bucket = bucket;
    if (IsUnconvertible(job.source.Call(settings.With("GET", {{"versioning", ""}})).status()))
      continue;
    for (const std::string& prefix : prefixes)
      RETURN_IF_ERROR(walk.AddPrefix(deployment, bucket, prefix));
    walk.EndBucket();
  }
  return walk.Needs();
}

absl::Status SpaceGate::Admit(const BucketJob& job, const History& source,
                              const History& destination, absl::FunctionRef<void()> drain) {
  if (space_.layouts.empty()) {
    ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
  }
  BucketLayout as_written = space_.LayoutOf(job.bucket);
  as_written.bundles = false;
  SpaceUse use;
  for (const size_t index : EntriesToCopy(source, destination)) {
    if (job.versioning.now != Versioning::kEnabled && !source[index].is_null()) break;
    use += SpaceOfEntry(as_written, source[index]);
  }
  credit_bytes_ -= use.chunk_bytes + use.metadata_bytes * kReplicasMax;
  if (credit_bytes_ >= 0) return absl::OkStatus();
  drain();
  const absl::Duration timeout =
      std::max(kRoomWaitMin, kRoomWaitHeartbeats * space_.heartbeat_interval);
  for (absl::Duration waited; waited < timeout; waited += kRoomPollInterval) {
    const uint64_t converted = space_.chunks_converted;
    ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
    if (space_.chunks_converted != converted) waited = absl::ZeroDuration();
    // The other half is for disks that fill unevenly.
    credit_bytes_ = SpaceLeft(space_.reported_volumes, use, /*with_reserves=*/false) / 2;
    if (credit_bytes_ >= 0) return absl::OkStatus();
    if (job.cancel.WaitFor(kRoomPollInterval)) return absl::CancelledError("interrupted");
  }
  return WithErrorCode(
      absl::ResourceExhaustedError(absl::StrCat(
          "the next key needs ", FormatBytes(static_cast<uint64_t>(-2 * credit_bytes_)), " more")),
      kStorageFullCode);
}

}  // namespace ballast::s3::importer
