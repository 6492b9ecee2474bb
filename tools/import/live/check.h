// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/types/usable_bytes.h"
#include "gateway/s3/model/minio_config.h"
#include "tools/import/disk_conversion.h"
#include "tools/import/live/downtime.h"
#include "tools/import/space_forecast.h"

// What a conversion would do, found without a store (docs/start/short_downtime.md#the-check).

namespace ballast::s3::importer {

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
};

// Only reads. Errors: those of SurveyDisks, and of the requests to MinIO.
absl::StatusOr<DiskCheck> CheckDisks(const MinioDisks& disks, const PlannedStore& planned);

}  // namespace ballast::s3::importer
