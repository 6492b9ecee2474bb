// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/minio/preparation.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ostream>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/deleted_buckets.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "importer/backup/install.h"
#include "importer/minio/downtime.h"
#include "programs/ballastd/disks/disk_access.h"
#include "programs/ballastd/disks/disk_entries.h"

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
    LogEach("ballastd.conversion_note", result.notes);
    if (result.versions != 0 && number < kPreparationRoundsMax) continue;
    LogEach("ballastd.not_prepared", result.failures);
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

absl::Status CheckMayNestStore(const std::string& disk) {
  const std::string directory = JoinPath(disk, backup::kNestedStoreName);
  if (const absl::Status writable = CheckMayWrite(directory); !writable.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat(writable.message(), ", or start it as the user that ran MinIO"));
  }
  if (access(disk.c_str(), W_OK) != 0 && errno == EROFS && access(directory.c_str(), W_OK) != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat(disk, " is read-only, but Ballast needs to create ", directory,
                     "; mount it for writing, or start with other disks and run 'ballast import "
                     "--from-disks'"));
  }
  return absl::OkStatus();
}

void LogEach(const char* event, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) LogWarning(event, {{"what", line}});
}

absl::Status RefuseLoss(uint64_t count, const std::vector<std::string>& listed) {
  return absl::FailedPreconditionError(
      absl::StrCat("some of MinIO's data cannot be converted (", count, " in all; see the log)",
                   listed.empty() ? "" : ", such as " + listed.front(),
                   ". Start with --skip-unconvertible to convert the rest, or copy the data from a "
                   "running MinIO with "
                   "'ballast import'"));
}

std::string ImportAdvice(const std::vector<std::string>& disks, bool of_several_machines) {
  if (of_several_machines)
    return "start MinIO on another port, and copy it with 'ballast import URL'";
  std::string text = "copy it with 'ballast import --from-disks";
  for (const std::string& disk : disks) absl::StrAppend(&text, " ", ShellWord(disk));
  return text + "'";
}

absl::Status JudgeConversion(const s3::importer::DiskSurvey& survey,
                             const s3::importer::ConversionResult& result,
                             bool skip_unconvertible) {
  std::vector<std::string> notes = result.notes;
  const std::set<std::string> logged(survey.notes.begin(), survey.notes.end());
  std::erase_if(notes, [&logged](const std::string& note) { return logged.contains(note); });
  LogEach("ballastd.conversion_note", notes);
  LogEach("ballastd.not_converted", result.failures);
  if (result.complete || (result.only_damage_remains && skip_unconvertible)) {
    return absl::OkStatus();
  }
  if (result.only_damage_remains) return RefuseLoss(result.failure_count, result.failures);
  return absl::FailedPreconditionError(
      absl::StrCat("the conversion of MinIO's data is incomplete (", result.failure_count,
                   " failures; see the log)",
                   result.failures.empty() ? "" : ", such as " + result.failures.back(),
                   ". The next start continues it; if the disks are full, free some space or name "
                   "further disks"));
}

std::string SummarizeConversion(const s3::importer::DiskSurvey& survey,
                                const s3::importer::ConversionResult& result,
                                bool resumes_consuming) {
  return absl::StrCat(
      "converted MinIO's data: buckets ", survey.buckets, ", versions ", survey.versions, " (",
      FormatBytes(survey.bytes), ")",
      resumes_consuming ? " besides those that earlier starts consumed" : "", ", users ",
      survey.users, ", service accounts ", survey.service_accounts,
      result.failure_count == 0
          ? ""
          : absl::StrCat("; NOT converted: ", result.failure_count, ", see the log"));
}

std::vector<std::string> SelectConversionNotes(const std::vector<std::string>& notes) {
  constexpr size_t kShownMax = 10;
  if (notes.size() <= kShownMax) return notes;
  std::vector<std::string> shown;
  std::set<std::string> seen;
  for (const std::string& note : notes) {
    const size_t end_of_bucket = note.find(": ");
    const std::string text = note.substr(end_of_bucket == std::string::npos ? 0 : end_of_bucket);
    if (shown.size() < kShownMax && seen.insert(text).second) shown.push_back(note);
  }
  shown.emplace_back("the log has more notes");
  return shown;
}

std::string ShortageAdvice(const s3::importer::SpaceNeeds& needs, bool of_several_machines) {
  const ErasureProfile profile = needs.fitting_profile;
  if (!profile.coded()) return "";
  return absl::StrCat(
      ". It fits in place with --erasure ", profile.ToString(), ", with which objects survive ",
      of_several_machines ? "one lost machine, or " : "", profile.parity,
      profile.parity == 1 ? " lost disk" : " lost disks", " instead of ", profile.parity + 1);
}

}  // namespace ballast::standalone
