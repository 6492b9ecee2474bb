// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/container_file.h"

#include <fcntl.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/status_macros.h"

namespace ballast::chunkserver {
namespace {

constexpr uint64_t kDiskPageBytes = KiB(4);
// A failing disk can take seconds for each page that it cannot read.
constexpr int kUnreadablePagesMax = 64;

// Pages that cannot be read are returned as zeros, and set `incomplete`.
std::string ReadAroundErrors(File& file, uint64_t offset, uint64_t bytes, bool& incomplete) {
  std::string out(bytes, '\0');
  if (file.ReadAt(offset, bytes, out.data()).ok()) return out;
  int failures = 0;
  for (uint64_t at = 0; at < bytes && failures < kUnreadablePagesMax;) {
    const uint64_t part = std::min(bytes - at, kDiskPageBytes - (offset + at) % kDiskPageBytes);
    if (!file.ReadAt(offset + at, part, out.data() + at).ok()) {
      std::fill_n(out.data() + at, part, '\0');
      incomplete = true;
      ++failures;
    }
    at += part;
  }
  return out;
}

std::optional<std::vector<ContainerRecord>> ReadIndex(File& file, const ContainerKey& key,
                                                      uint64_t file_bytes) {
  if (file_bytes < kContainerPrefixBytes + kIndexTrailerBytes) return std::nullopt;
  bool unreadable = false;  // the checksum decides
  const std::optional<uint64_t> bytes = IndexBytes(
      ReadAroundErrors(file, file_bytes - kIndexTrailerBytes, kIndexTrailerBytes, unreadable));
  if (!bytes.has_value() || *bytes > file_bytes) return std::nullopt;
  return DecodeContainerIndex(key, ReadAroundErrors(file, file_bytes - *bytes, *bytes, unreadable));
}

// None if the file system does not support direct I/O, or the read fails.
std::optional<std::string> ReadDirectly(File& file, uint64_t offset, uint64_t bytes) {
  const int descriptor = file.descriptor();
  if (descriptor < 0 || fcntl(descriptor, F_SETFL, O_DIRECT) != 0) return std::nullopt;
  const uint64_t skip = offset % kDiskPageBytes;
  const size_t length = (skip + bytes + kDiskPageBytes - 1) / kDiskPageBytes * kDiskPageBytes;
  std::string buffer(length + kDiskPageBytes, '\0');
  void* aligned = buffer.data();
  size_t space = buffer.size();
  char* const out = static_cast<char*>(std::align(kDiskPageBytes, length, aligned, space));
  const absl::StatusOr<size_t> got = file.ReadAt(offset - skip, length, out);
  fcntl(descriptor, F_SETFL, 0);
  if (!got.ok() || *got < skip) return std::nullopt;
  return std::string(out + skip, std::min(bytes, *got - skip));
}

}  // namespace

std::string ContainersFolder(absl::string_view folder) { return JoinPath(folder, "containers"); }

std::string ContainerPath(absl::string_view folder, uint64_t id) {
  return JoinPath(ContainersFolder(folder), ContainerName(id));
}

absl::StatusOr<std::vector<uint64_t>> ListContainers(FileSystem& fs, absl::string_view folder) {
  std::vector<uint64_t> ids;
  const absl::StatusOr<std::vector<std::string>> names = fs.List(ContainersFolder(folder));
  if (absl::IsNotFound(names.status())) return ids;
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> id = ParseContainerName(name)) ids.push_back(*id);
  }
  return ids;
}

absl::StatusOr<ContainerContents> ReadContainer(FileSystem& fs, absl::string_view folder,
                                                const ContainerKey& key, SyncFirst sync) {
  return ReadContainerAfter(fs, folder, key, sync, {}, kContainerPrefixBytes);
}

absl::StatusOr<ContainerContents> ReadContainerAfter(FileSystem& fs, absl::string_view folder,
                                                     const ContainerKey& key, SyncFirst sync,
                                                     absl::Span<const ContainerRecord> known,
                                                     uint64_t known_bytes) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   fs.Open(ContainerPath(folder, key.id), OpenMode::kRead));
  ContainerContents contents;
  ASSIGN_OR_RETURN(contents.file_bytes, file->Size());
  const std::string prefix = ReadAroundErrors(*file, 0, kContainerPrefixBytes, contents.incomplete);
  contents.header = CheckContainerHeader(key, prefix);
  if (contents.header == ContainerHeader::kForeign || contents.header == ContainerHeader::kNewer) {
    return contents;
  }
  if (const auto index = ReadIndex(*file, key, contents.file_bytes)) {
    contents.indexed = true;
    for (const ContainerRecord& record : *index) contents.records.push_back({record});
  } else {
    if (sync == SyncFirst::kYes) {
      contents.durable = file->Sync().ok();
      // After a failed sync, also one of an earlier process, the cache can hold what the disk lacks.
      file->DropCached();
    }
    const uint64_t end = std::min(contents.file_bytes, kLargeContainerFileBytesMax);
    const uint64_t begin = std::min(known_bytes, end);
    contents.partial = begin > kContainerPrefixBytes;
    ContainerScan scan = ScanContainerTail(
        key, ReadAroundErrors(*file, begin, end - begin, contents.incomplete), begin);
    for (const ContainerRecord& record : known) {
      if (record.offset_bytes < begin) scan.records.push_back({record});
    }
    // Without a header or a record, nothing shows whose data this is.
    const bool anonymous = contents.header == ContainerHeader::kDamaged && scan.records.empty();
    contents.unidentified_bytes = anonymous ? contents.file_bytes : scan.unidentified_bytes;
    contents.records = std::move(scan.records);
  }
  std::erase_if(contents.records, [&](const ScannedRecord& found) {
    const bool marked = IsMarkedDeleted(key, found.record, prefix);
    if (marked) contents.deleted.push_back(found.record);
    return marked;
  });
  return contents;
}

absl::StatusOr<std::string> ReadFromDevice(FileSystem& fs, const std::string& path, uint64_t offset,
                                           uint64_t bytes) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kRead));
  if (std::optional<std::string> read = ReadDirectly(*file, offset, bytes)) return *std::move(read);
  // Dirty pages would stay cached. A failure is also reported to the writer, which acts on it.
  file->Sync().IgnoreError();
  file->DropCached();
  std::string out(bytes, '\0');
  ASSIGN_OR_RETURN(const size_t got, file->ReadAt(offset, bytes, out.data()));
  out.resize(got);
  return out;
}

absl::StatusOr<std::vector<ChunkHandle>> ListPackedChunks(FileSystem& fs, absl::string_view folder,
                                                          absl::string_view cluster_id) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, ListContainers(fs, folder));
  std::vector<ChunkHandle> handles;
  for (const uint64_t id : ids) {
    const auto contents = ReadContainer(fs, folder, {cluster_id, id}, SyncFirst::kNo);
    if (absl::IsDataLoss(contents.status())) continue;
    RETURN_IF_ERROR(contents.status());
    for (const ScannedRecord& found : contents->records) handles.push_back(found.record.handle);
  }
  return handles;
}

}  // namespace ballast::chunkserver
