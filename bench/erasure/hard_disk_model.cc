// SPDX-License-Identifier: Apache-2.0
// hard_disk_model IMAGE FILE: covers FILE with a FUSE mount that has the contents of IMAGE and the
// timing of a hard disk, as the backing file of a loop device. Needs root. It prints a line when
// FILE is ready, and runs until it is killed. Nothing is ever synced to IMAGE.
//
// Setting the extended attribute user.delays of FILE to "off" suspends the delays, until it is set
// to anything else. The kernel's protocol is spoken directly, because one file needs little of it.
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"

namespace ballast::bench {
namespace {

using Seconds = std::chrono::duration<double>;
using Clock = std::chrono::steady_clock;

constexpr uint32_t kTransferBytesMax = 1 << 20;
constexpr uint32_t kPageBytes = 4096;

// How long each request keeps the disk busy. The queue is not reordered.
class Mechanics {
 public:
  Seconds Read(uint64_t offset, uint64_t bytes) {
    const uint64_t gap = offset > position_ ? offset - position_ : position_ - offset;
    position_ = offset + bytes;
    return (gap <= kGapBytesMax ? Pass(gap) : kSeekTime) + Pass(bytes);
  }

  Seconds Write(uint64_t offset, uint64_t bytes) {
    written_ = true;
    return Read(offset, bytes);
  }

  Seconds Flush() { return std::exchange(written_, false) ? kFlushTime : Seconds(0); }

 private:
  static constexpr Seconds kSeekTime{0.006};
  static constexpr Seconds kFlushTime{0.004};
  static constexpr double kBytesPerSecond = 180e6;
  static constexpr uint64_t kGapBytesMax = 512 << 10;  // passes under the head without a seek

  static Seconds Pass(uint64_t bytes) {
    return Seconds(static_cast<double>(bytes) / kBytesPerSecond);
  }

  uint64_t position_ = 0;
  bool written_ = false;
};

// Serves one request at a time, in the order of arrival. Any failure ends the program.
class ModelledFile {
 public:
  ModelledFile(int image, int channel) : image_(image), channel_(channel) {}

  void Run() {
    while (read(channel_, request_.data(), request_.size()) > 0) {
      if (!backlog_) {
        idle_at_ = Clock::now();
      }
      Handle();
    }
    CHECK_EQ(errno, ENODEV);  // unmounted
  }

 private:
  template <typename T>
  T Parse(size_t offset = sizeof(fuse_in_header)) const {
    T value;
    std::memcpy(&value, request_.data() + offset, sizeof(value));
    return value;
  }

  // What follows an argument of type T.
  template <typename T>
  const char* After() const {
    return request_.data() + sizeof(fuse_in_header) + sizeof(T);
  }

  void Handle() {
    switch (Parse<fuse_in_header>(0).opcode) {
      case FUSE_INIT:
        return HandleInit();
      case FUSE_GETATTR:
        return HandleGetAttributes();
      case FUSE_SETXATTR:
        return HandleSetAttribute();
      case FUSE_OPEN: {
        fuse_open_out opened{};
        opened.open_flags = FOPEN_DIRECT_IO;
        return Reply(&opened, sizeof(opened));
      }
      case FUSE_READ:
        return HandleRead();
      case FUSE_WRITE:
        return HandleWrite();
      case FUSE_FSYNC:
        Occupy(mechanics_.Flush());
        return Reply(nullptr, 0);
      case FUSE_FORGET:
      case FUSE_BATCH_FORGET:
      case FUSE_INTERRUPT:
        return;  // these have no reply
      default:
        return Reply(nullptr, 0, ENOSYS);
    }
  }

  void HandleInit() {
    fuse_init_out settings{};
    settings.major = FUSE_KERNEL_VERSION;
    settings.minor = FUSE_KERNEL_MINOR_VERSION;
    settings.flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES;
    settings.max_write = kTransferBytesMax;
#ifdef FUSE_MAX_PAGES
    settings.flags |= FUSE_MAX_PAGES;
    settings.max_pages = kTransferBytesMax / kPageBytes;
#endif
    Reply(&settings, sizeof(settings));
  }

  void HandleGetAttributes() {
    fuse_attr_out file{};
    file.attr.ino = FUSE_ROOT_ID;
    file.attr.mode = S_IFREG | S_IRUSR | S_IWUSR;
    file.attr.nlink = 1;
    file.attr.size = static_cast<uint64_t>(lseek(image_, 0, SEEK_END));
    Reply(&file, sizeof(file));
  }

  void HandleSetAttribute() {
    // The request ends with the name, a zero byte and the value.
    using std::string_view_literals::operator""sv;
    const std::string_view request(request_.data(), Parse<fuse_in_header>(0).len);
    delays_ = !request.ends_with("user.delays\0off"sv);
    backlog_ = false;
    Reply(nullptr, 0);
  }

  void HandleRead() {
    const auto range = Parse<fuse_read_in>();
    CHECK_LE(range.size, data_.size());
    const ssize_t bytes = pread(image_, data_.data(), range.size, static_cast<off_t>(range.offset));
    CHECK(bytes >= 0) << std::strerror(errno);
    Occupy(mechanics_.Read(range.offset, range.size));
    Reply(data_.data(), static_cast<size_t>(bytes));
  }

  void HandleWrite() {
    const auto range = Parse<fuse_write_in>();
    CHECK_EQ(pwrite(image_, After<fuse_write_in>(), range.size, static_cast<off_t>(range.offset)),
             static_cast<ssize_t>(range.size));
    Occupy(mechanics_.Write(range.offset, range.size));
    fuse_write_out written{};
    written.size = range.size;
    Reply(&written, sizeof(written));
  }

  void Occupy(Seconds time) {
    if (!delays_) return;
    idle_at_ += std::chrono::duration_cast<Clock::duration>(time);
    std::this_thread::sleep_until(idle_at_);
    pollfd waiting{channel_, POLLIN, 0};
    backlog_ = poll(&waiting, 1, 0) > 0;
  }

  void Reply(void* body, size_t bytes, int error = 0) {
    fuse_out_header header{};
    header.len = static_cast<uint32_t>(sizeof(header) + bytes);
    header.error = -error;
    header.unique = Parse<fuse_in_header>(0).unique;
    const iovec parts[] = {{&header, sizeof(header)}, {body, bytes}};
    // ENOENT: the request was aborted.
    CHECK(writev(channel_, parts, 2) > 0 || errno == ENOENT) << std::strerror(errno);
  }

  const int image_;
  const int channel_;
  std::vector<char> request_ = std::vector<char>(kTransferBytesMax + kPageBytes);
  std::vector<char> data_ = std::vector<char>(kTransferBytesMax);
  Mechanics mechanics_;
  bool delays_ = true;
  Clock::time_point idle_at_;
  // A request was waiting at idle_at_. It begins then, so that our own latency is not added to it.
  bool backlog_ = false;
};

void Serve(const char* image_path, const char* path) {
  const int image = open(image_path, O_RDWR | O_CLOEXEC);
  CHECK(image >= 0) << image_path << ": " << std::strerror(errno);
  const int channel = open("/dev/fuse", O_RDWR | O_CLOEXEC);
  CHECK(channel >= 0) << "/dev/fuse: " << std::strerror(errno);
  const std::string options = absl::StrCat("fd=", channel, ",rootmode=100000,user_id=0,group_id=0");
  CHECK(mount("hard_disk_model", path, "fuse", MS_NOSUID | MS_NODEV, options.c_str()) == 0)
      << path << ": " << std::strerror(errno);
  // As the last process of the caller's namespace, it would unmount the file system that is on the
  // loop device, and wait for itself.
  CHECK(unshare(CLONE_NEWNS) == 0) << std::strerror(errno);
  std::puts("ready");
  std::fflush(stdout);
  ModelledFile(image, channel).Run();
}

}  // namespace
}  // namespace ballast::bench

int main(int argc, char** argv) {
  if (argc != 3) {
    std::fputs("usage: hard_disk_model IMAGE FILE\n", stderr);
    return 2;
  }
  ballast::bench::Serve(argv[1], argv[2]);
  return 0;
}
