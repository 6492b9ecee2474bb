// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/deployment.h"
#include "importer/s3/destination_space.h"

// The space that an import from MinIO's disks needs, before and while it runs.

namespace ballast::s3::importer {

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
