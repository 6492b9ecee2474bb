// SPDX-License-Identifier: Apache-2.0
#include "importer/s3/space_forecast.h"

#include <cmath>
#include <map>
#include <utility>

#include "common/types/cluster/server_place.h"

namespace ballast::s3::importer {
namespace {

// Upper bounds for the headers, checksums, padding and index entries of a replica or fragment.
constexpr uint64_t kChunkFileOverheadBytes = KiB(13);
constexpr uint64_t kLargeRecordOverheadBytes = KiB(3);
constexpr uint64_t kSmallRecordOverheadBytes = 192;
constexpr uint64_t kVersionRecordBytes = 512;
constexpr uint64_t kChunkRecordBytes = 128;
// A chunk server's reserve for compaction, and its directories.
constexpr double kDiskReserveBytes = MiB(12);
constexpr double kDatabaseReserveBytesMax = MiB(512);
// The log's segments are preallocated, and its reserve grows with it until the next snapshot.
constexpr double kLogBytesPerRecordByte = 8;
constexpr double kLogSegmentsMax = 5;
constexpr double kUnevenFillShare = 0.01;
// A tight bundle's parity is at most this much longer than its average member.
constexpr double kParityPadding = 1.125;
// Each shard's leftovers cost about one chunk.
constexpr double kLeftoverChunks = 256;

uint64_t EncryptedBytes(uint64_t bytes) { return bytes + 40 + bytes / kBlockBytes * 32; }

SpaceUse SpaceOfChunks(const BucketLayout& layout, uint64_t bytes, uint64_t count) {
  const bool coded = layout.profile.coded() && bytes >= kCodedChunkBytesMin;
  uint64_t piece = EncryptedBytes(bytes);
  if (coded) piece = StripeGeometry{layout.profile, piece}.piece_bytes();
  piece += piece > MiB(1)        ? kChunkFileOverheadBytes
           : piece > kBlockBytes ? kLargeRecordOverheadBytes
                                 : kSmallRecordOverheadBytes;
  const double row = static_cast<double>(std::max(piece, KiB(2))) * static_cast<double>(count);
  const auto metadata = static_cast<double>(count * kChunkRecordBytes);
  const ErasureProfile profile = layout.profile;
  if (coded) return {row * profile.fragments(), row, metadata};
  if (!layout.bundles || !profile.coded()) return {row * layout.copies, row, metadata};
  const double bundled = row * (1 + kParityPadding * profile.parity / profile.data);
  return {bundled, bundled / profile.fragments(), metadata,
          std::max(row * layout.copies - bundled, 0.0),
          kLeftoverChunks * static_cast<double>(piece)};
}

double RoomForChunks(const Volume& volume, const SpaceUse& use, bool with_reserves) {
  double metadata = use.metadata_bytes + std::min(use.metadata_bytes, kDatabaseReserveBytesMax);
  double room = volume.room_bytes;
  if (with_reserves) {
    const double segment = std::min<double>(kLogSegmentBytes, volume.capacity_bytes / 16);
    metadata += std::min(use.metadata_bytes * kLogBytesPerRecordByte, segment * kLogSegmentsMax);
    room -= kDiskReserveBytes * static_cast<double>(volume.domains.size());
  }
  return room - metadata * volume.metadata_copies;
}

}  // namespace

SpaceUse& SpaceUse::operator+=(const SpaceUse& more) {
  chunk_bytes += more.chunk_bytes;
  row_bytes += more.row_bytes;
  metadata_bytes += more.metadata_bytes;
  bundling_saves_bytes += more.bundling_saves_bytes;
  leftover_bytes_max = std::max(leftover_bytes_max, more.leftover_bytes_max);
  return *this;
}

SpaceUse SpaceOfVersion(const BucketLayout& layout, absl::Span<const uint64_t> part_bytes,
                        bool is_multipart, uint64_t attribute_bytes) {
  SpaceUse use{.metadata_bytes = static_cast<double>(kVersionRecordBytes + attribute_bytes)};
  for (const uint64_t bytes : part_bytes) {
    if (!is_multipart && bytes <= layout.inline_bytes) {
      use.metadata_bytes += static_cast<double>(EncryptedBytes(bytes));
      continue;
    }
    use += SpaceOfChunks(layout, kEndpointChunkBytes, bytes / kEndpointChunkBytes);
    if (const uint64_t rest = bytes % kEndpointChunkBytes; rest != 0) {
      use += SpaceOfChunks(layout, rest, 1);
    }
  }
  return use;
}

double SpaceLeft(absl::Span<const Volume> volumes, const SpaceUse& use, bool with_reserves) {
  std::map<std::string, std::vector<uint64_t>> by_domain;
  double overdrawn = 0;
  for (const Volume& volume : volumes) {
    const double room = RoomForChunks(volume, use, with_reserves);
    if (room < 0 && volume.metadata_copies != 0) overdrawn -= room;
    for (const std::string& domain : volume.domains) {
      by_domain[domain].push_back(static_cast<uint64_t>(std::max(room, 0.0)) /
                                  volume.domains.size());
    }
  }
  FailureDomains domains;
  std::vector<uint32_t> counts;
  for (auto& [name, disks] : by_domain) {
    counts.push_back(static_cast<uint32_t>(disks.size()));
    domains.push_back(std::move(disks));
  }
  // On how many disks the average byte needs space, rounded up but for the error of the division.
  const uint32_t width =
      use.row_bytes == 0 ? 1
                         : static_cast<uint32_t>(std::ceil(use.chunk_bytes / use.row_bytes - 1e-3));
  const double left = UsableBytes(domains, {width, 0}, SpreadLimit(counts, width)) -
                      use.chunk_bytes * (with_reserves ? 1 + kUnevenFillShare : 1) -
                      use.leftover_bytes();
  return overdrawn == 0 ? left : std::min(left, 0.0) - overdrawn;
}

BucketLayout WithLessParity(const BucketLayout& layout, absl::Span<const Volume> volumes) {
  if (layout.profile.parity < 2) return {};
  std::map<std::string, uint32_t> by_domain;
  size_t disks = 0;
  for (const Volume& volume : volumes) {
    for (const std::string& domain : volume.domains) ++by_domain[domain];
    disks += volume.domains.size();
  }
  std::vector<uint32_t> counts;
  counts.reserve(by_domain.size());
  for (const auto& [name, count] : by_domain) counts.push_back(count);
  for (ErasureProfile profile{kDataFragmentsMax, layout.profile.parity - 1};
       profile.data >= layout.profile.data; --profile.data) {
    if (profile.fragments() <= disks &&
        (counts.size() == 1 || SpreadLimit(counts, profile.fragments()) <= profile.parity)) {
      return {profile.parity + 1, profile, layout.inline_bytes, layout.bundles};
    }
  }
  return {};
}

SpaceForecast::SpaceForecast(std::vector<Volume> volumes, bool with_reserves)
    : with_reserves_(with_reserves), volumes_(std::move(volumes)) {
  passes_.fill({volumes_});
}

void SpaceForecast::Write(size_t pass, const SpaceUse& use) {
  Borrow(pass, use);
  passes_.at(pass).use += use;
}

void SpaceForecast::Borrow(size_t pass, const SpaceUse& use) {
  Pass& own = passes_.at(pass);
  SpaceUse all = use_;
  all += use;
  all += own.use;
  own.least_left = std::min(own.least_left, SpaceLeft(own.volumes, all, with_reserves_));
}

void SpaceForecast::Free(size_t pass, size_t volume, double bytes) {
  passes_.at(pass).volumes.at(volume).room_bytes += bytes;
}

void SpaceForecast::EndBucket() {
  const std::vector<Volume> volumes_before = volumes_;
  const SpaceUse use_before = use_;
  for (const Pass& pass : passes_) {
    SpaceUse alone = use_before;
    alone += pass.use;
    use_ += pass.use;
    for (size_t i = 0; i < volumes_.size(); ++i) {
      volumes_[i].room_bytes += pass.volumes[i].room_bytes - volumes_before[i].room_bytes;
    }
    const double taken_by_earlier_passes =
        SpaceLeft(pass.volumes, alone, with_reserves_) - SpaceLeft(volumes_, use_, with_reserves_);
    least_left_ = std::min(least_left_, pass.least_left - taken_by_earlier_passes);
  }
  passes_.fill({volumes_});
}

uint64_t SpaceForecast::missing_bytes() const {
  return static_cast<uint64_t>(std::ceil(-least_left_));
}

uint64_t SpaceForecast::written_bytes() const {
  double bytes = use_.chunk_bytes + use_.leftover_bytes();
  for (const Volume& volume : volumes_) bytes += use_.metadata_bytes * volume.metadata_copies;
  return static_cast<uint64_t>(bytes);
}

}  // namespace ballast::s3::importer
