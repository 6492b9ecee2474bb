// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/config/minio_config.h"
#include "common/types/cluster/server_place.h"
#include "importer/minio/disk_conversion.h"
#include "importer/minio/downtime.h"
#include "importer/s3/destination_space.h"
#include "importer/s3/space_forecast.h"

namespace ballast::s3::importer {

// What a conversion would do, found without a store (docs/start/from_minio.md#check-first).

struct PlannedStore {
  std::vector<std::string> disks;  // of this machine; they need not exist
  bool disks_hold_metadata = true;
  bool ignores_etags = false;
  // The layouts that a start would try, in order, given DiskSurvey::shards. Not empty.
  std::function<std::vector<BucketLayout>(const FailureDomains&, ErasureProfile)> layouts = nullptr;
  // With several, the others are assumed to be like this one, and MinIO must respond at `url`.
  size_t machines = 1;
  std::string url = "";
  std::string certificates = "";  // PEM, if the system's authorities do not suffice
  bool compresses = false;
};

struct DiskCheck {
  DiskSurvey survey;
  config::CarryOver settings;
  BucketLayout layout;
  SpaceNeeds needs;
  uint64_t free_bytes = 0;
  bool leaves_headroom = false;
  DowntimeBasis downtime;
  // The rows of docs/s3/minio_differences.md that concern this data, each with an example.
  std::map<std::string, std::string> differences;
};

// Adds a line if the job's bucket has an enabled replication rule, which a conversion would end.
void NoteReplication(const BucketJob& job, std::vector<std::string>& unconvertible);

// Only reads. Errors: those of SurveyDisks, and of the requests to MinIO.
absl::StatusOr<DiskCheck> CheckDisks(const MinioDisks& disks, const PlannedStore& planned);

// The space that a copy leaves to a MinIO that runs on the same file systems.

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
