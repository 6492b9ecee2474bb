// SPDX-License-Identifier: Apache-2.0
#include "client/object/chunk_buffer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

constexpr uint64_t kUncountedBytesMax = MiB(1) + kBlockBytes;
constexpr uint64_t kFillStepBytes = KiB(128);

const char* TemporaryFolder() {
  const char* const folder = std::getenv("TMPDIR");
  return folder != nullptr ? folder : "/var/tmp";
}

// Some file systems lack O_TMPFILE, such as NFS and the overlayfs of older kernels.
OwnedDescriptor OpenTemporaryFile() {
  OwnedDescriptor file(open(TemporaryFolder(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  if (file.get() >= 0) return file;
  std::string path = absl::StrCat(TemporaryFolder(), "/ballast-upload-XXXXXX");
  file = OwnedDescriptor(mkostemp(path.data(), O_CLOEXEC));
  if (file.get() >= 0) unlink(path.c_str());
  return file;
}

absl::Status BufferFileError(int error) {
  return absl::UnavailableError(absl::StrCat("a temporary file in ", TemporaryFolder(), ": ",
                                             std::strerror(error),
                                             "; set TMPDIR to another directory"));
}

}  // namespace

ChunkBuffer::ChunkBuffer(uint64_t capacity_bytes, uint64_t memory_bytes_max)
    : capacity_bytes_(capacity_bytes) {
  if (capacity_bytes > kUncountedBytesMax && !counted_.TryTake(capacity_bytes, memory_bytes_max)) {
    file_ = OpenTemporaryFile();
    if (posix_fallocate(file_.get(), 0, static_cast<off_t>(capacity_bytes)) != 0) {
      file_ = OwnedDescriptor();
    }
  }
  // Not zeroed: pages are touched as they fill.
  memory_.emplace(file_.get() < 0 ? capacity_bytes : kFillStepBytes);
}

ChunkBuffer::ChunkBuffer(uint64_t capacity_bytes)
    : capacity_bytes_(capacity_bytes), memory_(std::in_place, capacity_bytes) {}

ChunkBuffer::~ChunkBuffer() = default;

absl::StatusOr<uint64_t> ChunkBuffer::Fill(ChunkSource source) {
  if (file_.get() < 0) {
    if (memory_->shared()) memory_.emplace(capacity_bytes_);
    return source(memory_->data(), capacity_bytes_);
  }
  crc32c_ = Crc32c();
  for (uint64_t filled = 0;;) {
    const uint64_t wanted = std::min(kFillStepBytes, capacity_bytes_ - filled);
    ASSIGN_OR_RETURN(const size_t got, source(memory_->data(), wanted));
    crc32c_ = ExtendCrc32c(*crc32c_, {memory_->data(), got});
    const ssize_t written = pwrite(file_.get(), memory_->data(), got, static_cast<off_t>(filled));
    if (written != static_cast<ssize_t>(got)) {
      return BufferFileError(written < 0 ? errno : ENOSPC);
    }
    filled += got;
    if (got < wanted || filled == capacity_bytes_) {
      return filled;
    }
  }
}

absl::Status ChunkBuffer::Read(uint64_t offset, char* out, size_t bytes) const {
  if (file_.get() < 0) {
    std::memcpy(out, memory_->data() + offset, bytes);
    return absl::OkStatus();
  }
  const ssize_t got = pread(file_.get(), out, bytes, static_cast<off_t>(offset));
  return got == static_cast<ssize_t>(bytes) ? absl::OkStatus()
                                            : BufferFileError(got < 0 ? errno : EIO);
}

}  // namespace ballast::client
