// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/label_store.h"

#include "absl/strings/str_format.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/chunkserver/core/container_format.h"

namespace ballast::chunkserver {
namespace {

// Deleted fragments are looked for whenever a file has grown by this many records.
constexpr size_t kRecordsPerCleanUp = 32;

std::optional<v1::StripeLabel> FindLabel(absl::string_view records, ChunkHandle fragment) {
  for (size_t end = records.size(); end > 0; end -= kLabelRecordBytes) {
    const absl::string_view record = records.substr(end - kLabelRecordBytes, kLabelRecordBytes);
    if (FragmentOfLabelRecord(record) != fragment) continue;
    if (auto label = DecodeLabel(record)) return label;
  }
  return std::nullopt;
}

}  // namespace

std::string LabelFile(const std::string& directory, ShardId shard) {
  return JoinPath(directory, absl::StrFormat("labels/%04x", shard.value()));
}

LabelStore::LabelStore(ChunkStore& store)
    : store_(store), directory_(ParentPath(store.layout().ChunksFolder())) {}

absl::StatusOr<std::string> LabelStore::Load(ChunkHandle fragment) {
  RETURN_IF_ERROR(store_.Stat(fragment).status());
  RETURN_IF_ERROR(store_.CheckChunksFolder());
  absl::StatusOr<std::string> records =
      ReadFile(store_.file_system(), LabelFile(directory_, fragment.shard()));
  if (absl::IsNotFound(records.status())) return "";
  if (records.ok()) records->resize(records->size() - records->size() % kLabelRecordBytes);
  return records;
}

absl::StatusOr<std::string> LabelStore::WithoutDeleted(const std::string& records) {
  std::string kept;
  for (size_t at = 0; at < records.size(); at += kLabelRecordBytes) {
    const absl::string_view record = absl::string_view(records).substr(at, kLabelRecordBytes);
    const absl::Status held = store_.Stat(FragmentOfLabelRecord(record)).status();
    if (ReasonOf(held) == v1::REASON_CHUNK_NOT_FOUND) continue;
    RETURN_IF_ERROR(held);
    kept.append(record.data(), record.size());
  }
  return kept;
}

absl::Status LabelStore::Put(ChunkHandle fragment, const v1::StripeLabel& label, Durable durable) {
  Files& files = FilesOf(fragment);
  absl::MutexLock lock(&files.mu);
  FileSystem& fs = store_.file_system();
  const std::string path = LabelFile(directory_, fragment.shard());
  const std::string record = EncodeLabel(fragment, label);
  ASSIGN_OR_RETURN(const std::string records, Load(fragment));
  const auto stored = FindLabel(records, fragment);
  const bool is_stored = stored.has_value() && EncodeLabel(fragment, *stored) == record;
  const auto known = files.durable.find(fragment.shard());
  if (is_stored && known != files.durable.end() && known->second) return absl::OkStatus();
  const bool name_is_durable = files.durable.erase(fragment.shard()) > 0 && !records.empty();
  if (!is_stored && !records.empty() &&
      records.size() % (kRecordsPerCleanUp * kLabelRecordBytes) == 0) {
    ASSIGN_OR_RETURN(const std::string kept, WithoutDeleted(records));
    if (2 * kept.size() <= records.size()) {
      RETURN_IF_ERROR(fs.SyncDir(directory_));
      return WriteFileAtomically(fs, path, kept + record);
    }
  }
  if (records.empty()) RETURN_IF_ERROR(fs.CreateDir(ParentPath(path)));
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kCreate));
  if (!is_stored) RETURN_IF_ERROR(file->WriteAt(records.size(), record));
  if (durable == Durable::kEventually) {
    if (name_is_durable) files.durable[fragment.shard()] = false;
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(file->Sync());
  if (!name_is_durable) {
    RETURN_IF_ERROR(fs.SyncDir(ParentPath(path)));
    RETURN_IF_ERROR(fs.SyncDir(directory_));
  }
  files.durable[fragment.shard()] = true;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<v1::StripeLabel>> LabelStore::Get(ChunkHandle fragment) {
  absl::MutexLock lock(&FilesOf(fragment).mu);
  ASSIGN_OR_RETURN(const std::string records, Load(fragment));
  return FindLabel(records, fragment);
}

}  // namespace ballast::chunkserver
