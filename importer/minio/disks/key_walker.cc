// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/key_walker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"

namespace ballast::s3::importer::minio {
namespace {

constexpr size_t kDirectoriesAhead = 32;
constexpr size_t kWalkerThreadsMax = 8;
// A call to another machine costs as much as reading a dozen directories.
constexpr size_t kDirectoriesPerCallMax = 32;

}  // namespace

KeyWalker::KeyWalker(const Deployment& deployment, std::string bucket, std::string prefix)
    : deployment_(deployment), bucket_(std::move(bucket)), prefix_(std::move(prefix)) {
  pending_.emplace("", Load{{"", AllSets(deployment)}});
}

KeyWalker::~KeyWalker() {
  {
    const absl::MutexLock lock(&mu_);
    closed_ = true;
    requested_.SignalAll();
  }
  for (std::thread& thread : threads_) thread.join();
}

void KeyWalker::RunLoads() {
  const size_t loads_max = deployment_.files == nullptr ? 1 : kDirectoriesPerCallMax;
  std::vector<Load*> loads;
  std::vector<DirectoryName> names;
  std::vector<absl::StatusOr<KeyDirectory>> results;
  while (true) {
    {
      const absl::MutexLock lock(&mu_);
      for (size_t i = 0; i < loads.size(); ++i)
        loads[i]->result = std::make_unique<absl::StatusOr<KeyDirectory>>(std::move(results[i]));
      if (!loads.empty()) loaded_.Signal();
      while (queue_.empty() && !closed_) requested_.Wait(&mu_);
      if (closed_) return;
      loads.clear();
      names.clear();
      for (; !queue_.empty() && loads.size() < loads_max; queue_.pop_front())
        names.push_back(std::move(loads.emplace_back(queue_.front())->name));
      if (!queue_.empty()) requested_.Signal();
    }
    results = LoadDirectories(deployment_, bucket_, names);
  }
}

absl::StatusOr<KeyDirectory> KeyWalker::TakeFirst() {
  while (threads_.size() < std::min(pending_.size(), kWalkerThreadsMax)) {
    threads_.emplace_back([this] { RunLoads(); });
  }
  const size_t ahead =
      deployment_.files == nullptr ? kDirectoriesAhead : 2 * kDirectoriesPerCallMax;
  const absl::MutexLock lock(&mu_);
  auto next = pending_.begin();
  // Requests in batches wake the threads less often.
  const bool requests = !next->second.is_requested || ++taken_ % (ahead / 2) == 0;
  for (size_t i = 0; requests && i < ahead && next != pending_.end(); ++i, ++next) {
    if (std::exchange(next->second.is_requested, true)) continue;
    queue_.insert(i == 0 ? queue_.begin() : queue_.end(), &next->second);
  }
  if (requests && !queue_.empty()) requested_.Signal();
  const Load& first = pending_.begin()->second;
  while (first.result == nullptr) loaded_.Wait(&mu_);
  return std::move(*pending_.extract(pending_.begin()).mapped().result);
}

absl::StatusOr<std::shared_ptr<const StoredKey>> KeyWalker::Next() {
  while (!pending_.empty()) {
    ASSIGN_OR_RETURN(KeyDirectory directory, TakeFirst());
    const StoredKey& stored = *directory.stored;
    for (auto& [name, sets] : directory.children) {
      std::string path = stored.path.empty() ? name : absl::StrCat(stored.path, "/", name);
      std::string key = KeyOfPath(path);
      if (absl::StartsWith(key, prefix_) || absl::StartsWith(prefix_, path + "/")) {
        pending_.emplace(std::move(key), Load{{std::move(path), std::move(sets)}});
      }
    }
    if (absl::StartsWith(stored.key, prefix_)) return std::move(directory.stored);
    // A directory above the prefix that cannot be listed hides keys.
    for (const Version& version : stored.versions) {
      if (stored.files.empty()) RETURN_IF_ERROR(version.problem);
    }
  }
  return nullptr;
}

absl::Status CheckNoStaleVersions(const StoredKey& stored) {
  if (!stored.has_stale_versions) return absl::OkStatus();
  return absl::FailedPreconditionError("some disks have a version that was not copied");
}

absl::Status MarkKey(const StoredKey& stored) {
  std::vector<FileStep> reads;
  std::vector<FileStep> marks;
  std::vector<absl::string_view> expected;
  for (const StoredKey::MetaFile& file : stored.files) {
    if (file.is_consumed) continue;
    reads.push_back(
        {FileStep::kReadAll, JoinPath(file.copy.directory, kMetaFile), kMetaFileBytesMax});
    marks.push_back({FileStep::kMark, file.copy.directory});
    expected.emplace_back(file.bytes);
  }
  const std::vector<FileResult> found = RunSteps(stored.disks, reads);
  for (size_t i = 0; i < found.size(); ++i) {
    RETURN_IF_ERROR(found[i].status);
    if (found[i].bytes != expected[i])
      return absl::AbortedError("it has changed; is MinIO still running?");
  }
  // The key stays readable until the last of these.
  return RunAll(stored.disks, marks);
}

absl::Status RemoveMarkedKey(const StoredKey& stored) {
  std::set<std::string> data_directories;
  std::vector<FileStep> parts;
  std::vector<FileStep> rest;
  for (const StoredKey::MetaFile& file : stored.files) {
    rest.push_back({FileStep::kRemoveMark, file.copy.directory});
    if (!file.copy.records.ok()) continue;
    for (const Record& record : *file.copy.records) {
      if (record.has_bytes()) data_directories.insert(record.coding.data_directory);
    }
  }
  for (std::string directory : stored.directories) {
    for (const std::string& name : data_directories)
      parts.push_back({FileStep::kRemoveParts, JoinPath(directory, name)});
    auto depth = std::count(stored.path.begin(), stored.path.end(), '/') + 1;
    for (; depth-- > 0; directory = ParentPath(directory))
      rest.push_back({FileStep::kRemoveIfEmpty, directory});
  }
  RETURN_IF_ERROR(RunAll(stored.disks, parts));
  return RunAll(stored.disks, rest);
}

absl::Status RemoveKey(const StoredKey& stored) {
  RETURN_IF_ERROR(MarkKey(stored));
  return RemoveMarkedKey(stored);
}

}  // namespace ballast::s3::importer::minio
