// SPDX-License-Identifier: Apache-2.0
#include "node/minio/preparation.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <ostream>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/model/undo_window.h"
#include "node/disks/disk_entries.h"
#include "tools/import/live/downtime.h"

namespace ballast::standalone {
namespace {

// The lowest priorities could starve the store's heartbeats.
constexpr int kNicenessBesideMinio = 5;
constexpr int kIoPriorityOfThread = 1;
constexpr int kLowestBestEffort = (2 << 13) | 7;
constexpr int kPreparationRoundsMax = 3;
constexpr uint64_t kSegmentsOfNewStore = 4;

absl::Status RefusePreparation() {
  return absl::FailedPreconditionError(
      "--minio-data prepare: the store on these disks is in use, or its conversion has begun; "
      "start "
      "without the flag");
}

}  // namespace

void YieldToMinio() {
  (void)setpriority(PRIO_PROCESS, 0, std::max(getpriority(PRIO_PROCESS, 0), kNicenessBesideMinio));
  (void)syscall(SYS_ioprio_set, kIoPriorityOfThread, 0, kLowestBestEffort);
}

absl::Status BeginPreparation(const Options& options) {
  const std::vector<std::string>& disks = options.store.disks;
  if (options.conversion.hosts.empty()) {
    if (!options.join.token.empty())
      return absl::InvalidArgumentError("--minio-data prepare and --join exclude each other");
    if (absl::c_none_of(disks, [](const std::string& disk) { return HasMinioData(disk); }))
      return absl::FailedPreconditionError("--minio-data prepare: no disk has data of MinIO");
  }
  for (const std::string& disk : disks) {
    const absl::StatusOr<SpaceInfo> space = PosixFileSystem().Space(disk);
    if (!space.ok() || IsExistingDisk(backup::StoreDirectory(disk))) continue;
    const uint64_t needed =
        space->capacity_bytes / 100 * s3::importer::kHeadroomPercent +
        kSegmentsOfNewStore * std::min<uint64_t>(kLogSegmentBytes, space->capacity_bytes / 16);
    if (space->free_bytes >= needed) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "a copy does not fit beside the running MinIO: ", disk, " has only ",
        FormatBytes(space->free_bytes), " free. --minio-data check shows the alternatives"));
  }
  YieldToMinio();
  return absl::OkStatus();
}

absl::Status CheckPreparedState(const ConversionFlags& flags, const StartRecord& record,
                                bool has_minio_files) {
  if (record.Field(kPreparedField).empty())
    return flags.prepares() && record.generation != 0 ? RefusePreparation() : absl::OkStatus();
  if (flags.mode != "ignore" || !has_minio_files) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this store is only prepared: it may have objects that MinIO has deleted, and has no "
      "identities or settings. Start without --minio-data ignore to finish it, or delete the "
      "directories .ballast for an empty store");
}

absl::Status RestoreUndoWindows(client::Client& client) {
  s3::Buckets buckets(client);
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> all, buckets.List());
  for (const s3::Bucket& listed : all) {
    RETURN_IF_ERROR(buckets.ChangeRules(listed.name, [](s3::Bucket& bucket) {
      bucket.undo = s3::EncodeUndoWindow(std::nullopt);
      return absl::OkStatus();
    }));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> RunPreparation(
    const s3::importer::DiskSurvey& survey,
    absl::FunctionRef<absl::StatusOr<s3::importer::ConversionResult>()> round) {
  uint64_t versions = 0;
  uint64_t bytes = 0;
  for (int number = 1;; ++number) {
    const SteadyTime begin = RealClock().SteadyNow();
    ASSIGN_OR_RETURN(const s3::importer::ConversionResult result, round());
    const absl::Duration took = RealClock().SteadyNow() - begin;
    versions += result.versions;
    bytes += result.bytes;
    for (const std::string& note : result.notes)
      LogWarning("ballastd.conversion_note", {{"what", note}});
    if (result.versions != 0 && number < kPreparationRoundsMax) continue;
    for (const std::string& failure : result.failures)
      LogWarning("ballastd.not_prepared", {{"what", failure}});
    return absl::StrCat(
        "prepared     copied ", versions, " versions (", FormatBytes(bytes), ")",
        result.failure_count == 0
            ? ""
            : absl::StrCat("; NOT copied: ", result.failure_count, ", see the log"),
        "\ndowntime     about ", s3::importer::RoughDuration(survey.took + took),
        ", as long as reading MinIO's metadata and the last round took here; add the start, one "
        "write for each locked version, and what changes until then\n\n"
        "Keep MinIO's files: the switch deletes the copy of whatever is missing there.\n"
        "To switch, stop MinIO and any other machine's preparation, and start ballastd without "
        "--minio-data prepare.\n");
  }
}

absl::StatusOr<int> EndPreparation(const std::string& report, std::ostream& out) {
  if (report.empty()) return RefusePreparation();
  out << report << std::flush;
  return 0;
}

}  // namespace ballast::standalone
