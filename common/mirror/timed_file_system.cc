// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/timed_file_system.h"

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/forwarding_file_system.h"

namespace ballast::mirror {
namespace {

class TimedCaller {
 public:
  explicit TimedCaller(DiskSet& disks) : disks_(disks) {}

  // Invokes the function with copies of the arguments, because the call may be abandoned.
  template <typename Function, typename... Arguments>
  auto Call(size_t disk, const Function& function, const Arguments&... arguments) {
    using Result = std::invoke_result_t<Function, const Arguments&...>;
    const auto result = std::make_shared<Result>();
    if (timeouts_[disk].ok() || !disks_.busy(disk)) {
      const DiskSet::Job job = [=](size_t) {
        *result = std::invoke(function, arguments...);
        return absl::OkStatus();
      };
      timeouts_[disk] = disks_.Run({disk}, job).front();
    }
    if (timeouts_[disk].ok()) return std::move(*result);
    disks_.Drop(disk, timeouts_[disk]);
    return Result(timeouts_[disk]);
  }

 private:
  DiskSet& disks_;
  std::map<size_t, absl::Status> timeouts_;  // by disk
};

class TimedFile final : public File {
 public:
  TimedFile(TimedCaller& caller, size_t disk, std::shared_ptr<File> file)
      : caller_(caller), disk_(disk), file_(std::move(file)) {}

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    return caller_.Call(disk_, &File::WriteAt, file_, offset, std::string(data));
  }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    const auto buffer = std::make_shared<std::string>(bytes, '\0');
    ASSIGN_OR_RETURN(const size_t read, caller_.Call(disk_, [file = file_, buffer, offset] {
      return file->ReadAt(offset, buffer->size(), buffer->data());
    }));
    return buffer->copy(out, read);
  }
  absl::Status Sync() override { return caller_.Call(disk_, &File::Sync, file_); }
  absl::Status Truncate(uint64_t bytes) override {
    return caller_.Call(disk_, &File::Truncate, file_, bytes);
  }
  absl::Status Allocate(uint64_t bytes) override {
    return caller_.Call(disk_, &File::Allocate, file_, bytes);
  }
  absl::StatusOr<uint64_t> Size() override { return caller_.Call(disk_, &File::Size, file_); }
  void StartWriteback(uint64_t, uint64_t) override {}
  void DropCached() override {
    const auto drop = [file = file_] {
      file->DropCached();
      return absl::OkStatus();
    };
    caller_.Call(disk_, drop).IgnoreError();
  }

 private:
  TimedCaller& caller_;
  const size_t disk_;
  const std::shared_ptr<File> file_;
};

class TimedFileSystem final : public ForwardingFileSystem<TimedFileSystem> {
 public:
  explicit TimedFileSystem(DiskSet& disks) : disks_(disks), caller_(disks) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(std::unique_ptr<File> file, Call(&FileSystem::Open, path, mode));
    return std::make_unique<TimedFile>(caller_, DiskOf(path), std::move(file));
  }

 private:
  friend ForwardingFileSystem;

  template <typename Result, typename... Parameters, typename... Arguments>
  Result Call(Result (FileSystem::*method)(Parameters...), const std::string& path,
              const Arguments&... arguments) {
    return caller_.Call(DiskOf(path), method, &disks_.fs(), path, arguments...);
  }

  // The innermost, since one disk may be mounted below another.
  size_t DiskOf(std::string path) const {
    for (;; path = ParentPath(path)) {
      for (size_t disk = 0; disk < disks_.size(); ++disk) {
        if (disks_.path(disk) == path) return disk;
      }
      CHECK(path != ParentPath(path));
    }
  }

  DiskSet& disks_;
  TimedCaller caller_;
};

}  // namespace

std::unique_ptr<FileSystem> MakeTimedFileSystem(DiskSet& disks) {
  return std::make_unique<TimedFileSystem>(disks);
}

}  // namespace ballast::mirror
