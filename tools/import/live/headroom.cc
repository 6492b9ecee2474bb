// SPDX-License-Identifier: Apache-2.0
#include "tools/import/live/headroom.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "tools/import/disk_conversion.h"
#include "tools/import/key_import.h"

namespace ballast::s3::importer {
namespace {

constexpr absl::Duration kHeadroomMeasureInterval = absl::Seconds(1);
// In the log, in a table and in its compaction.
constexpr double kWritesOfMetadata = 3;

}  // namespace

void ReserveHeadroom(DestinationSpace& space) {
  for (Volume& volume : space.volumes)
    volume.room_bytes -= volume.capacity_bytes * kHeadroomPercent / 100;
}

absl::Status HeadroomGate::Measure(const BucketJob& job) {
  ASSIGN_OR_RETURN(space_, MeasureDestination(admin_, source_disks_, job.cancel));
  if (minio_runs_) ReserveHeadroom(space_);
  measured_ = RealClock().SteadyNow();
  return absl::OkStatus();
}

bool HeadroomGate::Fits(const SpaceUse& use) const {
  return absl::c_all_of(space_.volumes, [&use](const Volume& volume) {
    return use.row_bytes * static_cast<double>(volume.domains.size()) +
               use.metadata_bytes * kWritesOfMetadata * volume.metadata_copies <=
           volume.room_bytes;
  });
}

absl::Status HeadroomGate::Admit(const BucketJob& job, const History& source,
                                 const History& destination, absl::FunctionRef<void()> drain) {
  if (space_.layouts.empty() || RealClock().SteadyNow() - measured_ > kHeadroomMeasureInterval)
    RETURN_IF_ERROR(Measure(job));
  BucketLayout as_written = space_.LayoutOf(job.bucket);
  as_written.bundles = false;
  std::multiset<std::pair<int64_t, uint64_t>> copies;
  for (const Entry& copy : destination)
    copies.emplace(copy.modified_unix_ms / 1000, copy.size_bytes);
  SpaceUse use;
  for (const Entry& entry : source) {
    if (entry.obstacle.ok() &&
        copies.extract(std::pair(entry.modified_unix_ms / 1000, entry.size_bytes)).empty()) {
      use += SpaceOfVersion(as_written, {entry.size_bytes}, /*is_multipart=*/false, 0);
    }
  }
  if (use.metadata_bytes == 0 || Fits(admitted_ += use)) return absl::OkStatus();
  drain();
  RETURN_IF_ERROR(Measure(job));
  admitted_ = use;
  if (Fits(use)) return absl::OkStatus();
  const std::string beside = absl::StrCat(" beside the running MinIO, which keeps ",
                                          kHeadroomPercent, " % of each file system");
  return WithErrorCode(absl::ResourceExhaustedError(absl::StrCat(
                           "the rest of the copy does not fit", minio_runs_ ? beside : "",
                           "; free some space, or switch with --minio-data consume")),
                       kStorageFullCode);
}

}  // namespace ballast::s3::importer
