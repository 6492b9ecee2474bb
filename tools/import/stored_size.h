// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "tools/import/disk_versions.h"
#include "tools/import/space_forecast.h"

// The size that a version on MinIO's disks has in the store, before redundancy.

namespace ballast::s3::importer {

// How a version counts if it MayShrink.
enum class Sizing {
  kPlain,      // as if it did not
  kLikeMinio,  // an estimate from the metadata
  kMeasured,   // by reading it, and compressing it as a write does
};

struct StoredSize {
  std::vector<uint64_t> pieces;  // parts or chunks
  bool has_chunks = false;       // however small it is
  uint64_t attribute_bytes = 0;
  bool is_damaged = false;  // measuring has found that

  SpaceUse In(const BucketLayout& layout) const {
    return SpaceOfVersion(layout, pieces, has_chunks, attribute_bytes);
  }
};

// Whether MinIO compressed it, and a bucket that compresses would try that too.
bool MayShrink(const Entry& entry, const BucketLayout& layout);

// Requires: `entry` has no obstacle. Only kMeasured fails: CANCELLED, and as VersionReader::Read.
absl::StatusOr<StoredSize> SizeInStore(const Entry& entry, const BucketLayout& layout,
                                       Sizing sizing, const client::Cancellation& cancel);

}  // namespace ballast::s3::importer
