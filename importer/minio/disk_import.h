// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/deployment.h"
#include "importer/s3/destination_space.h"
#include "importer/s3/store_import.h"

namespace ballast::s3::importer {

// The destination of a dry run.
class EmptyStore final : public Store {
 public:
  explicit EmptyStore(const client::Cancellation& cancel) : Store(/*retries=*/0, cancel) {}

  bool is_source() const override { return false; }
  absl::StatusOr<std::unique_ptr<HttpResponse>> Open(const StoreRequest& /*request*/) override {
    return WithErrorCode(absl::NotFoundError("no such bucket"), "NoSuchBucket");
  }
};

// An import from MinIO's disks. What its members refer to outlives it.
struct DiskImport {
  const MinioDisks& disks;
  ImportOptions options;
  const client::Cancellation& cancel;
  Selection selection = {};  // empty: all buckets
  bool copies_identities = true;
  BucketImporter import_bucket = ImportBucket;
  std::function<absl::Status()> await_safety = nullptr;  // as in ConversionOptions
  bool may_encrypt_new_buckets = true;  // the destination, which then does not compress them

  // A dry run into an empty store: it reads all metadata, and lists in `report` what cannot be
  // converted. The result's lists are empty. Errors: as SurveyDisks.
  absl::StatusOr<DiskSurvey> Survey(Report& report) const;

  // Changes nothing but the counts of `report`. A null `destination` has no objects. `with_reserves`:
  // as in SpaceLeft.
  absl::StatusOr<SpaceNeeds> Forecast(Store* destination, const AdminCall& admin,
                                      bool with_reserves, Report& report) const;

  // An error means that nothing was copied; later failures go to `report`. `admin` may be null.
  absl::Status Run(Store& destination, const AdminCall& admin, Report& report) const;
};

// The space that an import from MinIO's disks needs, before and while it runs.

// Reads the metadata of both stores, and changes nothing. Versions that the destination has need no
// space. `with_reserves`: as in SpaceLeft. If the plain sizes do not fit, it also reads the content
// that MinIO compressed, or beside a live MinIO estimates its size.
absl::StatusOr<SpaceNeeds> ForecastSpace(const StoreJob& job, const minio::Deployment& deployment,
                                         const Selection& selection, const DestinationSpace& space,
                                         bool with_reserves, const std::string& master_key);

// Admits only as many keys as the destination has room for with full redundancy, so that keys which
// fit one after the other do not fail together. For one thread. Its arguments outlive it.
class SpaceGate {
 public:
  SpaceGate(const AdminCall& admin, const std::vector<std::string>& source_disks)
      : admin_(admin), source_disks_(source_disks) {}

  // As BucketJob::admit. IsStorageFull if there is no room after several heartbeats.
  absl::Status Admit(const BucketJob& job, const History& source, const History& destination,
                     absl::FunctionRef<void()> drain);

 private:
  const AdminCall& admin_;
  const std::vector<std::string>& source_disks_;
  DestinationSpace space_;
  double credit_bytes_ = 0;  // may be written before the next measurement
};

}  // namespace ballast::s3::importer
