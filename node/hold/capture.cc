// SPDX-License-Identifier: Apache-2.0
#include "node/hold/capture.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/directory_replacement.h"
#include "node/hold/hold_files.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::hold {
namespace {

// Below the second after which writers give up on a disk.
constexpr absl::Duration kPauseMax = absl::Milliseconds(500);
constexpr uint64_t kCopyStepBytes = MiB(1);

class DirectoryCapture {
 public:
  DirectoryCapture(const std::string& directory, const std::string& name, ChangeRecord& record)
      : directory_(directory), target_(HoldPath(directory, name)), record_(record) {}

  absl::Status Prepare() {
    RETURN_IF_ERROR(CheckSpace());
    RETURN_IF_ERROR(RemoveTree(fs_, target_));
    RETURN_IF_ERROR(CreateDirectories(JoinPath(target_, kContainersPath)));
    const std::string origin = JoinPath(target_, kOriginName);
    RETURN_IF_ERROR(WriteFileAtomically(fs_, origin, "\n"));
    ASSIGN_OR_RETURN(manifest_.origin, IdentityOf(origin));
    return absl::OkStatus();
  }

  // Runs while writers wait, so it only links and opens files.
  absl::Status Pin(const std::set<std::string>& appending) {
    for (const char* entry : kSavedEntries) RETURN_IF_ERROR(PinTree(entry));
    for (absl::string_view path : appending) {
      if (absl::ConsumePrefix(&path, JoinPath(directory_, "")) &&
          ParentPath(path) == kContainersPath) {
        RETURN_IF_ERROR(PinTree(std::string(path)));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CopyOpened() {
    for (const auto& [path, file] : std::exchange(opened_, {})) RETURN_IF_ERROR(Copy(path, *file));
    return absl::OkStatus();
  }

  absl::Status WriteManifest(uint64_t directories) {
    manifest_.directories = directories;
    ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListDataFiles(directory_));
    for (const std::string& path : paths) {
      const std::string source = JoinPath(directory_, path);
      // A chunk file is complete when it gets its name, so its length is not worth a seek.
      absl::StatusOr<uint64_t> bytes = 0;
      if (absl::StartsWith(path, kContainersPath)) bytes = fs_.FileSize(source);
      if (record_.IsExcluded(source)) continue;
      RETURN_IF_ERROR(bytes.status());
      if (*bytes != chunkserver::kContainerPrefixBytes) manifest_.kept[path] = *bytes;
    }
    return WriteFileAtomically(fs_, JoinPath(target_, kManifestName), EncodeManifest(manifest_));
  }

 private:
  absl::Status CheckSpace() {
    ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(directory_));
    if (space.free_bytes >= kFreeBytesMin) return absl::OkStatus();
    return absl::ResourceExhaustedError(directory_ + " is short of space");
  }

  absl::Status PinTree(const std::string& path) {
    if (absl::EndsWith(path, ".tmp") || absl::StrContains(path, '\n')) return absl::OkStatus();
    const std::string source = JoinPath(directory_, path);
    const std::string target = JoinPath(target_, path);
    struct stat info = {};
    if (stat(source.c_str(), &info) != 0) {
      return errno == ENOENT ? absl::OkStatus() : absl::ErrnoToStatus(errno, "stat " + source);
    }
    if (S_ISDIR(info.st_mode)) {
      RETURN_IF_ERROR(fs_.CreateDir(target));
      ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(source));
      for (const std::string& name : names) RETURN_IF_ERROR(PinTree(JoinPath(path, name)));
    }
    if (!S_ISREG(info.st_mode)) return absl::OkStatus();
    uint64_t& bytes = manifest_.saved[path];
    bytes = mirror::IsReserve(path) ? 0 : static_cast<uint64_t>(info.st_size);
    // Labels are only appended to. A snapshot's file changes only while no manifest lists it.
    const bool in_snapshot = absl::StrContains(path, "/log/snapshot/");
    if ((in_snapshot || absl::StartsWith(path, "chunkserver/labels/")) &&
        link(source.c_str(), target.c_str()) == 0) {
      if (in_snapshot) bytes = 0;
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(opened_[path], fs_.Open(source, OpenMode::kRead));
    return record_.Watch(*opened_[path], bytes);
  }

  absl::Status Copy(const std::string& path, File& source) {
    const uint64_t bytes = manifest_.saved.at(path);
    ASSIGN_OR_RETURN(const auto target, fs_.Open(JoinPath(target_, path), OpenMode::kCreate));
    const std::string zeros(std::min(bytes, kCopyStepBytes), '\0');
    std::string data;
    for (uint64_t offset = 0; offset < bytes; offset += kCopyStepBytes) {
      data = zeros;
      RETURN_IF_ERROR(source.ReadAt(offset, data.size(), data.data()).status());
      if (data == zeros) continue;  // most of a log segment
      RETURN_IF_ERROR(CheckSpace());
      RETURN_IF_ERROR(target->WriteAt(offset, data));
    }
    ASSIGN_OR_RETURN(const auto overwritten, record_.EndWatch(source));
    for (auto it = overwritten.rbegin(); it != overwritten.rend(); ++it) {
      RETURN_IF_ERROR(target->WriteAt(it->offset, it->data));
    }
    RETURN_IF_ERROR(target->Truncate(bytes));
    return target->Sync();
  }

  FileSystem& fs_ = PosixFileSystem();
  const std::string directory_;
  const std::string target_;
  ChangeRecord& record_;
  Manifest manifest_;
  std::map<std::string, std::unique_ptr<File>> opened_;
};

}  // namespace

absl::Status Capture(HoldingFileSystem& fs, const std::vector<std::string>& directories,
                     const std::string& name) {
  const auto record = std::make_shared<ChangeRecord>();
  std::deque<DirectoryCapture> captures;
  for (const std::string& directory : directories) {
    RETURN_IF_ERROR(captures.emplace_back(directory, name, *record).Prepare());
  }
  const auto pin = [&](const std::set<std::string>& appending) -> absl::Status {
    for (DirectoryCapture& capture : captures) RETURN_IF_ERROR(capture.Pin(appending));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(fs.Pause(directories, kPauseMax, record, pin));
  for (DirectoryCapture& capture : captures) RETURN_IF_ERROR(capture.CopyOpened());
  for (DirectoryCapture& capture : captures) {
    RETURN_IF_ERROR(capture.WriteManifest(directories.size()));
  }
  return absl::OkStatus();
}

}  // namespace ballast::hold
