// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/local_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "s3/body/checksum.h"

namespace ballast::client {

absl::StatusOr<TreeEntry> StatFile(const std::string& path) {
  struct stat facts = {};
  if (::stat(path.c_str(), &facts) != 0) return absl::ErrnoToStatus(errno, "reading " + path);
  if (!S_ISREG(facts.st_mode)) return InvalidArgument("not a regular file or directory; skipped");
  return TreeEntry{.name = LastPart(path),
                   .size_bytes = static_cast<uint64_t>(facts.st_size),
                   .modified = absl::TimeFromTimespec(facts.st_mtim),
                   .changed = absl::TimeFromTimespec(facts.st_ctim)};
}

std::vector<TreeEntry> ListFiles(
    const std::string& root, const Selection& selection,
    absl::FunctionRef<void(const std::string& path, const absl::Status&)> skipped) {
  std::vector<TreeEntry> files;
  for (std::vector<std::string> pending = {""}; !pending.empty();) {
    const std::string below = std::move(pending.back());
    pending.pop_back();
    const std::string directory = WithSlash(root) + below;
    std::error_code error;
    for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
         it.increment(error)) {
      const std::string& path = it->path().native();
      const std::string name = below + LastPart(path);
      std::error_code ignored;
      if (it->is_directory(ignored) && !selection.MayHaveBelow(name)) continue;
      if (it->is_directory(ignored) && !it->is_symlink(ignored)) {
        pending.push_back(name + "/");
      } else if ((selection.HasName(name) || it->is_directory(ignored)) &&
                 !absl::EndsWith(name, kPartialSuffix)) {
        absl::StatusOr<TreeEntry> file = StatFile(path);
        if (file.ok()) file->name = name;
        if (!file.ok()) skipped(path, file.status());
        if (file.ok() && selection.Has(*file)) files.push_back(*std::move(file));
      }
    }
    if (error) skipped(directory, absl::ErrnoToStatus(error.value(), "reading the directory"));
  }
  std::ranges::sort(files, {}, &TreeEntry::name);
  return files;
}

absl::Status CheckNoLinks(size_t root_bytes, const std::string& path) {
  for (size_t end = root_bytes; end < path.size();) {
    end = path.find('/', end + 1);
    const std::string part = path.substr(0, end);
    struct stat facts = {};
    if (::lstat(part.c_str(), &facts) != 0) break;
    if (!S_ISDIR(facts.st_mode) && !S_ISREG(facts.st_mode))
      return InvalidArgument(part + " is a link or a special file; nothing is written through it");
  }
  return absl::OkStatus();
}

void StampFile(const std::string& path, const TreeEntry& object) {
  const timespec times[] = {{.tv_nsec = UTIME_OMIT}, absl::ToTimespec(StampOf(object))};
  if (StatFile(path).ok()) ::utimensat(AT_FDCWD, path.c_str(), times, 0);
}

absl::Status ReadRange(Source& source, uint64_t offset, uint64_t size_bytes,
                       const Cancellation& cancel,
                       absl::FunctionRef<void(absl::string_view)> take) {
  std::string piece;
  for (uint64_t done = 0; done < size_bytes; done += piece.size()) {
    piece.resize(std::min(KiB(256), size_bytes - done));
    ASSIGN_OR_RETURN(const size_t got,
                     source.ReadAt(offset + done, piece.data(), piece.size(), cancel));
    if (got < piece.size())
      return absl::FailedPreconditionError("the file shrank while being read");
    take(piece);
  }
  return absl::OkStatus();
}

absl::StatusOr<Crc32c> Crc32cOfRange(Source& source, uint64_t offset, uint64_t size_bytes,
                                     const Cancellation& cancel, Crc32c crc) {
  RETURN_IF_ERROR(ReadRange(source, offset, size_bytes, cancel,
                            [&crc](absl::string_view piece) { crc = ExtendCrc32c(crc, piece); }));
  return crc;
}

bool HasChecksumOf(const std::string& path, const TreeEntry& object, const Cancellation& cancel) {
  const absl::StatusOr<std::unique_ptr<Source>> file = OpenFileSource(path);
  if (!file.ok() || (*file)->size_bytes() != object.size_bytes) return false;
  if (object.crc32c != 0) {
    const absl::StatusOr<Crc32c> crc = Crc32cOfRange(**file, 0, object.size_bytes, cancel);
    return crc.ok() && crc->value == object.crc32c;
  }
  const std::unique_ptr<s3::Hasher> md5 = s3::MakeHasher(s3::ChecksumKind::kMd5);
  const auto add = [&md5](absl::string_view piece) { md5->Add(piece); };
  return ReadRange(**file, 0, object.size_bytes, cancel, add).ok() &&
         absl::BytesToHexString(md5->Finish()) == object.etag;
}

void RemoveEmptyParents(size_t root_bytes, std::string path) {
  for (size_t slash = 0; (slash = path.rfind('/')) != path.npos && slash >= root_bytes;) {
    path.resize(slash);
    if (::rmdir(path.c_str()) != 0) return;
  }
}

}  // namespace ballast::client
