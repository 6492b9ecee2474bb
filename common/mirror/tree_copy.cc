// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/tree_copy.h"

#include <algorithm>
#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/disk_reserve.h"
#include "common/env/files/private_files.h"
#include "common/mirror/copy_check.h"
#include "common/mirror/layout.h"
#include "common/raft/storage/member_folder.h"
#include "common/store/table_directory.h"

namespace ballast::mirror {
namespace {

constexpr uint64_t kCopyPieceBytes = KiB(256);
// One large sync would delay every other sync on the disk.
constexpr uint64_t kSyncEveryBytes = MiB(8);

uint64_t MeasureTree(FileSystem& fs, const std::string& path) {
  const auto names = fs.List(path);
  if (!names.ok()) return fs.FileSize(path).value_or(0);
  uint64_t bytes = 0;
  for (const std::string& name : *names) bytes += MeasureTree(fs, JoinPath(path, name));
  return bytes;
}

class TreeCopier {
 public:
  TreeCopier(FileSystem& fs, const CopyPass& pass, const std::atomic<bool>& stop)
      : fs_(fs), pass_(pass), stop_(stop) {}

  absl::StatusOr<uint64_t> Run() {
    for (const char* service : kServices) {
      RETURN_IF_ERROR(CopyDirectory(service));
      if (!pass_.last) continue;
      const std::string identity = JoinPath(service, "identity");
      ASSIGN_OR_RETURN(const std::string text, ReadFile(fs_, JoinPath(pass_.from, identity)));
      RETURN_IF_ERROR(WriteFileAtomically(fs_, pass_.Target(identity), text));
    }
    return bytes_;
  }

 private:
  static bool IsSkipped(const std::string& name) {
    return name == "lock" || name == "identity" || name == kMirroredMarker ||
           name == kDetachedMarker || name == kStagingName ||
           JoinPath("master", name) == kKeptMarker;
  }

  absl::Status CopyDirectory(const std::string& directory) {
    const std::string target = pass_.Target(directory);
    RETURN_IF_ERROR(EnsureDirectory(fs_, target));
    ASSIGN_OR_RETURN(const auto wanted, fs_.List(JoinPath(pass_.from, directory)));
    ASSIGN_OR_RETURN(const auto present, fs_.List(target));
    for (const std::string& name : present) {
      if (!IsSkipped(name) && !absl::c_binary_search(wanted, name)) {
        RETURN_IF_ERROR(RemoveTree(fs_, JoinPath(target, name)));
      }
    }
    for (const std::string& name : wanted) {
      if (IsSkipped(name)) continue;
      const std::string path = JoinPath(directory, name);
      const absl::Status listed = fs_.List(JoinPath(pass_.from, path)).status();
      if (listed.ok()) {
        RETURN_IF_ERROR(CopyDirectory(path));
      } else if (!absl::IsInternal(listed) && !absl::IsNotFound(listed)) {
        return listed;  // it may be a directory
      } else if (!absl::c_binary_search(present, name)) {
        const bool shared = pass_.staged && store::IsTableName(name) &&
                            absl::EndsWith(directory, "/snapshot") && IsKept(path).value_or(false);
        RETURN_IF_ERROR(shared ? fs_.Open(pass_.Target(path), OpenMode::kCreate).status()
                               : CopyRange(path, ByteRange()));
      } else if (const auto changed = pass_.changes.find(path); changed != pass_.changes.end()) {
        RETURN_IF_ERROR(CopyRange(path, changed->second));
      }
    }
    return fs_.SyncDir(target);
  }

  // Whether the stale copy has the same content, on its device: it may have failed a sync.
  absl::StatusOr<bool> IsKept(const std::string& path) {
    ASSIGN_OR_RETURN(const auto kept, fs_.Open(JoinPath(pass_.to, path), OpenMode::kReadWrite));
    ASSIGN_OR_RETURN(const auto source, fs_.Open(JoinPath(pass_.from, path), OpenMode::kRead));
    RETURN_IF_ERROR(kept->Sync());
    kept->DropCached();
    std::string wanted(kCopyPieceBytes, '\0');
    std::string found = wanted;
    for (uint64_t at = 0; !stop_; at += kCopyPieceBytes) {
      ASSIGN_OR_RETURN(const size_t read, source->ReadAt(at, wanted.size(), wanted.data()));
      ASSIGN_OR_RETURN(const size_t kept_read, kept->ReadAt(at, found.size(), found.data()));
      bytes_ += read;
      if (kept_read != read || found != wanted) return false;
      if (read < kCopyPieceBytes) return true;
    }
    return false;
  }

  absl::Status CopyRange(const std::string& path, ByteRange range) {
    const auto source = fs_.Open(JoinPath(pass_.from, path), OpenMode::kRead);
    if (absl::IsNotFound(source.status()) && !pass_.last) return absl::OkStatus();
    RETURN_IF_ERROR(source.status());
    ASSIGN_OR_RETURN(const auto target, fs_.Open(pass_.Target(path), OpenMode::kCreate));
    ASSIGN_OR_RETURN(const uint64_t size, (*source)->Size());
    ASSIGN_OR_RETURN(const uint64_t old_size, target->Size());
    if (old_size == 0) range = ByteRange();  // it may have stood for a table of the stale copy
    if (size != old_size) {
      RETURN_IF_ERROR(size < old_size ? target->Truncate(size) : target->Allocate(size));
    }
    const uint64_t end = IsReserve(path) ? 0 : std::min(range.end, size);
    const std::string zeros(std::min(kCopyPieceBytes, end), '\0');
    std::string piece = zeros;
    uint64_t unsynced = 0;
    for (uint64_t at = range.begin; at < end; at += piece.size()) {
      if (stop_) return absl::CancelledError("stopping");
      ASSIGN_OR_RETURN(const size_t read,
                       (*source)->ReadAt(at, std::min(piece.size(), end - at), piece.data()));
      bytes_ += read;
      if (at >= old_size && piece == zeros) continue;
      RETURN_IF_ERROR(target->WriteAt(at, absl::string_view(piece).substr(0, read)));
      unsynced += read;
      if (unsynced >= kSyncEveryBytes) {
        RETURN_IF_ERROR(target->Sync());
        unsynced = 0;
      }
    }
    return target->Sync();
  }

  FileSystem& fs_;
  const CopyPass& pass_;
  const std::atomic<bool>& stop_;
  uint64_t bytes_ = 0;
};

}  // namespace

std::string CopyPass::Target(const std::string& path) const {
  return JoinPath(to, staged ? StagedPath(path) : path);
}

absl::StatusOr<uint64_t> RunCopyPass(FileSystem& fs, const CopyPass& pass,
                                     const std::atomic<bool>& stop) {
  return TreeCopier(fs, pass, stop).Run();
}

absl::Status CheckHasFilesOf(FileSystem& fs, const std::string& disk, const std::string& other) {
  for (const char* service : kServices) {
    for (const char* part : {"log/wal", "log/snapshot"}) {
      const std::string directory = JoinPath(service, part);
      ASSIGN_OR_RETURN(const auto present, fs.List(JoinPath(disk, directory)));
      ASSIGN_OR_RETURN(auto wanted, fs.List(JoinPath(other, directory)));
      std::erase_if(wanted, [](const std::string& name) { return absl::EndsWith(name, ".tmp"); });
      if (!absl::c_includes(present, wanted)) {
        return absl::NotFoundError(absl::StrCat(JoinPath(disk, directory), " is incomplete"));
      }
    }
  }
  return absl::OkStatus();
}

absl::Status RemoveCopy(FileSystem& fs, const std::string& disk) {
  ASSIGN_OR_RETURN(const bool kept, fs.Exists(JoinPath(disk, kKeptMarker)));
  if (kept) return absl::FailedPreconditionError("its stale metadata has no replacement yet");
  for (const char* service : kServices) {
    const std::string directory = JoinPath(disk, service);
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(directory));
    if (!exists) continue;
    RETURN_IF_ERROR(RemoveTree(fs, JoinPath(directory, "identity")));
    RETURN_IF_ERROR(fs.SyncDir(directory));
    RETURN_IF_ERROR(RemoveTree(fs, directory));
    RETURN_IF_ERROR(fs.SyncDir(disk));
  }
  return absl::OkStatus();
}

// The former directory is renamed only when the next one is complete.
absl::Status SettleMaster(FileSystem& fs, const std::string& disk) {
  const std::string master = JoinPath(disk, "master");
  const std::string next = JoinPath(disk, kNextMasterName);
  const std::string former = JoinPath(disk, kFormerMasterName);
  const bool has_next = fs.Exists(next).value_or(false);
  const bool has_former = fs.Exists(former).value_or(false);
  if (!has_next && !has_former) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool has_master, fs.Exists(master));
  if (has_former && !has_master) RETURN_IF_ERROR(ReplaceDirectory(fs, next, master, former));
  RETURN_IF_ERROR(fs.SyncDir(disk));
  RETURN_IF_ERROR(RemoveTree(fs, next));
  RETURN_IF_ERROR(RemoveTree(fs, former));
  return fs.SyncDir(disk);
}

uint64_t MeasureCopy(FileSystem& fs, const std::string& disk) {
  uint64_t bytes = 0;
  for (const char* service : kServices) bytes += MeasureTree(fs, JoinPath(disk, service));
  return bytes;
}

absl::Status EnsureDirectory(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (exists) return absl::OkStatus();
  RETURN_IF_ERROR(fs.CreateDir(path));
  return fs.SyncDir(ParentPath(path));
}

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
