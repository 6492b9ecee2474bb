// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "importer/minio/disk_store.h"

namespace ballast::s3::importer {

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
