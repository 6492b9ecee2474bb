// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/container_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/status_macros.h"
#include "services/chunkserver/core/compaction_plan.h"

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

// All zero for a file without a descriptor.
struct stat StatOf(const File& file) {
  struct stat info = {};
  fstat(file.descriptor(), &info);
  return info;
}

// 0 if even the live records seem to take no space: the file system compresses, or counts no blocks.
uint64_t CountHoleBytes(const File& file, const ContainerContents& contents) {
  uint64_t live_bytes = kContainerHeaderBytes;
  for (const ScannedRecord& found : contents.records) live_bytes += found.record.length_bytes;
  const uint64_t disk_bytes = static_cast<uint64_t>(StatOf(file).st_blocks) * 512;
  return disk_bytes < live_bytes ? 0
                                 : contents.file_bytes - std::min(contents.file_bytes, disk_bytes);
}

struct Hole {
  uint64_t begin_bytes = 0;
  uint64_t end_bytes = 0;
};

// The whole pages of each run of deleted records.
std::vector<Hole> FindHoles(const ContainerContents& contents,
                            absl::FunctionRef<bool(const ContainerRecord&)> is_deleted) {
  std::map<uint64_t, uint64_t> ends;  // by offset; 0 for a record that stays
  for (const ScannedRecord& found : contents.records) ends[found.record.offset_bytes] = 0;
  for (const ContainerRecord& record : contents.deleted) {
    ends[record.offset_bytes] =
        is_deleted(record) ? record.offset_bytes + RecordBytes(record.length_bytes) : 0;
  }
  std::vector<Hole> holes;
  for (auto it = ends.begin(); it != ends.end();) {
    const uint64_t begin = CeilDiv(it->first, kDiskPageBytes) * kDiskPageBytes;
    uint64_t end = 0;
    for (; it != ends.end() && it->second != 0; ++it) end = it->second;
    if (it != ends.end()) end = (it++)->first;  // with the padding before that record
    end = end / kDiskPageBytes * kDiskPageBytes;
    if (end >= begin + kPunchedBytesMin) holes.push_back({begin, end});
  }
  return holes;
}

bool IsPunched(const File& file, const Hole& hole) {
  return lseek(file.descriptor(), static_cast<off_t>(hole.begin_bytes), SEEK_DATA) >=
         static_cast<off_t>(hole.end_bytes);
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
    ContainerScan scan =
        ScanContainer(key, ReadAroundErrors(*file, begin, end - begin, contents.incomplete), begin);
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
  contents.hole_bytes = CountHoleBytes(*file, contents);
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

absl::StatusOr<PunchedHoles> PunchHoles(FileSystem& fs, absl::string_view folder,
                                        const ContainerKey& key,
                                        absl::FunctionRef<bool(const ContainerRecord&)> is_used) {
  const std::string path = ContainerPath(folder, key.id);
  ASSIGN_OR_RETURN(const ContainerContents contents,
                   ReadContainer(fs, folder, key, SyncFirst::kNo));
  if (!contents.indexed || contents.header != ContainerHeader::kIntact) {
    return absl::FailedPreconditionError(path + " is not sealed, or is damaged");
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kReadWrite));
  // After a failed sync, the cache can hold a mark that the disk lacks.
  ASSIGN_OR_RETURN(const std::string prefix, ReadFromDevice(fs, path, 0, kContainerPrefixBytes));
  PunchedHoles punched{.hole_bytes = contents.hole_bytes};
  // In this order: a hold that was in force when a mark was written has made its links by its end.
  if (files_are_held || StatOf(*file).st_nlink > 1) return punched;
  std::vector<Hole> holes = FindHoles(contents, [&](const ContainerRecord& record) {
    return IsMarkedDeleted(key, record, prefix) && !is_used(record);
  });
  for (const Hole& hole : holes) punched.wanted_bytes += hole.end_bytes - hole.begin_bytes;
  std::erase_if(holes, [&](const Hole& hole) { return IsPunched(*file, hole); });
  if (holes.empty()) return punched;
  RETURN_IF_ERROR(file->Sync());  // a killed process may have left marks or the index unsynced
  for (const Hole& hole : holes)
    file->ReleaseZeros(hole.begin_bytes, hole.end_bytes - hole.begin_bytes);
  punched.hole_bytes = CountHoleBytes(*file, contents);
  return punched;
}

absl::Status ClearDeletionMarks(FileSystem& fs, absl::string_view folder, const ContainerKey& key) {
  ASSIGN_OR_RETURN(const ContainerContents contents,
                   ReadContainer(fs, folder, key, SyncFirst::kNo));
  ASSIGN_OR_RETURN(const auto file, fs.Open(ContainerPath(folder, key.id), OpenMode::kReadWrite));
  std::string marks(kContainerPrefixBytes - kContainerHeaderBytes, '\0');
  for (const ContainerRecord& record : contents.deleted) {
    std::string bytes(RecordBytes(record.length_bytes), '\0');
    if (file->ReadAt(record.offset_bytes, bytes.size(), bytes.data()).ok() &&
        !IsRecordIntact(key, record, bytes)) {
      marks.replace(MarkOffset(record) - kContainerHeaderBytes, kMarkBytes,
                    EncodeMark(key, record));
    }
  }
  std::string found(marks.size(), '\0');
  if (!file->ReadAt(kContainerHeaderBytes, found.size(), found.data()).ok() || found != marks) {
    RETURN_IF_ERROR(file->WriteAt(kContainerHeaderBytes, marks));
  }
  return file->Sync();  // a killed process may have written them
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
