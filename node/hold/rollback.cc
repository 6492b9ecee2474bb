// SPDX-License-Identifier: Apache-2.0
#include "node/hold/rollback.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/file_system.h"
#include "node/hold/hold_files.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::hold {
namespace {

absl::Status SetAside(FileSystem& fs, const std::string& directory, const std::string& path) {
  const std::string source = JoinPath(directory, path);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(source));
  if (!exists) return absl::OkStatus();
  const std::string wanted = JoinPath(JoinPath(directory, kAfterHoldName), path);
  RETURN_IF_ERROR(CreateDirectories(ParentPath(wanted)));
  std::string target = wanted;
  for (int n = 2; fs.Exists(target).value_or(false); ++n) target = absl::StrCat(wanted, ".", n);
  return fs.Rename(source, target);
}

absl::Status PutBack(FileSystem& fs, const std::string& directory, const std::string& hold,
                     const std::string& path) {
  const std::string saved = JoinPath(hold, path);
  const std::string place = JoinPath(directory, path);
  ASSIGN_OR_RETURN(const bool pending, fs.Exists(saved));
  if (!pending) return absl::OkStatus();
  // These two are replaced atomically: a start after a crash finds the other directories by them.
  if (path != mirror::kRecordName && path != "added-disks") {
    RETURN_IF_ERROR(SetAside(fs, directory, path));
  }
  RETURN_IF_ERROR(CreateDirectories(ParentPath(place)));
  return fs.Rename(saved, place);
}

// Chunks that were deleted before the hold return too, and the masters delete them again.
absl::Status ClearDeletionMarks(FileSystem& fs, const std::string& container) {
  constexpr uint64_t kBegin = chunkserver::kContainerHeaderBytes;
  const std::string zeros(chunkserver::kContainerPrefixBytes - kBegin, '\0');
  ASSIGN_OR_RETURN(const auto file, fs.Open(container, OpenMode::kReadWrite));
  std::string marks = zeros;
  if (!file->ReadAt(kBegin, marks.size(), marks.data()).ok() || marks != zeros) {
    RETURN_IF_ERROR(file->WriteAt(kBegin, zeros));
  }
  return file->Sync();  // a killed rollback may have written the zeros
}

absl::Status PutBackSaved(FileSystem& fs, const std::string& directory, const std::string& hold,
                          const Manifest& manifest) {
  for (const std::string entry : kSavedEntries) {
    const bool existed = absl::c_any_of(manifest.saved, [&](const auto& file) {
      return file.first == entry || absl::StartsWith(file.first, entry + "/");
    });
    RETURN_IF_ERROR(existed ? PutBack(fs, directory, hold, entry) : SetAside(fs, directory, entry));
  }
  for (const auto& [path, bytes] : manifest.saved) {
    if (absl::StartsWith(path, kContainersPath)) {
      RETURN_IF_ERROR(PutBack(fs, directory, hold, path));
    }
    const std::string place = JoinPath(directory, path);
    if (bytes == 0 || fs.FileSize(place).value_or(0) <= bytes) continue;
    ASSIGN_OR_RETURN(const auto file, fs.Open(place, OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Truncate(bytes));
    RETURN_IF_ERROR(file->Sync());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RollBack(const std::string& directory, const std::string& name) {
  FileSystem& fs = PosixFileSystem();
  const std::string hold = HoldPath(directory, name);
  ASSIGN_OR_RETURN(const std::string text, ReadFile(fs, JoinPath(hold, kManifestName)));
  ASSIGN_OR_RETURN(const Manifest manifest, DecodeManifest(text));
  RETURN_IF_ERROR(PutBackSaved(fs, directory, hold, manifest));
  RETURN_IF_ERROR(SetAside(fs, directory, "chunkserver/index"));
  std::set<std::string> changed = {directory, JoinPath(directory, "chunkserver")};
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListDataFiles(directory));
  for (const std::string& path : paths) {
    changed.insert(ParentPath(JoinPath(directory, path)));
    if (manifest.saved.contains(path)) continue;
    if (!manifest.kept.contains(path)) {
      RETURN_IF_ERROR(SetAside(fs, directory, path));
    } else if (absl::StartsWith(path, kContainersPath)) {
      RETURN_IF_ERROR(ClearDeletionMarks(fs, JoinPath(directory, path)));
    }
  }
  for (const std::string& path : changed) {
    if (fs.Exists(path).value_or(true)) RETURN_IF_ERROR(fs.SyncDir(path));
  }
  RETURN_IF_ERROR(WriteFileAtomically(fs, HoldPath(directory, kRolledBackName), name));
  return DiscardHolds(directory);
}

}  // namespace ballast::hold
