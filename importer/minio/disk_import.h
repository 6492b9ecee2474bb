// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/deployment.h"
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

}  // namespace ballast::s3::importer
