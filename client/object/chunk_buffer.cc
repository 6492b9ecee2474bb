// SPDX-License-Identifier: Apache-2.0
#include "client/object/chunk_buffer.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"

namespace ballast::client {
namespace {

constexpr uint64_t kUncountedBytesMax = MiB(1) + kBlockBytes;
constexpr uint64_t kFillStepBytes = KiB(128);

std::atomic<uint64_t> spooled_chunk_bytes{0};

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
    OpenFile();
  }
  // Not zeroed: pages are touched as they fill.
  memory_.emplace(file_.get() < 0 ? capacity_bytes : kFillStepBytes);
}

ChunkBuffer::ChunkBuffer(uint64_t capacity_bytes, StreamMemory counted)
    : capacity_bytes_(capacity_bytes),
      counted_(std::move(counted)),
      memory_(std::in_place, capacity_bytes) {}

uint64_t ChunkBuffer::spooled_bytes() { return spooled_chunk_bytes; }

bool ChunkBuffer::OpenFile() {
  OwnedDescriptor file = OpenTemporaryFile();
  if (posix_fallocate(file.get(), 0, static_cast<off_t>(capacity_bytes_)) != 0) return false;
  file_ = std::move(file);
  return true;
}

absl::Status ChunkBuffer::AppendToFile(uint64_t offset, absl::string_view bytes) {
  const ssize_t written =
      pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
  if (written != std::ssize(bytes)) return BufferFileError(written < 0 ? errno : ENOSPC);
  crc32c_ = ExtendCrc32c(crc32c_.value_or(Crc32c()), bytes);
  spooled_chunk_bytes += bytes.size();
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ChunkBuffer::Fill(ChunkSource source, TransferMemory* transfer) {
  crc32c_.reset();
  if (file_.get() >= 0) return FillFile(source, 0);
  if (memory_->shared()) memory_.emplace(capacity_bytes_);
  return transfer == nullptr || capacity_bytes_ <= kFillStepBytes
             ? source(memory_->data(), capacity_bytes_)
             : FillReleasably(source, *transfer);
}

absl::StatusOr<uint64_t> ChunkBuffer::FillFile(ChunkSource source, uint64_t filled) {
  while (filled < capacity_bytes_) {
    const uint64_t wanted = std::min(kFillStepBytes, capacity_bytes_ - filled);
    ASSIGN_OR_RETURN(const size_t got, source(memory_->data(), wanted));
    RETURN_IF_ERROR(AppendToFile(filled, {memory_->data(), got}));
    filled += got;
    if (got < wanted) break;
  }
  return filled;
}

absl::StatusOr<uint64_t> ChunkBuffer::FillReleasably(ChunkSource source, TransferMemory& transfer) {
  const uint64_t step_bytes = PlanTransferShape(ProcessMemoryBudget()).step_bytes;
  uint64_t filled = 0;
  while (filled < capacity_bytes_ && file_.get() < 0) {
    const uint64_t wanted = std::min(step_bytes, capacity_bytes_ - filled);
    char* const step = memory_->data() + filled;
    absl::StatusOr<size_t> got = size_t{0};
    bool released = false;
    transfer.set_release_spools(filled > 0);
    transfer.WhileExchanging([&] { return released = Spool(filled, wanted); },
                             [&] { got = source(step, wanted); });
    transfer.set_release_spools(false);
    RETURN_IF_ERROR(got.status());
    if (file_.get() >= 0) {
      RETURN_IF_ERROR(AppendToFile(filled, {step, *got}));
      memory_.emplace(kFillStepBytes);
    } else if (released) {
      counted_.TryTake(capacity_bytes_, UINT64_MAX);  // the transfer has been admitted again
    }
    filled += *got;
    if (*got < wanted) return filled;
  }
  return FillFile(source, filled);
}

bool ChunkBuffer::Spool(uint64_t filled, uint64_t step_bytes) {
  if (filled > 0) {
    if (!OpenFile() || !AppendToFile(0, {memory_->data(), filled}).ok()) {
      file_ = OwnedDescriptor();
      return false;
    }
    // Dirty pages count against the control group's limit until they are written.
    sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
  }
  DiscardPagesAround({memory_->data(), capacity_bytes_}, {memory_->data() + filled, step_bytes});
  counted_.Return();
  return true;
}

absl::Status ChunkBuffer::Rewrite(uint64_t offset, absl::string_view bytes,
                                  uint64_t memory_bytes_max) {
  CHECK_LE(offset + bytes.size(), capacity_bytes_);
  if (offset == 0) crc32c_.reset();
  const bool outgrows = offset <= memory_bytes_max && offset + bytes.size() > memory_bytes_max;
  if (file_.get() < 0 && outgrows && OpenFile()) {
    RETURN_IF_ERROR(AppendToFile(0, {memory_->data(), offset}));
    memory_.emplace(kFillStepBytes);
    counted_.Return();
  }
  if (file_.get() >= 0) return AppendToFile(offset, bytes);
  bytes.copy(memory_->data() + offset, bytes.size());
  return absl::OkStatus();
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
