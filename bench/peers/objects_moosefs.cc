// SPDX-License-Identifier: Apache-2.0
// MooseFS 3 by its client library, which is loaded when it is asked for: nothing of it is needed to build.
#include <dlfcn.h>
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/peers/objects.h"
#include "common/base/byte_units.h"

namespace ballast::bench {
namespace {

constexpr size_t kCallBytes = MiB(1);

// mfscfg of its mfsio.h.
struct MfsOptions {
  const char* master_host = nullptr;
  const char* master_port = nullptr;
  const char* master_password = nullptr;
  const char* mount_point = "/objects_bench";  // a name for the master's list
  const char* master_path = "/";
  int read_cache_mib = 128;
  int write_cache_mib = 128;
  int tries = 30;
  int error_on_lost_chunk = 0;
  int error_on_no_space = 0;
  int sugid_clear_mode = 0;
  int mkdir_copy_sgid = 0;
};

struct MfsLibrary {
  int (*init)(MfsOptions*, uint8_t stage) = nullptr;
  void (*term)() = nullptr;
  int (*open)(const char* path, int flags, ...) = nullptr;
  ssize_t (*read)(int file, void* to, size_t bytes) = nullptr;
  ssize_t (*write)(int file, const void* from, size_t bytes) = nullptr;
  int (*fsync)(int file) = nullptr;
  int (*close)(int file) = nullptr;
};

template <typename Function>
bool Find(void* library, const char* name, Function& function) {
  function = reinterpret_cast<Function>(dlsym(library, name));
  return function != nullptr;
}

class MooseFs final : public ObjectStore {
 public:
  explicit MooseFs(const MfsLibrary& library) : library_(library) {}
  ~MooseFs() override { library_.term(); }

  absl::Status Put(const std::string& key, absl::string_view value) override {
    const int file =
        library_.open(absl::StrCat("/", key).c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0644);
    if (file < 0) {
      return absl::ErrnoToStatus(errno, "mfs_open");
    }
    absl::Status status;
    while (!value.empty() && status.ok()) {
      const ssize_t wrote = library_.write(file, value.data(), std::min(value.size(), kCallBytes));
      if (wrote <= 0) {
        status = absl::ErrnoToStatus(errno, "mfs_write");
      } else {
        value.remove_prefix(static_cast<size_t>(wrote));
      }
    }
    if (status.ok() && library_.fsync(file) != 0) {
      status = absl::ErrnoToStatus(errno, "mfs_fsync");
    }
    if (library_.close(file) != 0 && status.ok()) {
      status = absl::ErrnoToStatus(errno, "mfs_close");
    }
    return status;
  }

  absl::StatusOr<uint64_t> Get(const std::string& key) override {
    thread_local std::vector<char> buffer(kCallBytes);
    const int file = library_.open(absl::StrCat("/", key).c_str(), O_RDONLY);
    if (file < 0) {
      return absl::ErrnoToStatus(errno, "mfs_open");
    }
    uint64_t got = 0;
    ssize_t bytes = 0;
    while ((bytes = library_.read(file, buffer.data(), buffer.size())) > 0) {
      got += static_cast<uint64_t>(bytes);
    }
    const absl::Status status =
        bytes < 0 ? absl::ErrnoToStatus(errno, "mfs_read") : absl::OkStatus();
    library_.close(file);
    if (!status.ok()) {
      return status;
    }
    return got;
  }

 private:
  const MfsLibrary library_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ObjectStore>> OpenMooseFs(const std::string& library,
                                                         const std::string& master) {
  void* const handle = dlopen(library.c_str(), RTLD_NOW);
  if (handle == nullptr) {
    return absl::NotFoundError(dlerror());
  }
  MfsLibrary found;
  if (!Find(handle, "mfs_init", found.init) || !Find(handle, "mfs_term", found.term) ||
      !Find(handle, "mfs_open", found.open) || !Find(handle, "mfs_read", found.read) ||
      !Find(handle, "mfs_write", found.write) || !Find(handle, "mfs_fsync", found.fsync) ||
      !Find(handle, "mfs_close", found.close)) {
    return absl::FailedPreconditionError(dlerror());
  }
  const std::pair<std::string, std::string> address = absl::StrSplit(master, ':');
  MfsOptions options;
  options.master_host = address.first.c_str();
  options.master_port = address.second.c_str();
  if (found.init(&options, 0) != 0) {
    return absl::UnavailableError(absl::StrCat("no MooseFS master at ", master));
  }
  return std::make_unique<MooseFs>(found);
}

}  // namespace ballast::bench
