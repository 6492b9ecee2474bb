// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/metadata/backup_keeper.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "catalog/records/storage.h"
#include "client/backup/backup_file.h"
#include "client/backup/save.h"
#include "client/master/grpc_master_api.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/mirror/tree_copy.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/trust/process_security.h"

namespace ballast::standalone {
namespace {

// Also the delay after a start, so that a process that keeps restarting does not rotate all backups away.
constexpr absl::Duration kBackupCheckInterval = absl::Minutes(10);
// Before that, only with a synchronized clock: some machines never run for longer.
constexpr absl::Duration kEarlyBackupCheckInterval = absl::Minutes(1);
constexpr absl::Duration kBackupRetryLimit = absl::Minutes(1);
constexpr absl::Duration kBackupTimeout = absl::Hours(6);
constexpr uint64_t kBackupLeavesOneIn = 20;  // of the disk free

// Paths by number.
std::multimap<uint64_t, std::string> FindBackups(FileSystem& fs,
                                                 const std::vector<std::string>& directories) {
  std::multimap<uint64_t, std::string> found;
  for (const std::string& directory : directories) {
    for (const std::string& name : ListOrNone(fs, directory)) {
      absl::string_view digits = name;
      uint64_t number = 0;
      if (absl::ConsumePrefix(&digits, "ballast-") && absl::ConsumeSuffix(&digits, ".backup") &&
          absl::SimpleAtoi(digits, &number)) {
        found.emplace(number, JoinPath(directory, name));
      }
    }
  }
  return found;
}

std::optional<absl::Time> ModificationTime(const std::string& path) {
  struct stat info = {};
  if (stat(path.c_str(), &info) != 0) return std::nullopt;
  return absl::TimeFromTimespec(info.st_mtim);
}

// A time in the future counts as an age too.
absl::Duration AgeOf(const std::string& path) {
  const std::optional<absl::Time> modified = ModificationTime(path);
  if (!modified.has_value()) return absl::InfiniteDuration();
  return absl::AbsDuration(RealClock().WallNow() - *modified);
}

absl::StatusOr<backup::format::Header> ReadBack(FileSystem& fs, const std::string& path) {
  auto header = backup::ReadBackupHeader(fs, path);
  if (header.ok()) return header;
  return absl::Status(header.status().code(),
                      absl::StrCat(path, " cannot be read back: ", header.status().message()));
}

// Removes the temporary files of killed backups. Other machines may write to the same directory, so
// ages are measured by the file system's clock, against the file that was `just_written`.
void RemoveAbandonedFiles(FileSystem& fs, const std::vector<std::string>& directories,
                          const std::string& just_written) {
  const std::optional<absl::Time> now = ModificationTime(just_written);
  if (!now.has_value()) return;
  for (const std::string& directory : directories) {
    for (const std::string& name : ListOrNone(fs, directory)) {
      if (!name.starts_with("ballast-") || !absl::StrContains(name, ".backup.") ||
          !name.ends_with(".tmp")) {
        continue;
      }
      const std::string path = JoinPath(directory, name);
      // Not in steps: a writer that was only paused must fail, and not finish a truncated file.
      if (*now - ModificationTime(path).value_or(*now) > kBackupTimeout) {
        fs.Remove(path).IgnoreError();
      }
    }
  }
}

}  // namespace

BackupKeeper::BackupKeeper(FileSystem& fs, BackupOptions options, Source source)
    : fs_(fs), options_(std::move(options)), source_(std::move(source)) {
  if (options_.interval == absl::ZeroDuration()) return;
  const absl::Duration interval = std::min(options_.interval, kBackupCheckInterval);
  early_until_ = RealClock().SteadyNow() + interval;
  job_.Start({.name = "backup",
              .interval = interval,
              .first_delay = std::min(interval, kEarlyBackupCheckInterval),
              .timeout = kBackupTimeout},
             [this] { return Tick(); });
  job_.Post([this] {
    FindDevice();
    struct stat info = {};
    if (stat((options_.directory + "/").c_str(), &info) == 0 || errno == ENOENT) return;
    const absl::Status unusable = absl::ErrnoToStatus(errno, options_.directory);
    absl::MutexLock lock(&mu_);
    problem_ = std::string(unusable.message());
  });
}

BackupKeeper::~BackupKeeper() {
  cancel_.Cancel();
  job_.Stop();
}

std::string BackupKeeper::problem() const {
  absl::MutexLock lock(&mu_);
  return problem_;
}

void BackupKeeper::AddAdvice(NodeStorage& storage) const {
  if (options_.interval == absl::ZeroDuration()) return;
  absl::MutexLock lock(&mu_);
  const auto shares_device = [device = device_](const NodeDisk& disk) {
    return device != 0 && disk.device == device;
  };
  if (!options_.directory.empty() && absl::c_none_of(storage.disks, shares_device)) return;
  storage.reports.push_back(
      {.code = v1::Finding::CODE_BACKUPS_ON_DATA_DISKS,
       .severity = v1::Finding::SEVERITY_NOTICE,
       .text = options_.directory.empty()
                   ? "the automatic backups of the metadata are only on the data disks"
                   : absl::StrCat("the automatic backups in ", options_.directory,
                                  " share a device with the store"),
       .remedy = "start ballastd with --backup-dir on other storage"});
}

// The directory is created with the first backup.
void BackupKeeper::FindDevice() {
  if (options_.directory.empty()) return;
  absl::StatusOr<SpaceInfo> space = fs_.Space(options_.directory);
  if (!space.ok()) space = fs_.Space(ParentPath(absl::StripSuffix(options_.directory, "/")));
  absl::MutexLock lock(&mu_);
  device_ = space.value_or(SpaceInfo()).device;
}

std::vector<std::string> BackupKeeper::ListDirectories() const {
  std::vector<std::string> directories = source_.disks();
  if (!directories.empty() && !options_.directory.empty()) return {options_.directory};
  for (std::string& disk : directories) disk = JoinPath(disk, kBackupDirectoryName);
  return directories;
}

JobResult BackupKeeper::Tick() {
  const absl::Duration early = early_until_ - RealClock().SteadyNow();
  if (early > absl::ZeroDuration() &&
      (!ReadWallClock().synchronized || FindBackups(fs_, ListDirectories()).empty())) {
    JobResult wait(absl::OkStatus(), std::min(early, kEarlyBackupCheckInterval));
    wait.skipped = true;
    return wait;
  }
  FindDevice();
  JobResult result(TakeIfDue(), std::min(options_.interval, kBackupCheckInterval));
  result.has_own_finding = true;
  if (cancel_.cancelled()) return result;
  const std::string problem(result.status.message());
  absl::MutexLock lock(&mu_);
  if (std::exchange(problem_, problem) != problem && !problem.empty()) {
    LogWarning("ballastd.backup_failed", {{"error", problem}});
  }
  return result;
}

absl::Status BackupKeeper::TakeIfDue() {
  std::vector<std::string> directories = ListDirectories();
  if (directories.empty()) return absl::OkStatus();
  std::multimap<uint64_t, std::string> backups = FindBackups(fs_, directories);
  // If the clock jumps, or differs from that of the file system, the files' times say "due" at every
  // check, which would rotate all older backups away.
  if (RealClock().SteadyNow() < next_backup_ ||
      (!backups.empty() && AgeOf(backups.rbegin()->second) < options_.interval)) {
    return backups.empty() ? absl::OkStatus() : ReadBack(fs_, backups.rbegin()->second).status();
  }
  const uint64_t number = backups.empty() ? 1 : backups.rbegin()->first + 1;
  const uint64_t expected_bytes =
      backups.empty() ? 0 : fs_.FileSize(backups.rbegin()->second).value_or(0);
  const auto has_space = [&](const std::string& directory) {
    RETURN_IF_ERROR(mirror::EnsureDirectory(fs_, directory));
    ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(directory));
    return space.free_bytes >= expected_bytes + space.capacity_bytes / kBackupLeavesOneIn
               ? absl::OkStatus()
               : absl::ResourceExhaustedError(
                     absl::StrCat(directory, " has too little free space"));
  };
  backup::SaveOptions save;
  absl::Status usable;
  for (size_t i = 0; i < directories.size() && save.path.empty(); ++i) {
    const std::string& directory = directories[(number + i) % directories.size()];
    usable = has_space(directory);
    if (usable.ok())
      save.path = JoinPath(directory, absl::StrFormat("ballast-%06d.backup", number));
  }
  RETURN_IF_ERROR(usable);
  save.controllers = source_.controllers;
  save.timeout = kBackupRetryLimit;
  save.cancel = &cancel_;
  // Only administrators may export the metadata, and the process calls with the role node.
  const auto api =
      client::MakeGrpcMasterApi(source_.cluster_id, [this](const std::string& address) {
        if (!GetProcessSecurity().dials_tls) return MakeChannel(address);
        security::StoredSecurity stored = source_.security.Get();
        stored.credentials.certificate = stored.administrator;
        return DialAs(address, stored.credentials, ControlChannelArguments());
      });
  // A backup that lacks a record is better than none.
  if (source_.client != nullptr) client::MigrateRecords(*source_.client, &cancel_).IgnoreError();
  RETURN_IF_ERROR(backup::SaveBackup(fs_, *api, save).status());
  next_backup_ = RealClock().SteadyNow() + options_.interval;
  RemoveAbandonedFiles(fs_, directories, save.path);
  ASSIGN_OR_RETURN(const auto saved, ReadBack(fs_, save.path));
  LogInfo("ballastd.backup_taken", {{"path", save.path}});
  const bool is_complete = saved.lost_object_count() == 0;
  if (!is_complete) LogWarning("ballastd.backup_incomplete", {{"path", save.path}});
  // These stay: they may be all that is left of another store, or of the lost objects.
  std::erase_if(backups, [&](const auto& old) {
    const auto header = backup::ReadBackupHeader(fs_, old.second);
    if (!header.ok()) {
      LogWarning("ballastd.backup_unreadable",
                 {{"path", old.second}, {"error", header.status().message()}});
      return true;
    }
    return header->cluster_id() != source_.cluster_id ||
           (!is_complete && header->lost_object_count() == 0);
  });
  for (; backups.size() >= options_.keep; backups.erase(backups.begin())) {
    RETURN_IF_ERROR(RemoveInSteps(fs_, backups.begin()->second));
  }
  return absl::OkStatus();
}

}  // namespace ballast::standalone
