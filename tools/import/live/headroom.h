// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "common/env/clock.h"
#include "tools/import/destination_space.h"

// The space that a copy leaves to a MinIO that runs on the same file systems.

namespace ballast::s3::importer {

// Takes kHeadroomPercent of each volume out of its room.
void ReserveHeadroom(DestinationSpace& space);

// Admits keys while every volume keeps its headroom, whoever uses up the rest. For one thread. Its
// arguments outlive it.
class HeadroomGate {
 public:
  HeadroomGate(const AdminCall& admin, const std::vector<std::string>& source_disks,
               bool minio_runs)
      : admin_(admin), source_disks_(source_disks), minio_runs_(minio_runs) {}

  // As BucketJob::admit. IsStorageFull if the key does not fit.
  absl::Status Admit(const BucketJob& job, const History& source, const History& destination,
                     absl::FunctionRef<void()> drain);

 private:
  absl::Status Measure(const BucketJob& job);
  bool Fits(const SpaceUse& use) const;

  const AdminCall& admin_;
  const std::vector<std::string>& source_disks_;
  const bool minio_runs_;  // otherwise the volumes keep only what chunk servers leave free
  DestinationSpace space_;
  SteadyTime measured_;
  SpaceUse admitted_;  // since no key was in flight, so `space_` may not show it
};

}  // namespace ballast::s3::importer
