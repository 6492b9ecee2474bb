// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"

// How long a switch from MinIO takes (docs/start/from_minio.md#shorten-the-downtime). Pure.

namespace ballast::s3::importer {

struct DowntimeBasis {
  uint64_t versions = 0;  // including delete markers
  uint64_t bytes = 0;
  absl::Duration survey = {};          // to read all metadata once
  uint64_t locked_versions = 0;        // in buckets with object lock
  uint64_t read_bytes_per_second = 0;  // 0: not measured
};

struct Downtime {
  absl::Duration unprepared;
  absl::Duration prepared;  // without what changes after the preparation
  std::string basis;        // for people
};

Downtime EstimateDowntime(const DowntimeBasis& basis);

// Rounded up to seconds, minutes or hours.
std::string RoughDuration(absl::Duration duration);

}  // namespace ballast::s3::importer
