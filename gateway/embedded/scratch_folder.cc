// SPDX-License-Identifier: Apache-2.0
#include "gateway/embedded/scratch_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"
#include "common/types/error.h"

namespace ballast::gateway {
namespace {

constexpr char kPrefix[] = "ballast-gateway-";
constexpr char kLockFile[] = "in_use";
constexpr int kTriesMax = 8;

// Locks the file in the folder, until the process ends or closes the descriptor that this returns.
// -1: another process holds the lock, or the file is not there or not ours.
int Lock(const std::string& folder, int flags) {
  const int file = open(JoinPath(folder, kLockFile).c_str(),
                        flags | O_RDWR | O_CLOEXEC | O_NOFOLLOW, S_IRUSR | S_IWUSR);
  // Between open and flock, another process may have locked the file and removed the directory.
  if (file >= 0 && (flock(file, LOCK_EX | LOCK_NB) != 0 || access(folder.c_str(), F_OK) != 0)) {
    const int error = errno;
    close(file);
    errno = error;
    return -1;
  }
  return file;
}

void Remove(const std::string& folder) {
  std::error_code error;
  std::filesystem::remove_all(folder, error);
  if (error) {
    LogWarning("gateway.scratch_left", {{"folder", folder}, {"error", error.message()}});
  }
}

// Removes the folders of processes that were killed.
void RemoveLeftovers(const std::string& where) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(where, error), end; !error && it != end;
       it.increment(error)) {
    const std::string folder = it->path().string();
    if (!it->path().filename().string().starts_with(kPrefix)) continue;
    if (const int lock = Lock(folder, /*flags=*/0); lock >= 0) {
      LogInfo("gateway.leftovers_removed", {{"folder", folder}});
      Remove(folder);
      close(lock);
    }
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<ScratchFolder>> ScratchFolder::Make(const std::string& parent) {
  std::string where = parent;
  if (where.empty()) {
    const char* const set = std::getenv("TMPDIR");
    where = set != nullptr && set[0] != '\0' ? set : "/tmp";
  }
  RemoveLeftovers(where);
  std::string error;
  // Another process may take our folder for a leftover before we have locked it: then try again.
  for (int tries = 0; tries < kTriesMax; ++tries) {
    std::string path = JoinPath(where, absl::StrCat(kPrefix, "XXXXXX"));
    if (mkdtemp(path.data()) == nullptr) {
      return InvalidArgument(
          absl::StrCat("cannot create a directory in ", where, ": ", std::strerror(errno)));
    }
    const int lock = Lock(path, O_CREAT | O_EXCL);
    if (lock >= 0) {
      return std::unique_ptr<ScratchFolder>(new ScratchFolder(std::move(path), lock));
    }
    error = absl::StrCat("cannot use a file in ", path, ": ", std::strerror(errno));
    Remove(path);
  }
  return InvalidArgument(error);
}

ScratchFolder::~ScratchFolder() {
  Remove(path_);
  close(lock_);
}

namespace {

class UnsyncedFile final : public File {
 public:
  explicit UnsyncedFile(std::unique_ptr<File> base) : base_(std::move(base)) {}

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    return base_->WriteAt(offset, data);
  }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    return base_->ReadAt(offset, bytes, out);
  }
  absl::Status Sync() override { return absl::OkStatus(); }
  void StartWriteback(uint64_t, uint64_t) override {}
  absl::Status Truncate(uint64_t bytes) override { return base_->Truncate(bytes); }
  absl::Status Allocate(uint64_t bytes) override {
    ASSIGN_OR_RETURN(const uint64_t size, base_->Size());
    return size < bytes ? base_->Truncate(bytes) : absl::OkStatus();
  }
  absl::StatusOr<uint64_t> Size() override { return base_->Size(); }
  int descriptor() const override { return base_->descriptor(); }

 private:
  const std::unique_ptr<File> base_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<File>> UnsyncedFileSystem::Open(const std::string& path,
                                                               OpenMode mode) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, base_.Open(path, mode));
  return std::make_unique<UnsyncedFile>(std::move(file));
}

}  // namespace ballast::gateway
