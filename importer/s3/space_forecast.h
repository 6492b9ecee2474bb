// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "common/base/byte_units.h"
#include "common/types/chunks/erasure_profile.h"

// Whether an import fits at each of its steps (docs/start/import.md). Pure.

namespace ballast::s3::importer {

inline constexpr uint64_t kEndpointChunkBytes = MiB(8);

// A file system of the destination.
struct Volume {
  double room_bytes = 0;  // free, less what chunk servers leave free; may be negative
  double capacity_bytes = 0;
  uint32_t metadata_copies = 0;
  std::vector<std::string> domains = {};  // the failure domain of each disk on it
};

// How a bucket stores new objects.
struct BucketLayout {
  uint32_t copies = 1;
  ErasureProfile profile = {};
  uint64_t inline_bytes = kInlineBytesDefault;
  bool bundles = false;  // small chunks count as erasure-coded, which they are soon after the write
};

struct SpaceUse {
  double chunk_bytes = 0;     // on all disks together
  double row_bytes = 0;       // of those, the most that one disk can hold
  double metadata_bytes = 0;  // of one copy
  // What bundling saves, and the most of that which is lost because each shard has chunks left over.
  double bundling_saves_bytes = 0;
  double leftover_bytes_max = 0;

  double leftover_bytes() const { return std::min(bundling_saves_bytes, leftover_bytes_max); }

  SpaceUse& operator+=(const SpaceUse& more);
};

// Of a version that is written through S3, encrypted or not. `attribute_bytes`: its key and headers.
SpaceUse SpaceOfVersion(const BucketLayout& layout, absl::Span<const uint64_t> part_bytes,
                        bool is_multipart, uint64_t attribute_bytes);

// The bytes on all disks that stay usable after `use`; negative if it does not fit. `with_reserves`
// allows for logs and reserves that have yet to reach their working size.
double SpaceLeft(absl::Span<const Volume> volumes, const SpaceUse& use, bool with_reserves);

// The layout with one parity fragment less that takes the least space and, if there are several failure
// domains, survives the loss of one. Its profile is not coded if there is none.
BucketLayout WithLessParity(const BucketLayout& layout, absl::Span<const Volume> volumes);

// Follows the keys in the order of the import, which makes up to three passes over each bucket.
class SpaceForecast {
 public:
  static constexpr size_t kPasses = 3;

  SpaceForecast(std::vector<Volume> volumes, bool with_reserves);

  void Write(size_t pass, const SpaceUse& use);
  // Space that is needed only for a moment.
  void Borrow(size_t pass, const SpaceUse& use);
  void Free(size_t pass, size_t volume, double bytes);
  void EndBucket();

  // These are of the buckets that have ended. The first is what the fullest step lacks; 0: it fits.
  uint64_t missing_bytes() const;
  uint64_t written_bytes() const;

 private:
  // As if it were the only pass over its bucket.
  struct Pass {
    std::vector<Volume> volumes;
    SpaceUse use = {};
    double least_left = std::numeric_limits<double>::infinity();
  };

  const bool with_reserves_;
  std::vector<Volume> volumes_;
  SpaceUse use_;
  double least_left_ = 0;
  std::array<Pass, kPasses> passes_;
};

}  // namespace ballast::s3::importer
