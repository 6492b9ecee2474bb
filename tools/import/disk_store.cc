// SPDX-License-Identifier: Apache-2.0
#include "tools/import/disk_store.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/bucket_name.h"
#include "tools/import/disk_versions.h"
#include "tools/import/minio/directory.h"
#include "tools/import/minio/disk_files.h"
#include "tools/import/minio/key_removal.h"
#include "tools/import/minio/key_walker.h"

namespace ballast::s3::importer {
namespace {

std::string SettingsKey(const std::string& bucket) {
  return "buckets/" + bucket + "/.metadata.bin";
}

constexpr int kReloadsMax = 10;
constexpr int kDamagedKeysAwaitedMax = 20;

// A bucket that mkdir has made has no settings. A deleted one remains on at most half of a set.
absl::StatusOr<bool> IsEmptyOnMostDisks(const minio::Deployment& deployment,
                                        const std::string& name) {
  const auto is_hidden = [](const std::string& file) { return file.starts_with('.'); };
  for (const minio::ErasureSet& set : deployment.sets) {
    size_t empty = 0;
    for (const std::string& disk : set.disks) {
      const minio::FileResult found =
          minio::RunStep(deployment.files, {minio::FileStep::kList, JoinPath(disk, name)});
      if (!minio::IsDiskFault(found.status)) RETURN_IF_ERROR(found.status);
      empty += found.status.ok() && found.directory.subdirectories.empty() &&
               absl::c_all_of(found.directory.files, is_hidden);
    }
    if (2 * empty <= set.size) return false;
  }
  return true;
}

absl::Status CheckDiskBucketName(absl::string_view name) {
  if (CheckBucketName(name).ok() && CheckNewBucketName(name).ok()) return absl::OkStatus();
  return Unconvertible("a bucket cannot have this name in Ballast");
}

void KeepSafest(const minio::Record& record, ErasureProfile& safest) {
  // MinIO adds parity in place of disks that are offline.
  if (!record.has_bytes() || record.system.contains("erasure-upgraded")) return;
  const ErasureProfile own{record.coding.data_shards, record.coding.parity_shards};
  if (std::pair(own.parity, own.data) > std::pair(safest.parity, safest.data)) safest = own;
}

// An outage must not make a version count as unconvertible, which may be skipped.
absl::StatusOr<History> UnlessVaultFailed(History history) {
  for (const Entry& entry : history) {
    if (minio::IsVaultFailure(entry.obstacle)) return entry.obstacle;
  }
  return history;
}

}  // namespace

class DiskStore::Keys final : public KeyStream {
 public:
  Keys(DiskStore& store, const std::string& bucket, const std::string& prefix)
      : store_(store), bucket_(bucket), walker_(store.deployment_, bucket, prefix) {}

  absl::StatusOr<std::optional<KeyHistory>> Next() override {
    while (!store_.cancel().cancelled()) {
      ASSIGN_OR_RETURN(const std::shared_ptr<const minio::StoredKey> stored, NextSettled());
      if (stored == nullptr) return std::nullopt;
      for (const std::string& note : stored->notes) Note(stored->key, note);
      if (stored->is_consumed && store_.options_.consume && !store_.options_.dry_run) {
        const absl::Status removed = minio::RemoveKey(*stored);
        if (!removed.ok()) Note(stored->key, absl::StrCat("not deleted: ", removed.message()));
      }
      if (stored->versions.empty()) continue;
      if (stored->key.empty() && stored->files.empty()) return stored->versions.front().problem;
      if (stored->key.empty()) continue;  // a file xl.meta in the bucket's own directory
      ASSIGN_OR_RETURN(History history, UnlessVaultFailed(HistoryOf(stored, store_.master_keys_)));
      KeyHistory found{stored->key, std::move(history)};
      uint64_t bytes = 0;
      for (const Entry& entry : found.history) bytes += entry.obstacle.ok() ? entry.size_bytes : 0;
      if (bytes > store_.largest_key_bytes_) store_.largest_key_bytes_ = bytes;
      for (const minio::Version& version : stored->versions)
        KeepSafest(version.record, store_.shards_);
      return found;
    }
    return absl::CancelledError("interrupted");
  }

 private:
  // A key that MinIO is writing looks damaged for a moment.
  absl::StatusOr<std::shared_ptr<const minio::StoredKey>> NextSettled() {
    ASSIGN_OR_RETURN(std::shared_ptr<const minio::StoredKey> stored, walker_.Next());
    if (stored == nullptr || stored->key.empty() || !store_.options_.source_is_live) return stored;
    const auto is_damaged = [](const minio::Version& one) { return absl::IsDataLoss(one.problem); };
    for (int attempt = 0; damaged_keys_ < kDamagedKeysAwaitedMax; ++attempt) {
      if (absl::c_none_of(stored->versions, is_damaged)) break;
      if (attempt == kReloadsMax || store_.cancel().WaitFor(absl::Milliseconds(1 << attempt))) {
        ++damaged_keys_;
        break;
      }
      ASSIGN_OR_RETURN(stored, minio::LoadKey(store_.deployment_, bucket_, stored->key));
    }
    return stored;
  }

  void Note(const std::string& key, const std::string& text) {
    store_.report_.AddNote(bucket_, key.empty() ? "its directory" : key, text);
  }

  DiskStore& store_;
  const std::string bucket_;
  minio::KeyWalker walker_;
  int damaged_keys_ = 0;
};

DiskStore::DiskStore(const minio::Deployment& deployment, const ImportOptions& options,
                     Report& report, const client::Cancellation& cancel,
                     minio::MasterKeys master_keys)
    : Store(options.retries, cancel),
      deployment_(deployment),
      options_(options),
      report_(report),
      master_keys_(std::move(master_keys)) {}

absl::StatusOr<bool> DiskStore::HasObjects(const std::string& bucket) const {
  minio::KeyWalker walker(deployment_, bucket, "");
  while (!cancel().cancelled()) {
    ASSIGN_OR_RETURN(const auto stored, walker.Next());
    if (stored == nullptr) return false;
    if (!std::ranges::all_of(stored->versions, &minio::Version::is_dangling)) return true;
  }
  return absl::CancelledError("interrupted");
}

absl::StatusOr<Selection> DiskStore::SelectAllBuckets() {
  ASSIGN_OR_RETURN(const std::set<std::string> names, minio::ListTopDirectories(deployment_));
  Selection selection;
  for (const std::string& name : names) {
    bool is_bucket = true;
    ASSIGN_OR_RETURN(const auto settings,
                     minio::LoadKey(deployment_, minio::kSystemBucket, SettingsKey(name)));
    // A disk that was away may still have a deleted bucket.
    if (settings->versions.empty() || settings->versions.back().is_dangling) {
      ASSIGN_OR_RETURN(is_bucket, HasObjects(name));
    }
    if (!is_bucket && CheckDiskBucketName(name).ok()) {
      ASSIGN_OR_RETURN(is_bucket, IsEmptyOnMostDisks(deployment_, name));
    }
    if (is_bucket) {
      selection[name] = {""};
    } else {
      report_.AddNote(name, "its directory", "it has neither objects nor the settings of a bucket");
    }
  }
  return selection;
}

absl::StatusOr<minio::BucketSettings> DiskStore::ReadSettings(const std::string& bucket) const {
  ASSIGN_OR_RETURN(const std::string file,
                   minio::ReadSystemObject(deployment_, SettingsKey(bucket)));
  return minio::ParseBucketSettings(file);
}

absl::StatusOr<std::string> DiskStore::ReadSetting(const std::string& bucket,
                                                   const std::string& name) const {
  RETURN_IF_ERROR(CheckDiskBucketName(bucket));
  const absl::StatusOr<minio::BucketSettings> settings = ReadSettings(bucket);
  const absl::Status& status = settings.status();
  if (minio::IsDiskFault(status) && !absl::IsNotFound(status)) {
    return Unconvertible(absl::StrCat("the bucket's settings cannot be read: ", status.message()));
  }
  RETURN_IF_ERROR(status);
  if (!settings->contains(name)) return absl::NotFoundError("the bucket has no such setting");
  return settings->at(name);
}

absl::StatusOr<std::unique_ptr<HttpResponse>> DiskStore::Open(const StoreRequest& request) {
  if (cancel().cancelled()) return absl::CancelledError("interrupted");
  if (request.stored != nullptr) return OpenVersion(request);
  CHECK(request.key.empty() && request.query.size() == 1);
  const auto& [name, value] = request.query.front();
  ASSIGN_OR_RETURN(std::string document, request.admin_route == kQuotaRoute
                                             ? ReadSetting(value, "quota")
                                             : ReadSetting(request.bucket, name));
  return DocumentResponse(std::move(document), {{"server", "MinIO"}});
}

std::unique_ptr<KeyStream> DiskStore::ListKeys(const std::string& bucket, const std::string& prefix,
                                               bool /*versions*/) {
  if (before_listing_ != nullptr) before_listing_(bucket);
  return std::make_unique<Keys>(*this, bucket, prefix);
}

absl::StatusOr<History> DiskStore::ListHistory(const std::string& bucket, const std::string& key,
                                               bool /*versions*/) {
  ASSIGN_OR_RETURN(const auto stored, minio::LoadKey(deployment_, bucket, key));
  return UnlessVaultFailed(HistoryOf(stored, master_keys_));
}

}  // namespace ballast::s3::importer
