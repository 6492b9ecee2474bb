// SPDX-License-Identifier: Apache-2.0
#include "node/minio/verdicts.h"

#include <unistd.h>

#include <cerrno>
#include <set>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/env/file_system.h"
#include "node/disks/disk_access.h"
#include "tools/backup/store_directory.h"

namespace ballast::standalone {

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
