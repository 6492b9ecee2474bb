// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/types/chunks/erasure_profile.h"
#include "importer/minio/disks/content.h"
#include "importer/minio/disks/deployment.h"
#include "importer/minio/disks/stored_key.h"
#include "importer/s3/selection.h"
#include "replication/transfer/report.h"
#include "replication/transfer/store.h"

namespace ballast::s3::importer {

// MinIO's disks as the source of an import. It responds in this process to the reads that an import
// makes, and notes in the report the files that are no objects. Its arguments outlive it.
class DiskStore final : public Store {
 public:
  DiskStore(const minio::Deployment& deployment, const ImportOptions& options, Report& report,
            const client::Cancellation& cancel, std::string master_key = "");

  // All buckets, also those whose settings are damaged.
  absl::StatusOr<Selection> SelectAllBuckets();

  bool is_source() const override { return true; }
  bool is_on_disks() const override { return true; }
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& request) override;
  // With ImportOptions::consume, a listing finishes the deletions that an earlier run began.
  std::unique_ptr<KeyStream> ListKeys(const std::string& bucket, const std::string& prefix,
                                      bool versions) override;
  absl::StatusOr<History> ListHistory(const std::string& bucket, const std::string& key,
                                      bool versions) override;

  // Of the keys listed so far.
  ErasureProfile shards() const { return shards_; }  // as in DiskSurvey

  void set_before_listing(std::function<void(const std::string& bucket)> hook) {
    before_listing_ = std::move(hook);
  }

 private:
  class Keys;

  // NOT_FOUND if the bucket has no such file.
  absl::StatusOr<minio::BucketSettings> ReadSettings(const std::string& bucket) const;
  absl::StatusOr<std::string> ReadSetting(const std::string& bucket, const std::string& name) const;
  absl::StatusOr<bool> HasObjects(const std::string& bucket) const;

  const minio::Deployment& deployment_;
  const ImportOptions& options_;
  Report& report_;
  const std::string master_key_;
  ErasureProfile shards_;
  std::function<void(const std::string&)> before_listing_;
};

// Versions on MinIO's disks, as an import sees them.

struct StoredVersion {
  std::shared_ptr<const minio::StoredKey> key;
  const minio::Version& version;  // of `key`
  minio::Content content = {};    // empty if it cannot be read
};

// An entry that cannot be read, or that Ballast would refuse, has an obstacle.
History HistoryOf(const std::shared_ptr<const minio::StoredKey>& key,
                  const std::string& master_key = "");

// The objects on MinIO's disks, with settings from elsewhere. Thread-safe. `disks` outlives it.
class SplitSource final : public Store {
 public:
  using Response = absl::StatusOr<std::unique_ptr<HttpResponse>>;

  SplitSource(DiskStore& disks, uint32_t retries, const client::Cancellation& cancel,
              std::function<Response(const StoreRequest&)> settings)
      : Store(retries, cancel), disks_(disks), settings_(std::move(settings)) {}

  bool is_source() const override { return true; }
  bool is_on_disks() const override { return true; }
  Response Open(const StoreRequest& request) override {
    return request.stored != nullptr ? disks_.Open(request) : settings_(request);
  }
  std::unique_ptr<KeyStream> ListKeys(const std::string& bucket, const std::string& prefix,
                                      bool versions) override {
    return disks_.ListKeys(bucket, prefix, versions);
  }
  absl::StatusOr<History> ListHistory(const std::string& bucket, const std::string& key,
                                      bool versions) override {
    return disks_.ListHistory(bucket, key, versions);
  }

 private:
  DiskStore& disks_;
  const std::function<Response(const StoreRequest&)> settings_;
};

}  // namespace ballast::s3::importer
