// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/folder_audit.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "services/chunkserver/store/recovery.h"

namespace ballast::chunkserver {
namespace {

constexpr size_t kPageChunks = 4096;

}  // namespace

void FolderAudit::Run(const std::atomic<bool>& stop) {
  while (!Step(stop)) {
  }
}

bool FolderAudit::Step(const std::atomic<bool>& stop) {
  const absl::Status status = stop.load() ? absl::CancelledError() : Advance(stop);
  if (status.ok() && pass_.phase != Phase::kDone) return false;
  if (!status.ok() && !stop.load()) {
    LogWarning("folder_audit.not_listed", {{"error", status.ToString()}});
  }
  if (pass_.lost > 0 || pass_.found > 0) {
    LogWarning("folder_audit.changed", {{"missing", pass_.lost}, {"found", pass_.found}});
  }
  pass_ = Pass();
  return true;
}

absl::Status FolderAudit::Advance(const std::atomic<bool>& stop) {
  switch (pass_.phase) {
    case Phase::kContainers:
      if (const absl::Status scanned = store_.ScanContainers({}, &stop).status();
          !scanned.ok() && !stop.load()) {
        LogWarning("folder_audit.not_listed", {{"error", scanned.ToString()}});
      }
      if (sample_.empty()) TakeSample();  // the comparison may take hours
      pass_.phase = Phase::kFolders;
      break;
    case Phase::kFolders: {
      ASSIGN_OR_RETURN(pass_.folders, store_.file_system().List(store_.layout().ChunksFolder()));
      pass_.phase = Phase::kNames;
      break;
    }
    case Phase::kNames:
      if (pass_.folders.empty()) {
        pass_.phase = Phase::kCompare;
        break;
      }
      RETURN_IF_ERROR(ListFiles(pass_.folders.back()));
      pass_.folders.pop_back();
      break;
    case Phase::kCompare:
      TakeSample();
      Compare();
      pass_.phase = Phase::kDifferences;
      break;
    case Phase::kDifferences:
      SettleDifference();
      break;
    case Phase::kConfirm:
    case Phase::kDone:
      pass_.confirmed = store_.NextUnconfirmedContainer(pass_.confirmed);
      if (pass_.confirmed == 0) pass_.phase = Phase::kDone;
      store_.ConfirmContainer(pass_.confirmed).IgnoreError();  // the next comparison tries again
      break;
  }
  return absl::OkStatus();
}

absl::Status FolderAudit::ListFiles(const std::string& digits) {
  const StoreLayout& layout = store_.layout();
  uint64_t number = 0;
  const std::string folder = JoinPath(layout.ChunksFolder(), digits);
  if (!absl::SimpleHexAtoi(digits, &number) || layout.ChunkFolder(ChunkHandle(number)) != folder) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::vector<std::string>> names = store_.file_system().List(folder);
  if (absl::IsUnavailable(names.status())) {
    return names.status();
  }
  if (!names.ok()) {
    return absl::OkStatus();  // gone, or not to be read: its chunks are looked for one by one
  }
  for (const std::string& name : *names) {
    uint64_t value = 0;
    if (absl::SimpleHexAtoi(name, &value) && value != 0 && (value & 0xff) == number &&
        ChunkHandle(value).ToString() == name) {
      pass_.files.emplace_back(value);
    }
  }
  return absl::OkStatus();
}

void FolderAudit::TakeSample() {
  const uint64_t count = store_.Usage().chunk_count;
  const uint64_t samples = std::min<uint64_t>(count, kSampleMax);
  uint64_t position = 0;
  sample_.clear();
  for (auto page = store_.List(ChunkHandle(0), kPageChunks); !page.empty();
       page = store_.List(page.back().first, kPageChunks)) {
    for (const auto& [handle, facts] : page) {
      if (sample_.size() < samples && position++ == sample_.size() * count / samples) {
        sample_.push_back(handle);
      }
    }
  }
}

void FolderAudit::Compare() {
  std::vector<ChunkHandle> files = std::exchange(pass_.files, {});
  std::sort(files.begin(), files.end());
  auto file = files.begin();
  for (auto page = store_.ListChunks(ChunkHandle(0), kPageChunks); !page.empty();
       page = store_.ListChunks(page.back().handle, kPageChunks)) {
    for (const auto& [handle, facts, place, verified_s] : page) {
      if (place.packed()) {
        continue;
      }
      for (; file != files.end() && *file < handle; ++file) {
        pass_.unknown.push_back(*file);
      }
      if (file != files.end() && *file == handle) {
        ++file;
      } else {
        pass_.missing.push_back(handle);
      }
    }
  }
  pass_.unknown.insert(pass_.unknown.end(), file, files.end());
}

// It may have been written, or deleted, since its folder was listed, so it is looked at once more.
void FolderAudit::SettleDifference() {
  if (!pass_.missing.empty()) {
    pass_.lost += store_.DropIfMissing(pass_.missing.back()) ? 1 : 0;
    pass_.missing.pop_back();
    return;
  }
  if (pass_.unknown.empty()) {
    pass_.phase = Phase::kConfirm;
    return;
  }
  const ChunkHandle handle = pass_.unknown.back();
  pass_.unknown.pop_back();
  if (left_alone_.contains(handle) || store_.Stat(handle).ok()) return;
  const RecoveryReport report = RecoverChunk(store_, handle);
  pass_.found += report.chunks;
  if (report.unknown_version > 0 || report.quarantined > 0) {
    left_alone_.insert(handle);
  }
}

}  // namespace ballast::chunkserver
