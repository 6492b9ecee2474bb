// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/stall_monitor.h"

#include <utility>

#include "common/base/status_macros.h"
#include "common/env/files/forwarding_file_system.h"

namespace ballast::chunkserver {
namespace {

template <typename Target, typename Method, typename... Arguments>
auto Counted(StallMonitor& monitor, Target& target, Method method, const Arguments&... arguments) {
  const StallMonitor::Operation operation(monitor);
  return (target.*method)(arguments...);
}

class WatchedFile final : public File {
 public:
  WatchedFile(std::shared_ptr<StallMonitor> monitor, std::unique_ptr<File> file)
      : monitor_(std::move(monitor)), file_(std::move(file)) {}

  absl::Status WriteAt(uint64_t offset, absl::string_view data) override {
    return Counted(*monitor_, *file_, &File::WriteAt, offset, data);
  }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, size_t bytes, char* out) override {
    return Counted(*monitor_, *file_, &File::ReadAt, offset, bytes, out);
  }
  absl::Status Sync() override { return Counted(*monitor_, *file_, &File::Sync); }
  void StartWriteback(uint64_t offset, uint64_t bytes) override {
    Counted(*monitor_, *file_, &File::StartWriteback, offset, bytes);
  }
  absl::StatusOr<bool> AwaitWriteback() override {
    return Counted(*monitor_, *file_, &File::AwaitWriteback);
  }
  void StartRead(uint64_t offset, uint64_t bytes) override {
    Counted(*monitor_, *file_, &File::StartRead, offset, bytes);
  }
  absl::Status Truncate(uint64_t bytes) override {
    return Counted(*monitor_, *file_, &File::Truncate, bytes);
  }
  absl::Status Allocate(uint64_t bytes) override {
    return Counted(*monitor_, *file_, &File::Allocate, bytes);
  }
  void ReleaseZeros(uint64_t offset, uint64_t bytes) override {
    Counted(*monitor_, *file_, &File::ReleaseZeros, offset, bytes);
  }
  absl::StatusOr<uint64_t> Size() override { return file_->Size(); }
  void DropCached() override { file_->DropCached(); }
  int descriptor() const override { return file_->descriptor(); }

 private:
  const std::shared_ptr<StallMonitor> monitor_;
  const std::unique_ptr<File> file_;
};

class WatchedFileSystem final : public ForwardingFileSystem<WatchedFileSystem> {
 public:
  WatchedFileSystem(std::shared_ptr<StallMonitor> monitor, FileSystem& fs)
      : monitor_(std::move(monitor)), fs_(fs) {}

  template <typename Method, typename... Arguments>
  auto Call(Method method, const Arguments&... arguments) {
    return Counted(*monitor_, fs_, method, arguments...);
  }

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    ASSIGN_OR_RETURN(auto file, Call(&FileSystem::Open, path, mode));
    return std::make_unique<WatchedFile>(monitor_, std::move(file));
  }
  // Not counted: listing a large directory takes long on a healthy disk, and the rest is mostly cached.
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override {
    return fs_.List(path);
  }
  absl::StatusOr<bool> Exists(const std::string& path) override { return fs_.Exists(path); }
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override { return fs_.FileSize(path); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return fs_.Lock(path);
  }
  absl::StatusOr<SpaceInfo> Space(const std::string& path) override { return fs_.Space(path); }

 private:
  const std::shared_ptr<StallMonitor> monitor_;
  FileSystem& fs_;
};

}  // namespace

std::unique_ptr<FileSystem> StallMonitor::Watch(FileSystem& fs) {
  return std::make_unique<WatchedFileSystem>(shared_from_this(), fs);
}

StallMonitor::State StallMonitor::Tick(SteadyTime now) {
  absl::MutexLock lock(&mu_);
  ++ticks_;
  now_ = now;
  ticking_ = !running_.empty();
  if (!ticking_) return State::kIdle;
  return (ticks_ - *running_.begin()) * kTick > timeout_.Get() ? State::kStalled : State::kBusy;
}

StallMonitor::Operation::Operation(StallMonitor& monitor) : monitor_(monitor) {
  absl::ReleasableMutexLock lock(&monitor_.mu_);
  began_ = monitor_.running_.insert(monitor_.running_.end(), monitor_.ticks_);
  const bool was_ticking = std::exchange(monitor_.ticking_, true);
  lock.Release();
  if (!was_ticking) monitor_.on_busy_();
}

StallMonitor::Operation::~Operation() {
  absl::MutexLock lock(&monitor_.mu_);
  monitor_.timeout_.Record((monitor_.ticks_ - *began_) * kTick, monitor_.now_);
  monitor_.running_.erase(began_);
}

}  // namespace ballast::chunkserver
