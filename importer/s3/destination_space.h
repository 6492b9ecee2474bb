// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/redundancy.h"
#include "importer/s3/space_forecast.h"
#include "importer/s3/store_import.h"

namespace ballast::s3::importer {

// The file systems and the redundancy of the store that an import writes to.
struct DestinationSpace {
  std::vector<Volume> volumes;
  // The same, with no more room than the masters know of. They learn of freed space by heartbeats.
  std::vector<Volume> reported_volumes;
  absl::Duration heartbeat_interval;
  std::map<uint64_t, size_t> volume_of_device;  // by st_dev, for those of this machine
  std::map<std::string, BucketLayout> layouts;  // by bucket; "" is the store's
  bool converting = false;
  uint64_t chunks_converted = 0;
  std::map<std::string, size_t> volume_of_server = {};
  bool compresses = false;  // the store's setting
  bool may_encrypt_new_buckets = true;
  // `volumes` has this many equal runs, and what is freed in one is freed in each.
  size_t alike_machines = 1;

  const BucketLayout& LayoutOf(const std::string& bucket) const {
    return layouts.at(layouts.contains(bucket) ? bucket : "");
  }
};

// Of a file system, without its disks and metadata.
Volume VolumeOf(uint64_t free_bytes, uint64_t capacity_bytes);

// `source_disks` identify file systems that the store has under other paths, as in a container.
// Waits for disks that are starting. UNAVAILABLE, CANCELLED, and the errors of `admin`.
absl::StatusOr<DestinationSpace> MeasureDestination(const AdminCall& admin,
                                                    const std::vector<std::string>& source_disks,
                                                    const client::Cancellation& cancel);

// Measures until bundling and compaction have stopped freeing space. Errors as above.
absl::StatusOr<DestinationSpace> MeasureSettledDestination(
    const AdminCall& admin, const std::vector<std::string>& source_disks,
    const client::Cancellation& cancel);

// When a store is safe enough to convert MinIO's data, and to delete MinIO's files. Pure: the result
// depends only on `known`, `text` and `findings`.

// UNAVAILABLE with the reason, unless all machines run and the metadata has its voters and copies.
absl::Status CheckFormed(const client::Redundancy& redundancy);
// The same, and also unless every object has the protection that is configured.
absl::Status CheckProtected(const client::Redundancy& redundancy);

}  // namespace ballast::s3::importer
