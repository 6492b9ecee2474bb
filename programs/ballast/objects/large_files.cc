// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/large_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "catalog/objects/object_facts.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/cli/descriptors.h"
#include "common/cli/text_file.h"
#include "common/env/optional_thread.h"
#include "common/env/sockets/local_socket.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "programs/ballast/objects/local_files.h"
#include "s3/auth/signature_v4.h"

namespace ballast::client {
namespace {

// Whether another attempt may get further.
bool IsInterruption(const absl::Status& status) {
  return absl::IsCancelled(status) || absl::IsUnavailable(status) ||
         absl::IsDeadlineExceeded(status);
}

void NoteResumable(const Command& command, const std::string& key) {
  if (!command.options.quiet)
    Note(PrintableKey(key) + ": repeat the command to continue where it stopped");
}

// Null if it cannot be created, or another process has it.
OwnedDescriptor OpenLocked(const std::string& path, mode_t mode) {
  OwnedDescriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode));
  if (file.get() >= 0 && ::flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return {};
  return file;
}

class RangeSource final : public Source {
 public:
  RangeSource(Source& whole, uint64_t offset, uint64_t size_bytes)
      : whole_(whole), offset_(offset), size_bytes_(size_bytes) {}

  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override { return size_bytes_; }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation& stop) override {
    const uint64_t left = size_bytes_ - std::min(offset, size_bytes_);
    return whole_.ReadAt(offset_ + offset, out, std::min<uint64_t>(bytes, left), stop);
  }
  absl::Status CheckUnchanged() override { return whole_.CheckUnchanged(); }

 private:
  Source& whole_;
  const uint64_t offset_;
  const uint64_t size_bytes_;
};

// The file in the user's cache that has the id of an upload, and a hash of what it is for. Without a
// cache, or while another process has the file, nothing is recorded.
class UploadRecord {
 public:
  UploadRecord(const Command& command, const std::string& key, const std::string& path,
               const PutOptions& put) {
    const absl::StatusOr<TreeEntry> file = StatFile(path);
    if (!file.ok() || command.cache_directory.empty()) return;
    const auto hash = [](const std::string& text) {
      return absl::BytesToHexString(s3::Sha256(text).substr(0, 16));
    };
    std::string store;
    if (command.client != nullptr) store = command.client->cluster().cluster_id();
    if (command.endpoint != nullptr) store = command.endpoint->url;
    purpose_ = hash(absl::StrCat(file->size_bytes, " ", absl::ToUnixNanos(file->modified), " ",
                                 put.replicas, " ",
                                 absl::StrJoin(put.metadata, "\n", absl::PairFormatter("="))));
    path_ = absl::StrCat(command.cache_directory, "/upload-", hash(absl::StrCat(store, " ", key)));
    std::error_code ignored;
    std::filesystem::create_directories(command.cache_directory, ignored);
    file_ = OpenLocked(path_, 0600);
    if (is_open()) earlier_ = absl::StrSplit(cli::ReadTextFile(path_).value_or(""), ' ');
  }

  bool is_open() const { return file_.get() >= 0; }
  const std::string& earlier_id() const { return earlier_.second; }
  bool has_same_purpose() const { return earlier_.first == purpose_; }

  void Keep(const std::string& id) const {
    if (is_open() && ::ftruncate(file_.get(), 0) == 0) WriteAll(file_.get(), purpose_ + " " + id);
  }
  void Remove() const {
    if (is_open()) ::unlink(path_.c_str());
  }

 private:
  std::string path_;
  std::string purpose_;
  std::pair<std::string, std::string> earlier_;
  OwnedDescriptor file_;
};

absl::Status WriteFileAt(int fd, const std::string& path, uint64_t offset,
                         absl::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0) return WriteError(path, errno);
    bytes.remove_prefix(static_cast<size_t>(written));
    offset += static_cast<uint64_t>(written);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PutResult> FillUpload(const Command& command, Upload& upload, bool may_stay,
                                     absl::FunctionRef<absl::StatusOr<SendPart>()> next) {
  // An endpoint computes the MD5 of eight parts at once, while it syncs others. Those of a pipe would
  // take too much memory.
  const size_t of_file = command.endpoint != nullptr ? 16 : 8;
  const size_t in_flight_max =
      may_stay && !command.options.parallel_given ? of_file : command.options.parallel;
  const auto fill = [&]() -> absl::StatusOr<PutResult> {
    // Their destructors wait, so no part is in flight when the upload is aborted.
    std::deque<std::future<absl::StatusOr<StoredPart>>> in_flight;
    std::vector<StoredPart> parts;
    for (bool more = true; more || !in_flight.empty();) {
      if (more && in_flight.size() < in_flight_max) {
        ASSIGN_OR_RETURN(SendPart send, next());
        more = send != nullptr;
        if (!more) continue;
        const size_t number = parts.size() + in_flight.size() + 1;
        if (number > kUploadPartsMax)
          return InvalidArgument("the input is too large for one upload");
        in_flight.push_back(std::async(std::launch::async, std::move(send), number));
        continue;
      }
      ASSIGN_OR_RETURN(parts.emplace_back(), in_flight.front().get());
      in_flight.pop_front();
    }
    return upload.Complete(parts);
  };
  absl::StatusOr<PutResult> result = fill();
  if (result.ok() || (may_stay && IsInterruption(result.status()))) return result;
  if (const absl::Status aborted = upload.Abort(); !aborted.ok() && !absl::IsNotFound(aborted)) {
    Note(absl::StrCat("warning: the upload ", upload.id(),
                      " remains until it expires: ", aborted.message()));
  }
  return result;
}

absl::StatusOr<PutResult> PutInParts(const Command& command, const std::string& key, Source& source,
                                     uint64_t part_bytes, const PutOptions& put,
                                     const std::string& path) {
  const UploadRecord record(command, key, path, put);
  std::unique_ptr<Upload> upload;
  std::map<uint32_t, StoredPart> stored;
  if (!record.earlier_id().empty()) {
    ASSIGN_OR_RETURN(upload, command.objects->OpenUpload(key, put, record.earlier_id()));
    auto parts = upload->Parts();
    if (IsInterruption(parts.status())) return parts.status();
    if (parts.ok() && record.has_same_purpose()) {
      stored = *std::move(parts);
    } else {
      std::exchange(upload, nullptr)->Abort().IgnoreError();
    }
  }
  if (upload == nullptr) {
    ASSIGN_OR_RETURN(upload, command.objects->OpenUpload(key, put, ""));
    record.Keep(upload->id());
  }
  const uint64_t total = put.progress->bytes_total = source.size_bytes().value_or(0);
  const SendPart send = [&](uint32_t number) -> absl::StatusOr<StoredPart> {
    const uint64_t offset = (number - 1) * part_bytes;
    const uint64_t size_bytes = std::min(part_bytes, total - offset);
    RangeSource range(source, offset, size_bytes);
    const auto found = stored.find(number);
    bool is_stored = found != stored.end() && found->second.size_bytes == size_bytes;
    if (is_stored) {
      ASSIGN_OR_RETURN(const Crc32c crc, Crc32cOfRange(range, 0, size_bytes, command.cancel));
      is_stored = crc == found->second.crc32c;
    }
    absl::StatusOr<StoredPart> part = is_stored ? found->second : upload->PutPart(number, range);
    if (part.ok()) RETURN_IF_ERROR(source.CheckUnchanged());
    put.progress->bytes_done += size_bytes;
    return part;
  };
  uint64_t left = CeilDiv(total, part_bytes);
  absl::StatusOr<PutResult> result =
      FillUpload(command, *upload, record.is_open(), [&] { return left-- > 0 ? send : nullptr; });
  if (record.is_open() && IsInterruption(result.status())) {
    NoteResumable(command, key);
  } else {
    record.Remove();
  }
  return result;
}

absl::StatusOr<GetResult> GetInParts(const Command& command, const std::string& key,
                                     const TreeEntry& object, const std::string& path,
                                     const GetOptions& get) {
  std::error_code error;
  const std::filesystem::path place = std::filesystem::weakly_canonical(path, error);
  if (error) return absl::ErrnoToStatus(error.value(), "creating " + path);
  // Cut, so that a name at the file system's limit has room for the suffix. The hash keeps it unique.
  const std::string name = place.filename();
  const std::string partial =
      place.parent_path() / absl::StrCat(".", name.substr(0, 180), ".",
                                         absl::Hex(ComputeCrc32c(name).value), kPartialSuffix);
  struct stat old = {};
  const bool replaces = ::stat(place.c_str(), &old) == 0;
  const OwnedDescriptor file = OpenLocked(partial, replaces ? 0600 : 0666);
  const int fd = file.get();
  if (fd < 0) {
    return errno == EWOULDBLOCK ? absl::AbortedError("another command is writing " + path)
                                : absl::ErrnoToStatus(errno, "creating " + path);
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<Source> earlier, OpenFileSource(partial));
  const uint64_t total = get.progress->bytes_total = object.size_bytes;
  // The file system admits one writer at a time, and lets the others spin.
  absl::Mutex writer;
  absl::Mutex mu;
  absl::Status failure;
  GetResult result;
  const auto get_part = [&](uint64_t index) -> absl::Status {
    GetOptions part = get;
    part.offset_bytes = index * kDownloadPartBytes;
    const uint64_t size_bytes = std::min(kDownloadPartBytes, total - part.offset_bytes);
    part.length_bytes = size_bytes;
    part.progress = nullptr;
    Crc32c crc = ComputeCrc32c(absl::StrCat(key, " ", object.etag, " ", index));
    const uint64_t crc_offset = total + index * sizeof(crc);
    Crc32c noted;
    if (::pread(fd, &noted, sizeof(noted), static_cast<off_t>(crc_offset)) == sizeof(noted) &&
        noted.value != 0 && earlier->rereadable()) {
      const auto found =
          Crc32cOfRange(*earlier, part.offset_bytes, size_bytes, command.cancel, crc);
      if (found.ok() && *found == noted) {
        get.progress->bytes_done += size_bytes;
        return absl::OkStatus();
      }
    }
    uint64_t offset = part.offset_bytes;
    const std::unique_ptr<Sink> sink = MakeCallbackSink([&](absl::string_view bytes) {
      crc = ExtendCrc32c(crc, bytes);
      get.progress->bytes_done += bytes.size();
      const absl::MutexLock lock(&writer);
      return WriteFileAt(fd, path, std::exchange(offset, offset + bytes.size()), bytes);
    });
    ASSIGN_OR_RETURN(const GetResult got, command.objects->Get(key, *sink, part));
    if (s3::EtagOf(got.object) != object.etag)
      return MakeError(v1::REASON_GENERATION_GONE, "the object has changed");
    return WriteFileAt(fd, path, crc_offset, {reinterpret_cast<const char*>(&crc), sizeof(crc)});
  };
  const auto unless_failed = [&](size_t index) {
    if (const absl::MutexLock lock(&mu); !failure.ok()) return;
    const absl::Status status = get_part(index);
    const absl::MutexLock lock(&mu);
    failure.Update(status);
  };
  RunInParallel(CeilDiv(total, kDownloadPartBytes), unless_failed, command.options.parallel);
  if (failure.ok() && replaces) {
    if (::fchown(fd, old.st_uid, old.st_gid) != 0) (void)!::fchown(fd, ::getuid(), old.st_gid);
    ::fchmod(fd, old.st_mode & 0777);
  }
  // A crash must not leave an empty file in the place of one that was there. Closing is where some
  // file systems report a full disk.
  if (failure.ok() &&
      (::ftruncate(fd, static_cast<off_t>(total)) != 0 || (replaces && ::fsync(fd) != 0) ||
       ::close(::dup(fd)) != 0 || std::rename(partial.c_str(), place.c_str()) != 0)) {
    failure = WriteError(path, errno);
  }
  if (IsInterruption(failure)) {
    NoteResumable(command, key);
  } else if (!failure.ok()) {
    ::unlink(partial.c_str());
  }
  RETURN_IF_ERROR(failure);
  result.object.set_key(key);
  result.object.set_generation(object.generation);
  result.object.set_size_bytes(result.delivered_bytes = total);
  return result;
}

}  // namespace ballast::client
