// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The files below .minio.sys that describe disks, pools and buckets. Pure.

namespace ballast::s3::importer::minio {

struct DiskFormat {
  std::string deployment_id;
  std::string disk_id;                         // is in one of the sets
  std::vector<std::vector<std::string>> sets;  // the ids of the disks of this disk's pool
};

// Of format.json. UNIMPLEMENTED for another format than `xl` and `xl-single`; DATA_LOSS.
absl::StatusOr<DiskFormat> ParseDiskFormat(absl::string_view file);

// The pools in pool.bin that are not decommissioned. DATA_LOSS.
absl::StatusOr<size_t> CountActivePools(absl::string_view file);

// The documents in .metadata.bin that are not empty, by their S3 subresource or "quota". DATA_LOSS.
using BucketSettings = std::map<std::string, std::string>;
absl::StatusOr<BucketSettings> ParseBucketSettings(absl::string_view file);

}  // namespace ballast::s3::importer::minio
