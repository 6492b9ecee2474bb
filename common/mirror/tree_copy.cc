// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/tree_copy.h"

#include <algorithm>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/directory_replacement.h"
#include "common/mirror/layout.h"
#include "common/raft/member_folder.h"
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

}  // namespace ballast::mirror
