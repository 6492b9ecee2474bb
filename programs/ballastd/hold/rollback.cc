// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/hold/rollback.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/mirror/layout.h"
#include "programs/ballastd/hold/hold_files.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/chunkserver/store/stored_index.h"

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
  const std::string server = JoinPath(directory, "chunkserver");
  const std::string cluster_id = chunkserver::ServerIdentity::Peek(fs, server).cluster_id;
  for (const std::string& path : paths) {
    changed.insert(ParentPath(JoinPath(directory, path)));
    if (manifest.saved.contains(path)) continue;
    if (!manifest.kept.contains(path)) {
      RETURN_IF_ERROR(SetAside(fs, directory, path));
    } else if (const auto id = chunkserver::ParseContainerName(path.substr(path.rfind('/') + 1));
               id.has_value() && absl::StartsWith(path, kContainersPath)) {
      // Chunks that were deleted before the hold may return too, and the masters delete them again.
      RETURN_IF_ERROR(chunkserver::ClearDeletionMarks(fs, server, {cluster_id, *id}));
    }
  }
  for (const std::string& path : changed) {
    if (fs.Exists(path).value_or(true)) RETURN_IF_ERROR(fs.SyncDir(path));
  }
  RETURN_IF_ERROR(WriteFileAtomically(fs, HoldPath(directory, kRolledBackName), name));
  return DiscardHolds(directory);
}

namespace {

constexpr char kHoldAdvice[] =
    "To copy a running store, copy all its directories under one 'ballast hold -- PROGRAM'";

bool Has(const std::string& directory, const std::string& path) {
  return PosixFileSystem().Exists(JoinPath(directory, path)).value_or(false);
}

bool IsActiveIn(const std::string& directory, const std::string& name) {
  return absl::c_linear_search(ReadActiveHolds(directory), name);
}

// The hold to which a start has rolled the directory back, if none has served since.
std::string RolledBackTo(const std::string& directory) {
  return ReadFile(PosixFileSystem(), HoldPath(directory, kRolledBackName)).value_or("");
}

std::string RollbackNote() {
  return absl::StrCat(
      "this copy was made under 'ballast hold', and has the state of the start of that hold; newer "
      "files are in '",
      kAfterHoldName, "' on each disk, which you can delete");
}

// By a release without holds, by the separate programs or by `ballast restore`.
bool WasUsedSince(FileSystem& fs, const std::string& directory, const std::string& hold) {
  const auto then = ReadFile(fs, JoinPath(hold, kBootEpochPath));
  const auto now = ReadFile(fs, JoinPath(directory, kBootEpochPath));
  return (then.ok() && now.ok() && *then != *now) ||
         (Has(directory, "master/identity") && !Has(directory, mirror::kRecordName));
}

void Examine(FileSystem& fs, const std::string& directory, FoundHold& found) {
  const std::string hold = HoldPath(directory, found.id);
  found.chosen |= Has(hold, kChosenName);
  const auto manifest = DecodeManifest(ReadFile(fs, JoinPath(hold, kManifestName)).value_or(""));
  const auto identity = IdentityOf(JoinPath(hold, kOriginName));
  if (!manifest.ok() || !identity.ok()) return;
  const Origin origin = JudgeOrigin(manifest->origin, *identity);
  found.directories = manifest->directories;
  found.doubtful |= origin == Origin::kUnknown;
  found.continued |= origin == Origin::kOriginal || WasUsedSince(fs, directory, hold);
  if (found.continued) return;
  const auto is_saved = [&](const auto& file) {
    const auto bytes = fs.FileSize(JoinPath(hold, file.first));
    return bytes.ok() && *bytes >= file.second;
  };
  if (absl::c_all_of(manifest->saved, is_saved)) ++found.copied;
  for (const auto& [path, wanted] : manifest->kept) {
    const auto bytes = fs.FileSize(JoinPath(directory, path));
    if (!bytes.ok() || (wanted != 0 && *bytes != wanted)) ++found.missing_files;
  }
}

std::vector<FoundHold> FindHolds(FileSystem& fs, const std::vector<std::string>& directories,
                                 const std::string& host) {
  std::vector<FoundHold> holds;
  for (const std::string& directory : directories) {
    for (const std::string& name : ReadActiveHolds(directory)) {
      auto it = absl::c_find_if(holds, [&](const FoundHold& hold) { return hold.id == name; });
      if (it == holds.end()) it = holds.insert(it, {.id = name});
      Examine(fs, directory, *it);
    }
  }
  for (FoundHold& hold : holds) {
    hold.continued |= WasInterrupted(host, hold.id);
    for (const std::string& directory : directories) {
      if (RolledBackTo(directory) == hold.id && !IsActiveIn(directory, hold.id)) ++hold.copied;
    }
  }
  return holds;
}

absl::StatusOr<CopiedStore> RollBackAll(FileSystem& fs, std::vector<std::string> directories,
                                        const FoundHold& hold) {
  // An interrupted rollback of a copy must not spread to a disk of the original.
  std::erase_if(directories, [&](const std::string& one) {
    if (!IsActiveIn(one, hold.id)) return true;
    FoundHold here{.id = hold.id};
    if (hold.chosen) Examine(fs, one, here);
    return here.continued && !here.chosen;
  });
  for (const std::string& directory : directories) {
    const std::string chosen = JoinPath(HoldPath(directory, hold.id), kChosenName);
    if (hold.doubtful && !hold.chosen) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the file system does not show whether this is a copy or the original. For a copy, "
          "create the file ",
          chosen, "; for the original, remove '", kHoldsName, "' from each disk"));
    }
    RETURN_IF_ERROR(WriteFileAtomically(fs, chosen, ""));
  }
  for (const std::string& directory : directories) {
    MarkRunning(directory, /*running=*/false);
    RETURN_IF_ERROR(RollBack(directory, hold.id));
  }
  CopiedStore copy;
  copy.rolled_back = RollbackNote();
  if (hold.missing_files > 0) {
    copy.defect = absl::StrCat("this copy lacks ", hold.missing_files,
                               " of its data files, because copying or the hold ended early");
  }
  return copy;
}

}  // namespace

std::string CopiedStore::DefectNote(std::optional<uint64_t> unreadable_objects) const {
  std::string loss = "objects may be unreadable, and 'ballast fsck' lists them";
  if (unreadable_objects == 0u) {
    loss = "no listed object lacks data, but recent changes may be missing";
  } else if (unreadable_objects == 1u) {
    loss = "1 object is unreadable, and 'ballast fsck' lists it";
  } else if (unreadable_objects.has_value()) {
    loss =
        absl::StrCat(*unreadable_objects, " objects are unreadable, and 'ballast fsck' lists them");
  }
  return absl::StrCat(defect, ": ", loss, ". ", kHoldAdvice);
}

absl::Status CopiedStore::Explain(const absl::Status& failure) const {
  const bool torn =
      absl::IsDataLoss(failure) || absl::IsNotFound(failure) || mirror::LossOf(failure).has_value();
  if (defect.empty() || !torn) return failure;
  return absl::Status(failure.code(), absl::StrCat(defect, ", and the metadata is inconsistent: ",
                                                   failure.message(), ". ", kHoldAdvice));
}

absl::StatusOr<CopiedStore> PrepareCopiedStore(const std::vector<std::string>& directories,
                                               const std::string& host) {
  FileSystem& fs = PosixFileSystem();
  std::vector<std::string> copied;
  for (const std::string& directory : directories) {
    if (ReadRunMark(directory) == RunMark::kCopied) copied.push_back(directory);
  }
  const std::vector<FoundHold> holds = FindHolds(fs, directories, host);
  CopiedStore copy;
  const auto was_rolled_back = [](const std::string& one) { return !RolledBackTo(one).empty(); };
  const auto is_other = [&](const std::string& one) {
    return Has(one, mirror::kRecordName) && !was_rolled_back(one);
  };
  if (absl::c_any_of(directories, was_rolled_back) && absl::c_none_of(directories, is_other)) {
    copy.rolled_back = RollbackNote();
  }
  if (copied.empty() && holds.empty()) return copy;

  std::vector<std::unique_ptr<FileLock>> locks;
  uint64_t given = 0;
  for (const std::string& directory : directories) {
    if (Has(directory, mirror::kRecordName)) ++given;
    auto lock = fs.Lock(JoinPath(directory, "chunkserver/lock"));
    if (absl::IsFailedPrecondition(lock.status())) return CopiedStore();  // the survey says so
    if (lock.ok()) locks.push_back(*std::move(lock));
  }
  if (const FoundHold* const hold = ChooseHold(holds, given)) {
    absl::StatusOr<CopiedStore> done = RollBackAll(fs, directories, *hold);
    if (done.ok()) return done;
    return absl::FailedPreconditionError(absl::StrCat(
        "these files are from the time of a 'ballast hold': ", done.status().message()));
  }
  if (copied.empty()) return copy;
  for (const std::string& directory : directories) {
    if (ReadRunMark(directory) == RunMark::kOwn) continue;
    chunkserver::RemoveIndexFile(fs, JoinPath(directory, "chunkserver")).IgnoreError();
  }
  copy.defect = absl::StrCat(absl::StrJoin(copied, ", "), copied.size() == 1 ? " was" : " were",
                             " copied from a store that had not been stopped, without ",
                             holds.empty() ? "a hold" : "a complete hold");
  return copy;
}

}  // namespace ballast::hold
