// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/change_markers.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

constexpr absl::string_view kFileMarkerPrefix = "file.";
constexpr absl::string_view kContainerMarkerPrefix = "container.";

}  // namespace

std::string IndexPath(absl::string_view folder) { return JoinPath(folder, "index"); }

absl::Status RemoveIndexFile(FileSystem& fs, const std::string& folder) {
  const absl::Status removed = fs.Remove(IndexPath(folder));
  // Also if it is gone: an earlier attempt may have failed after the removal.
  return removed.ok() || absl::IsNotFound(removed) ? fs.SyncDir(folder) : removed;
}

ChangeMarkers::Change::Change(ChangeMarkers& markers) : markers_(markers) {
  absl::MutexLock lock(&markers_.mu_);
  generation_ = markers_.generation_;
  ++markers_.changes_[generation_ % 2];
}

ChangeMarkers::Change::~Change() {
  absl::MutexLock lock(&markers_.mu_);
  --markers_.changes_[generation_ % 2];
}

ChangeMarkers::ChangeMarkers(FileSystem& fs, std::string folder, bool enabled)
    : fs_(fs),
      folder_(std::move(folder)),
      directory_(JoinPath(folder_, "changes")),
      enabled_(enabled) {}

std::string ChangeMarkers::PathOf(Subject subject) const {
  return JoinPath(directory_,
                  absl::StrCat(subject.container ? kContainerMarkerPrefix : kFileMarkerPrefix,
                               ContainerName(subject.id)));
}

absl::StatusOr<std::vector<ChangeMarkers::Subject>> ChangeMarkers::Load() {
  absl::MutexLock files(&files_mu_);
  const absl::StatusOr<std::vector<std::string>> names = fs_.List(directory_);
  if (absl::IsNotFound(names.status())) {
    marked_.clear();
    ++losses_;
    RETURN_IF_ERROR(RemoveIndexFile(fs_, folder_));
    RETURN_IF_ERROR(fs_.CreateDir(directory_));
    RETURN_IF_ERROR(fs_.SyncDir(folder_));
  }
  RETURN_IF_ERROR(names.status());
  std::vector<Subject> subjects;
  marked_.clear();
  absl::MutexLock lock(&mu_);
  for (absl::string_view name : *names) {
    const bool container = absl::ConsumePrefix(&name, kContainerMarkerPrefix);
    if (!container && !absl::ConsumePrefix(&name, kFileMarkerPrefix)) continue;
    if (const std::optional<uint64_t> id = ParseContainerName(name)) {
      marked_[subjects.emplace_back(Subject{container, *id})] = generation_;
    }
  }
  return subjects;
}

absl::Status ChangeMarkers::Mark(Subject subject) {
  if (!enabled_) return absl::OkStatus();
  absl::ReleasableMutexLock files(&files_mu_);
  if (!marked_.contains(subject)) {
    const absl::Status created = fs_.Open(PathOf(subject), OpenMode::kCreate).status();
    if (!created.ok()) {
      files.Release();
      return OnFailure(created);
    }
    ++created_;
  }
  absl::MutexLock lock(&mu_);
  marked_[subject] = generation_;
  return absl::OkStatus();
}

absl::Status ChangeMarkers::Sync() {
  if (!enabled_) return absl::OkStatus();
  const uint64_t wanted = created_.load();
  absl::MutexLock syncing(&sync_mu_);
  if (synced_ >= wanted) return absl::OkStatus();
  const uint64_t covered = created_.load();
  if (const absl::Status synced = fs_.SyncDir(directory_); !synced.ok()) {
    RETURN_IF_ERROR(OnFailure(synced));
  }
  synced_ = covered;
  return absl::OkStatus();
}

absl::Status ChangeMarkers::OnFailure(const absl::Status& status) {
  if (absl::IsUnavailable(status)) return status;  // out of descriptors: that passes
  return DropIndex();
}

absl::Status ChangeMarkers::DropIndex() {
  absl::MutexLock files(&files_mu_);
  ++losses_;
  return RemoveIndexFile(fs_, folder_);
}

absl::Status ChangeMarkers::ReplaceIndex(const std::string& path, uint64_t losses) {
  {
    absl::MutexLock files(&files_mu_);
    if (losses_.load() != losses) return absl::AbortedError("a change marker could not be stored");
    RETURN_IF_ERROR(fs_.Rename(path, IndexPath(folder_)));
  }
  return fs_.SyncDir(folder_);
}

uint64_t ChangeMarkers::AwaitChanges() {
  absl::MutexLock lock(&mu_);
  const uint64_t previous = generation_++;
  const auto ended = [&]()
                         ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return changes_[previous % 2] == 0; };
  mu_.Await(absl::Condition(&ended));
  return previous + 1;
}

// A marker that stays, or returns after a power loss, only makes a start open one more file.
void ChangeMarkers::RemoveBefore(uint64_t generation) {
  for (std::optional<Subject> last;;) {
    absl::MutexLock files(&files_mu_);  // for one at a time, so that writes go on
    const auto it = last.has_value() ? marked_.upper_bound(*last) : marked_.begin();
    if (it == marked_.end()) return;
    last = it->first;
    if (it->second >= generation) continue;
    fs_.Remove(PathOf(it->first)).IgnoreError();
    marked_.erase(it);
  }
}

}  // namespace ballast::chunkserver
