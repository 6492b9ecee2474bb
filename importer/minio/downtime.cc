// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/downtime.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"

namespace ballast::s3::importer {
namespace {

// Assumed for two cores and an SSD. Compare them with ./dev bench conversion.
constexpr uint64_t kWrittenVersionsPerSecond = 3000;
constexpr uint64_t kComparedVersionsPerSecond = 5000;
constexpr uint64_t kWrittenBytesPerSecond = MiB(200);
constexpr absl::Duration kStartOfStore = absl::Seconds(2);

absl::Duration TimeAtRate(uint64_t amount, uint64_t per_second) {
  return absl::Seconds(static_cast<double>(amount) / static_cast<double>(per_second));
}

}  // namespace

Downtime EstimateDowntime(const DowntimeBasis& basis) {
  const uint64_t read = basis.read_bytes_per_second;
  // The same disks read and write.
  const uint64_t rate = read == 0 ? kWrittenBytesPerSecond
                                  : std::clamp<uint64_t>(read / 2, 1, kWrittenBytesPerSecond);
  const absl::Duration always = kStartOfStore + 2 * basis.survey;
  return {always + TimeAtRate(basis.versions, kWrittenVersionsPerSecond) +
              TimeAtRate(basis.bytes, rate),
          always + TimeAtRate(basis.versions, kComparedVersionsPerSecond) +
              TimeAtRate(basis.locked_versions, kWrittenVersionsPerSecond),
          absl::StrCat("measured here: reading all metadata takes ", RoughDuration(basis.survey),
                       read == 0 ? "" : ", and a sample was read at " + FormatBytes(read) + "/s",
                       ". Assumed, since the check writes nothing: ", kWrittenVersionsPerSecond,
                       " versions/s and ", FormatBytes(rate), "/s are written, and ",
                       kComparedVersionsPerSecond, " versions/s compared")};
}

std::string RoughDuration(absl::Duration duration) {
  const auto count = [duration](absl::Duration unit) { return absl::Ceil(duration, unit) / unit; };
  if (duration <= absl::Minutes(2)) return absl::StrCat(count(absl::Seconds(1)), " s");
  if (duration <= absl::Hours(3)) return absl::StrCat(count(absl::Minutes(1)), " min");
  return absl::StrCat(count(absl::Hours(1)), " h");
}

}  // namespace ballast::s3::importer
