// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/disk_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr uint64_t kBytesPerStatBlock = 512;
constexpr uint64_t kPartReadAheadBytes = KiB(512);

absl::Status DirectoryError(int error, const std::string& path) {
  const std::string text =
      absl::StrCat("cannot list ", path, ": ", std::generic_category().message(error));
  if (error == ENOENT || error == ENOTDIR) return absl::NotFoundError(text);
  if (error == EACCES || error == EPERM) return absl::PermissionDeniedError(text);
  if (error == EMFILE || error == ENFILE || error == ENOMEM) return absl::UnavailableError(text);
  return absl::DataLossError(text);
}

// Otherwise a walk writes the inode of each file and directory. Only their owner may ask for this.
void KeepAccessTime(int descriptor) { ::fcntl(descriptor, F_SETFL, O_NOATIME); }

absl::StatusOr<std::unique_ptr<File>> OpenToRead(const std::string& path) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, PosixFileSystem().Open(path, OpenMode::kRead));
  KeepAccessTime(file->descriptor());
  return file;
}

// Of kReadAll or kReadRange.
absl::StatusOr<std::string> ReadBytes(const FileStep& step) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, OpenToRead(step.path));
  uint64_t size = step.size_bytes;
  if (step.kind == FileStep::kReadAll) {
    ASSIGN_OR_RETURN(size, file->Size());
    if (size > step.size_bytes) {
      return absl::ResourceExhaustedError(
          absl::StrCat(step.path, " is larger than ", FormatBytes(step.size_bytes)));
    }
  }
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const size_t read, file->ReadAt(step.offset, bytes.size(), bytes.data()));
  bytes.resize(read);
  return bytes;
}

struct CloseDirectory {
  void operator()(DIR* stream) const { ::closedir(stream); }
};

absl::StatusOr<Directory> ReadDirectory(const std::string& path) {
  const std::unique_ptr<DIR, CloseDirectory> stream(::opendir(path.c_str()));
  if (stream == nullptr) return DirectoryError(errno, path);
  KeepAccessTime(::dirfd(stream.get()));
  Directory directory;
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream.get());
    if (entry == nullptr) break;
    const absl::string_view name = entry->d_name;
    if (name == "." || name == "..") continue;
    bool is_directory = entry->d_type == DT_DIR;
    if (entry->d_type == DT_UNKNOWN) {
      struct stat facts = {};
      if (::fstatat(::dirfd(stream.get()), entry->d_name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
        if (errno == ENOENT) continue;
        break;
      }
      is_directory = S_ISDIR(facts.st_mode);
    }
    (is_directory ? directory.subdirectories : directory.files).emplace(name);
  }
  if (errno != 0) return DirectoryError(errno, path);
  return directory;
}

absl::Status RemoveDataDirectory(const std::string& path) {
  const absl::StatusOr<Directory> listing = ReadDirectory(path);
  if (absl::IsNotFound(listing.status())) return absl::OkStatus();
  RETURN_IF_ERROR(listing.status());
  for (const std::string& name : listing->files) {
    if (absl::StartsWith(name, "part.") || name == "xl.meta.bkp") {
      RETURN_IF_ERROR(PosixFileSystem().Remove(JoinPath(path, name)));
    }
  }
  ::rmdir(path.c_str());  // stays if it has anything else
  return absl::OkStatus();
}

absl::Status SyncWholeDisk(const std::string& disk) {
  const int descriptor = ::open(disk.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return absl::UnavailableError("cannot open " + disk);
  const bool synced = ::syncfs(descriptor) == 0;
  ::close(descriptor);
  return synced ? absl::OkStatus() : absl::InternalError("cannot sync " + disk);
}

// A step from kMayRemove on, on this machine.
absl::Status RunRemovalStep(const FileStep& step) {
  FileSystem& fs = PosixFileSystem();
  const std::string mark = JoinPath(step.path, kConsumedMetaFile);
  switch (step.kind) {
    case FileStep::kMayRemove:
      if (::access(step.path.c_str(), W_OK) == 0) return absl::OkStatus();
      return absl::PermissionDeniedError(
          "cannot delete MinIO's files: this user may not write to " + step.path);
    case FileStep::kSync:
      return SyncWholeDisk(step.path);
    case FileStep::kMark: {
      const absl::Status status = fs.Rename(JoinPath(step.path, kMetaFile), mark);
      return absl::IsNotFound(status) && fs.Exists(mark).value_or(false) ? absl::OkStatus()
                                                                         : status;
    }
    case FileStep::kRemoveParts:
      return RemoveDataDirectory(step.path);
    case FileStep::kRemoveMark: {
      const absl::Status status = fs.Remove(mark);
      return absl::IsNotFound(status) ? absl::OkStatus() : status;
    }
    case FileStep::kRemoveIfEmpty:
      ::rmdir(step.path.c_str());
      return absl::OkStatus();
    default:
      return absl::InvalidArgumentError("the step is not part of a removal");
  }
}

absl::Status RunLocalStep(const FileStep& step, FileResult& result) {
  if (step.kind == FileStep::kList) {
    ASSIGN_OR_RETURN(result.directory, ReadDirectory(step.path));
  } else if (step.kind == FileStep::kReadAll || step.kind == FileStep::kReadRange) {
    ASSIGN_OR_RETURN(result.bytes, ReadBytes(step));
  } else if (step.kind == FileStep::kMeasure) {
    struct stat info = {};
    if (::lstat(step.path.c_str(), &info) == 0 && !(S_ISREG(info.st_mode) && info.st_nlink > 1)) {
      result.used_bytes = static_cast<uint64_t>(info.st_blocks) * kBytesPerStatBlock;
      result.device = info.st_dev;
    }
  } else {
    return RunRemovalStep(step);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<FileResult> RunSteps(DiskFiles* files, absl::Span<const FileStep> steps) {
  if (files != nullptr) return files->Run(steps);
  std::vector<FileResult> results(steps.size());
  for (size_t i = 0; i < steps.size(); ++i) results[i].status = RunLocalStep(steps[i], results[i]);
  return results;
}

FileResult RunStep(DiskFiles* files, const FileStep& step) {
  return std::move(RunSteps(files, absl::MakeConstSpan(&step, 1)).front());
}

absl::Status RunAll(DiskFiles* files, absl::Span<const FileStep> steps) {
  for (const FileResult& result : RunSteps(files, steps)) RETURN_IF_ERROR(result.status);
  return absl::OkStatus();
}

bool IsConfinedTo(const std::string& disk, const FileStep& step) {
  if (!absl::StartsWith(step.path + "/", disk + "/") || absl::StrContains(step.path, '\0'))
    return false;
  const std::vector<std::string> names =
      absl::StrSplit(step.path.substr(disk.size()), '/', absl::SkipEmpty());
  if (absl::c_linear_search(names, ".") || absl::c_linear_search(names, "..")) return false;
  // The store's own files, with the cluster's keys, are in a hidden directory.
  const bool is_hidden = !names.empty() && names.front().front() == '.';
  if (is_hidden && names.front() != kSystemBucket) return false;
  switch (step.kind) {
    case FileStep::kList:
    case FileStep::kMeasure:
      return true;
    case FileStep::kReadAll:
    case FileStep::kReadRange:
      return names.size() > 1 && step.size_bytes <= kMetaFileBytesMax &&
             (names.back() == kMetaFile || names.back() == kConsumedMetaFile ||
              absl::StartsWith(names.back(), "part.") ||
              (is_hidden && (names.back() == "format.json" || names.back() == ".healing.bin")));
    case FileStep::kMayRemove:
    case FileStep::kSync:
      return names.empty();
    case FileStep::kMark:
    case FileStep::kRemoveParts:
    case FileStep::kRemoveMark:
    case FileStep::kRemoveIfEmpty:
      return names.size() > 1 && !is_hidden;
  }
  return false;
}

PartFile::PartFile(DiskFiles* files, std::string path) : files_(files), path_(std::move(path)) {}

absl::StatusOr<size_t> PartFile::ReadAt(uint64_t offset, size_t bytes, char* out) {
  if (files_ == nullptr) {
    if (local_ == nullptr) {
      ASSIGN_OR_RETURN(local_, OpenToRead(path_));
    }
    return local_->ReadAt(offset, bytes, out);
  }
  if (bytes == 0) return bytes;
  if (offset < ahead_offset_ || offset + bytes > ahead_offset_ + ahead_.size()) {
    // The following reads have the same size.
    const uint64_t reads = std::max<uint64_t>(kPartReadAheadBytes / bytes, 1);
    FileResult result = RunStep(files_, {FileStep::kReadRange, path_, reads * bytes, offset});
    if (reads > 1 && absl::IsDataLoss(result.status))  // a bad sector costs only its own shard
      result = RunStep(files_, {FileStep::kReadRange, path_, bytes, offset});
    RETURN_IF_ERROR(result.status);
    ahead_ = std::move(result.bytes);
    ahead_offset_ = offset;
  }
  return ahead_.copy(out, bytes, offset - ahead_offset_);
}

bool IsDiskFault(const absl::Status& status) {
  return !status.ok() && !absl::IsPermissionDenied(status) && !absl::IsUnavailable(status);
}

absl::Status ExplainAccess(const absl::Status& status) {
  if (!absl::IsPermissionDenied(status)) return status;
  return absl::PermissionDeniedError(absl::StrCat(
      status.message(), "; MinIO's files may belong to another user than this process's (uid ",
      ::geteuid(), "), so run it as their owner"));
}

}  // namespace ballast::s3::importer::minio
