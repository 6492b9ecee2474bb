// SPDX-License-Identifier: Apache-2.0
#include "node/disks/degraded_start.h"

#include <iterator>
#include <memory>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/start_proof.h"
#include "node/disks/disk_entries.h"
#include "node/process/host_memory.h"
#include "node/systemd/pending_mounts.h"
#include "tools/backup/added_disks.h"

namespace ballast::standalone {
namespace {

constexpr char kWasDisk[] = " was a disk of this store and is missing";

// Empty if nothing is missing.
std::string DescribeMissing(const Survey& survey, const std::set<std::string>& missing) {
  const std::vector<std::string>& hung = survey.host_view.hung;
  if (!hung.empty()) return absl::StrCat(hung.front(), " ", WhyUnresponsive(hung.front()));
  if (!missing.empty()) return *missing.begin() + kWasDisk;
  for (const mirror::MetadataDirectory& directory : survey.metadata) {
    if (!absl::IsNotFound(directory.problem)) continue;
    return absl::StrCat(directory.place.path,
                        " was a metadata directory of this store and is missing (",
                        directory.problem.message(), ")");
  }
  return "";
}

}  // namespace

absl::StatusOr<HostView> ConsultHost(const std::vector<std::string>& directories,
                                     const DiskProbe& probe, bool degraded) {
  std::vector<std::string> paths;
  for (const std::string& directory : directories) {
    ASSIGN_OR_RETURN(paths.emplace_back(), AbsolutePath(directory));
  }
  const auto memory = std::make_shared<HostMemory>(paths, probe.hung());
  RETURN_IF_ERROR(memory->CheckStoreIsHere(degraded));
  return HostView{
      .record = memory->record(),
      .unmounted = memory->FindUnmounted(),
      .hung = probe.hung(),
      .still_hangs = [&probe](const std::string& path) { return probe.StillHangs(path); },
      .witness =
          [memory, degraded](const auto& next, const auto& disks) {
            const absl::Status status = memory->OnEpoch(next, disks);
            return degraded ? absl::OkStatus() : status;
          }};
}

std::vector<std::string> FindUnnamedDisks(FileSystem& fs, const std::vector<std::string>& named,
                                          const DiskProbe& probe) {
  if (absl::c_any_of(named, IsExistingDisk)) return backup::FindAddedDisks(fs, named);
  std::vector<std::string> paths;
  paths.reserve(named.size());
  for (const std::string& disk : named) paths.push_back(AbsolutePath(disk).value_or(disk));
  const std::vector<std::string> others = HostMemory(paths, probe.hung()).FindOthers();
  std::vector<std::string> added;
  for (const auto& [server_id, path] : backup::ReadAddedDisks(fs, others)) {
    if (absl::c_linear_search(others, path) && !absl::c_linear_search(added, path)) {
      added.push_back(path);
    }
  }
  absl::c_copy(backup::FindAddedDisks(fs, added), std::back_inserter(added));
  absl::c_sort(added);
  return added;
}

std::string FindHostDirectory(const DiskProbe& probe) {
  const HostMemory memory(probe.responding(), probe.hung());
  return memory.file().empty() ? "" : ParentPath(memory.file());
}

absl::Status CheckStartWithout(const std::vector<std::string>& responding,
                               const std::vector<std::string>& hung, bool degraded) {
  FileSystem& fs = PosixFileSystem();
  Survey survey;
  bool has_metadata = false;
  for (const std::string& path : responding) {
    survey.disks.emplace_back().path = path;
    has_metadata |= mirror::ReadRecord(fs, path).ok() &&
                    fs.Exists(JoinPath(path, "master/identity")).value_or(false);
  }
  if (!has_metadata) return absl::FailedPreconditionError("no other disk has the metadata");
  if (degraded) return absl::OkStatus();
  survey.host_view.record = HostMemory(responding, hung).record();
  survey.host_view.hung = hung;
  return CheckMetadataIsNewest(fs, survey, {hung.begin(), hung.end()});
}

absl::Status DiskMissing(const std::string& path) {
  return absl::FailedPreconditionError(
      absl::StrCat(path, kWasDisk,
                   ": mount and specify it (in a copy of the store, its copy and never the "
                   "original), or use --degraded to start without it"));
}

absl::Status CheckPlaceIsNotRemoved(const v1::Registry& registry, const std::string& path) {
  SurveyedDisk empty;
  empty.path = path;
  const v1::RegisteredServer* const last = FindServer(registry, empty);
  if (last == nullptr || last->state() != v1::SERVER_STATE_REMOVED) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the disk there was removed; leave the path out, or to use a new disk, run: "
                   "ballast disk add ",
                   ShellWord(path)));
}

absl::Status CheckMetadataIsNewest(FileSystem& fs, const Survey& survey,
                                   const std::set<std::string>& missing) {
  std::map<std::string, bool> readable;
  for (const SurveyedDisk& disk : survey.disks) readable[disk.path] = disk.problem.ok();
  for (const auto& one : survey.metadata) readable[one.place.path] = one.problem.ok();
  for (const std::string& path : missing) readable.emplace(path, false);
  std::vector<mirror::Finding> findings;
  for (const auto& [path, is_readable] : readable) {
    findings.emplace_back().path = path;
    if (!is_readable) continue;
    ASSIGN_OR_RETURN(findings.back(), mirror::InspectDisk(fs, path));
  }
  const std::string what = DescribeMissing(survey, missing);
  const absl::Status ranked = mirror::RankCopies(findings).status();
  if (!ranked.ok()) {
    if (what.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        what, "; ", ranked.message(), ". If it is lost for good, --degraded can use a stale copy"));
  }
  const absl::Status proof = mirror::ProveNewest(findings, survey.host_view.record);
  if (proof.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(what, what.empty() ? "" : "; ", proof.message(),
                   ". Bring that disk back, or use --degraded to start without it and lose any "
                   "writes that only it has"));
}

}  // namespace ballast::standalone
