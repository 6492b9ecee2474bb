// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/copy_replacement.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/directory_replacement.h"
#include "common/env/disk_reserve.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/store/table_directory.h"

namespace ballast::mirror {
namespace {

constexpr char kReplacedLogName[] = "log.former";

std::string KeptMarkerPath(const std::string& disk) { return JoinPath(disk, kKeptMarker); }

// While this exists, the staged copy is complete and is being moved into place.
std::string StagedMarkerPath(const std::string& disk) {
  return JoinPath(disk, StagedPath(kKeptMarker));
}

std::string EncodeKeptEpoch(uint64_t epoch) { return absl::StrFormat("%016x\n", epoch); }

absl::StatusOr<std::set<std::string>> ListTables(FileSystem& fs, const std::string& member) {
  const auto names = fs.List(JoinPath(member, "log/snapshot"));
  std::set<std::string> tables;
  if (absl::IsNotFound(names.status())) return tables;
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    if (store::IsTableName(name)) tables.insert(name);
  }
  return tables;
}

absl::Status MoveSharedTables(FileSystem& fs, const std::string& member,
                              const std::string& staged) {
  const std::string from = JoinPath(member, "log/snapshot");
  const std::string to = JoinPath(staged, "log/snapshot");
  ASSIGN_OR_RETURN(const auto tables, ListTables(fs, staged));
  for (const std::string& name : tables) {
    ASSIGN_OR_RETURN(const uint64_t bytes, fs.FileSize(JoinPath(to, name)));
    if (bytes > 0) continue;
    const absl::Status moved = fs.Rename(JoinPath(from, name), JoinPath(to, name));
    if (!absl::IsNotFound(moved)) RETURN_IF_ERROR(moved);  // otherwise the original is empty too
  }
  return tables.empty() ? absl::OkStatus() : fs.SyncDir(to);
}

// Only renames, so it can be repeated from any step.
absl::Status InstallStaged(FileSystem& fs, const std::string& disk) {
  const std::string marker = StagedMarkerPath(disk);
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(marker)));  // a killed process may have created it
  for (const char* service : kServices) {
    const std::string member = JoinPath(disk, service);
    const std::string staged = JoinPath(member, kStagingName);
    RETURN_IF_ERROR(MoveSharedTables(fs, member, staged));
    ASSIGN_OR_RETURN(const auto names, fs.List(staged));
    for (const std::string& name : names) {
      const std::string path = JoinPath(staged, name);
      if (name == "log" || name == kReplacedLogName || path == marker) continue;
      if (fs.List(path).ok()) {  // not Ballast's, but a rename cannot replace it
        RETURN_IF_ERROR(RemoveTree(fs, JoinPath(member, name)));
      }
      RETURN_IF_ERROR(fs.Rename(path, JoinPath(member, name)));
    }
    RETURN_IF_ERROR(ReplaceDirectory(fs, JoinPath(staged, "log"), JoinPath(member, "log"),
                                     JoinPath(staged, kReplacedLogName)));
  }
  RETURN_IF_ERROR(fs.Rename(marker, KeptMarkerPath(disk)));
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(KeptMarkerPath(disk))));
  return fs.SyncDir(ParentPath(marker));
}

}  // namespace

absl::Status KeepCopy(FileSystem& fs, const std::string& disk, uint64_t epoch) {
  const auto write = [&]() -> absl::Status {
    RETURN_IF_ERROR(EnsureDirectory(fs, ParentPath(KeptMarkerPath(disk))));
    return WriteFileAtomically(fs, KeptMarkerPath(disk), EncodeKeptEpoch(epoch));
  };
  absl::Status written = write();
  if (absl::IsResourceExhausted(written))
    written = DiskReserve(fs, JoinPath(disk, "master/log/reserve")).Spend(KiB(256), write);
  if (!absl::IsResourceExhausted(written)) return written;
  RETURN_IF_ERROR(fs.Open(KeptMarkerPath(disk), OpenMode::kCreate).status());  // needs no block
  return fs.SyncDir(ParentPath(KeptMarkerPath(disk)));
}

absl::Status KeepCopyIfAny(FileSystem& fs, const Finding& found) {
  if (!found.has_metadata) return absl::OkStatus();
  if (!found.record.has_value()) return KeepCopy(fs, found.path, 0);
  return found.record->holds_copy ? KeepCopy(fs, found.path, found.record->epoch)
                                  : absl::OkStatus();
}

absl::StatusOr<std::optional<uint64_t>> KeptEpoch(FileSystem& fs, const std::string& disk) {
  ASSIGN_OR_RETURN(const bool kept, fs.Exists(KeptMarkerPath(disk)));
  if (!kept) return std::optional<uint64_t>();
  const std::string text = ReadFile(fs, KeptMarkerPath(disk), KiB(1)).value_or("");
  uint64_t epoch = 0;
  return std::optional<uint64_t>(absl::SimpleHexAtoi(text, &epoch) ? epoch : 0);
}

absl::Status ReleaseCopy(FileSystem& fs, const std::string& disk) {
  RETURN_IF_ERROR(SettleCopy(fs, disk));
  ASSIGN_OR_RETURN(const bool kept, fs.Exists(KeptMarkerPath(disk)));
  if (!kept) return absl::OkStatus();
  RETURN_IF_ERROR(fs.Remove(KeptMarkerPath(disk)));
  return fs.SyncDir(ParentPath(KeptMarkerPath(disk)));
}

absl::StatusOr<CopyPass> BeginCopy(FileSystem& fs, const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(SettleCopy(fs, to));
  CopyPass pass{.from = from, .to = to, .changes = {}};
  ASSIGN_OR_RETURN(pass.staged, fs.Exists(KeptMarkerPath(to)));
  if (!pass.staged) {
    RETURN_IF_ERROR(RemoveCopy(fs, to));
    return pass;
  }
  for (const char* service : kServices) {
    const std::string member = JoinPath(to, service);
    RETURN_IF_ERROR(EnsureDirectory(fs, member));
    // The new copy gets its own, whose space SettleCopy frees if the old copy is needed.
    DiskReserve reserve(fs, JoinPath(member, "log/reserve"));
    reserve.GiveBack(reserve.bytes());
  }
  return pass;
}

absl::Status FinishCopy(FileSystem& fs, const CopyPass& pass) {
  if (!pass.staged) return absl::OkStatus();
  // A source that fails can lose files without an error. Tables take too long to read again.
  for (const char* service : kServices) {
    const std::string staged = JoinPath(pass.to, StagedPath(service));
    ASSIGN_OR_RETURN(std::set<std::string> tables, ListTables(fs, staged));
    RETURN_IF_ERROR(CheckMember(fs, staged, tables));
  }
  ASSIGN_OR_RETURN(const std::optional<uint64_t> epoch, KeptEpoch(fs, pass.to));
  RETURN_IF_ERROR(
      WriteFileAtomically(fs, StagedMarkerPath(pass.to), EncodeKeptEpoch(epoch.value_or(0))));
  return InstallStaged(fs, pass.to);
}

absl::Status SettleCopy(FileSystem& fs, const std::string& disk) {
  ASSIGN_OR_RETURN(const bool complete, fs.Exists(StagedMarkerPath(disk)));
  if (complete) RETURN_IF_ERROR(InstallStaged(fs, disk));
  for (const char* service : kServices) {
    const std::string staged = JoinPath(disk, StagedPath(service));
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(staged));
    if (!exists) continue;
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(staged)));  // a killed process may have moved the marker
    RETURN_IF_ERROR(RemoveTree(fs, staged));
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(staged)));
  }
  return absl::OkStatus();
}

uint64_t MeasureReusable(FileSystem& fs, const std::string& from, const std::string& to) {
  uint64_t bytes = 0;
  for (const char* service : kServices) {
    const auto size = [&](const std::string& disk, const std::string& name) {
      return fs.FileSize(JoinPath(JoinPath(disk, service), name)).value_or(0);
    };
    bytes += std::min(size(from, "log/reserve"), size(to, "log/reserve"));
    const auto tables = ListTables(fs, JoinPath(to, service)).value_or(std::set<std::string>());
    for (const std::string& table : tables) {
      const std::string name = JoinPath("log/snapshot", table);
      if (const uint64_t kept = size(to, name); kept == size(from, name)) bytes += kept;
    }
  }
  return bytes;
}

}  // namespace ballast::mirror
