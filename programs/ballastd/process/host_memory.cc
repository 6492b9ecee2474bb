// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/process/host_memory.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/optional_thread.h"
#include "common/env/semaphore.h"
#include "common/mirror/tree_copy.h"
#include "common/security/crypto.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/process/pending_mounts.h"

namespace ballast::standalone {
namespace {

// The package and the image create it, because their user's home is the data directory.
constexpr char kSystemStateDirectory[] = "/var/lib/ballast-host";
constexpr char kHostFilePrefix[] = "store-";
constexpr absl::Duration kRequiredWriteTimeout = absl::Minutes(1);
constexpr absl::Duration kOptionalWriteTimeout = absl::Seconds(5);

mirror::MountTable ReadMounts() {
  return mirror::MountTable(ReadSystemFile("/proc/self/mountinfo"));
}

std::vector<std::string> WithoutPendingMounts(std::vector<std::string> paths) {
  std::erase_if(paths, [](const std::string& path) { return !FindPendingMount(path).empty(); });
  return paths;
}

struct StateDirectory {
  std::string base;
  const char* below;
  bool named;  // by the operator; otherwise `base` must exist, and be this user's or everyone's

  std::string path() const { return base + below; }

  bool IsUsable() const {
    if (named) return true;
    struct stat info = {};
    return stat(base.c_str(), &info) == 0 && access(base.c_str(), W_OK) == 0 &&
           (info.st_uid == geteuid() || (info.st_mode & S_ISVTX) != 0);
  }
};

std::vector<StateDirectory> StateDirectories() {
  const auto variable = [](const char* name) {
    return std::string(absl::NullSafeStringView(std::getenv(name)));
  };
  const std::string list = variable("STATE_DIRECTORY");
  return {{list.substr(0, list.find(':')), "", true},
          {variable("XDG_STATE_HOME"), "/ballast", true},
          {kSystemStateDirectory, "", false},
          {variable("HOME"), "/.local/state/ballast", false}};
}

absl::Status CreateStateDirectory(const std::string& path) {
  if (PosixFileSystem().Exists(path).value_or(true)) return absl::OkStatus();
  RETURN_IF_ERROR(CreateStateDirectory(ParentPath(path)));
  return mirror::EnsureDirectory(PosixFileSystem(), path);
}

// OK if the previous content is gone for good. On a full disk it can only be removed.
absl::Status ReplaceHostFile(const std::string& file, const std::string& content) {
  FileSystem& fs = PosixFileSystem();
  absl::Status written = CreateStateDirectory(ParentPath(file));
  if (written.ok()) written = WriteFileAtomically(fs, file, content);
  if (written.ok()) return written;
  LogWarning("ballastd.host_record_not_stored", {{"error", written.message()}});
  if (!fs.Exists(file).value_or(true)) return absl::OkStatus();
  RETURN_IF_ERROR(fs.Remove(file));
  return fs.SyncDir(ParentPath(file));
}

}  // namespace

// One write, on a thread that is abandoned if the state directory hangs.
class HostMemory::Writer {
 public:
  // Runs after `previous`, which may be null.
  static std::shared_ptr<Writer> Start(std::shared_ptr<Writer> previous,
                                       std::function<absl::Status()> write) {
    auto self = std::make_shared<Writer>();
    const auto work = [self, previous = std::move(previous), write = std::move(write)] {
      if (previous != nullptr) previous->Wait(absl::InfiniteDuration()).IgnoreError();
      self->result_ = write();
      self->done_.Post();
    };
    if (!TryStartDetached(work)) work();
    return self;
  }

  absl::Status Wait(absl::Duration timeout) {
    if (!done_.WaitFor(timeout)) return absl::DeadlineExceededError("its disk does not respond");
    done_.Post();
    return result_;
  }

 private:
  Semaphore done_;
  absl::Status result_;
};

HostMemory::HostMemory(std::vector<std::string> directories, std::vector<std::string> hung)
    : directories_(std::move(directories)),
      hung_(std::move(hung)),
      hung_mounted_(WithoutPendingMounts(hung_)),
      mounts_(ReadMounts()) {
  for (const std::string& directory : directories_) {
    auto stored = mirror::ReadRecord(PosixFileSystem(), directory);
    if (stored.ok()) on_disks_.push_back(std::move(stored->record));
  }
  // A record stays where it is: a second one would leave it to vouch for an old epoch.
  for (const StateDirectory& state : StateDirectories()) {
    if (!state.base.starts_with('/') || !IsOffTheDisks(state.path())) continue;
    if (file_.empty() && state.IsUsable()) {
      file_ = absl::StrCat(state.path(), "/", kHostFilePrefix,
                           absl::BytesToHexString(security::RandomBytes(8)));
    }
    Load(state.path());
    if (record_.epoch != 0) break;
  }
  std::erase(obsolete_, file_);
  possible_ = {record_};
}

bool HostMemory::IsGiven(const std::string& path) const {
  // Without its mount, a converted disk of MinIO has no nested directory.
  const auto matches = [&](const std::string& given) {
    return given == path || given == backup::EnclosingDisk(path);
  };
  return absl::c_any_of(directories_, matches) || absl::c_any_of(hung_, matches);
}

bool HostMemory::IsKnownOnDisks(uint64_t epoch) const {
  return absl::c_any_of(on_disks_,
                        [&](const mirror::Record& one) { return one.Find(epoch) != nullptr; });
}

bool HostMemory::IsOffTheDisks(const std::string& directory) const {
  const auto contains = [&](const std::string& disk) {
    return mirror::IsWithin(directory, disk) ||
           mirror::IsWithin(directory, backup::EnclosingDisk(disk));
  };
  const auto shares_device = [&](const std::string& disk) {
    return mounts_.DeviceOf(disk) == mounts_.DeviceOf(directory);
  };
  return absl::c_none_of(directories_, contains) && absl::c_none_of(hung_, contains) &&
         (absl::c_none_of(hung_mounted_, shares_device) ||
          absl::c_any_of(directories_, shares_device));
}

// Looks only at file systems that this store uses, since others may hang.
bool HostMemory::WasDeleted(const mirror::HostRecord& other) const {
  return absl::c_all_of(other.disks, [&](const mirror::HostDisk& disk) {
    const auto shares_mount = [&](const std::string& own) {
      return mounts_.Locate(own).mount == disk.location.mount;
    };
    return mounts_.Locate(disk.path) == disk.location &&
           absl::c_any_of(directories_, shares_mount) &&
           !PosixFileSystem().Exists(disk.path).value_or(true);
  });
}

void HostMemory::Load(const std::string& directory) {
  FileSystem& fs = PosixFileSystem();
  for (const std::string& name : ListOrNone(fs, directory)) {
    if (!name.starts_with(kHostFilePrefix) || name.ends_with(".tmp")) continue;
    const std::string file = JoinPath(directory, name);
    const auto found = mirror::DecodeHostRecord(ReadFile(fs, file, MiB(4)).value_or(""));
    if (!found.ok()) continue;
    const bool ours =
        absl::c_any_of(found->disks, [&](const auto& one) { return IsGiven(one.path); });
    if (ours || (directory == ParentPath(file_) && WasDeleted(*found))) obsolete_.push_back(file);
    // Of several, one that contradicts the disks is the safe choice.
    if (ours && (record_.epoch == 0 || !IsKnownOnDisks(found->epoch))) {
      record_ = *found;
      file_ = file;
    }
  }
}

std::set<std::string> HostMemory::FindUnmounted() const {
  std::set<std::string> paths;
  for (const mirror::HostDisk& disk : record_.disks) {
    if (IsGiven(disk.path) && mirror::IsMountMissing(disk.location, mounts_.Locate(disk.path))) {
      paths.insert(disk.path);
    }
  }
  return paths;
}

std::vector<std::string> HostMemory::FindOthers() const {
  std::vector<std::string> paths;
  for (const mirror::HostDisk& disk : record_.disks) {
    if (disk.in_use && !IsGiven(disk.path) && IsExistingDisk(disk.path)) paths.push_back(disk.path);
  }
  return paths;
}

absl::Status HostMemory::CheckStoreIsHere(bool degraded) const {
  const bool creates = absl::c_none_of(directories_, IsExistingDisk);
  const bool differs = !degraded && !on_disks_.empty() && !IsKnownOnDisks(record_.epoch);
  if (const std::set<std::string> paths = FindUnmounted(); !paths.empty() && (creates || differs)) {
    const mirror::HostDisk& disk = *record_.Find(*paths.begin());
    return absl::FailedPreconditionError(absl::StrCat(
        "this machine has a store in ", disk.path, ", but its file system is not mounted on ",
        disk.location.mount, ": mount it. ",
        creates
            ? "To create a new, empty store or to join a cluster with empty disks instead, run: "
              "rm " +
                  ShellWord(file_)
            : "What is there without it is out of date or another store; --degraded starts that"));
  }
  if (!creates) return absl::OkStatus();
  if (!hung_.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(hung_.front(), " ", WhyUnresponsive(hung_.front()),
                     ", and the other directories are empty: repair it, or ",
                     "leave it out to create a new, empty store"));
  }
  const std::vector<std::string> others = FindOthers();
  for (const mirror::HostDisk& disk : record_.disks) {
    const bool unmounted = mirror::IsMountMissing(disk.location, mounts_.Locate(disk.path));
    if (!absl::c_linear_search(others, disk.path) && !(disk.in_use && unmounted)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the directories are empty, but their store is also in ", disk.path, ": ",
        unmounted ? "mount and " : "", "specify it. To create a new, empty store instead, run: rm ",
        ShellWord(file_)));
  }
  const std::string fstab = ReadSystemFile("/etc/fstab");
  for (const std::string& directory : directories_) {
    const std::string point = mounts_.FindUnmounted(fstab, directory);
    if (point.empty()) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        directory, " holds no store, and its file system is not mounted on ", point,
        ": mount it. To create a new, empty store without it, remove its line from /etc/fstab"));
  }
  return absl::OkStatus();
}

absl::Status HostMemory::OnEpoch(const mirror::Record& next,
                                 const std::vector<mirror::DiskState>& disks) {
  if (file_.empty()) return absl::OkStatus();
  const mirror::MountTable mounts = ReadMounts();
  mirror::HostRecord record = mirror::PlanHostRecord(next, disks, mounts, mounts.DeviceOf(file_));
  bool may_hang =
      writer_ != nullptr && absl::IsDeadlineExceeded(writer_->Wait(absl::ZeroDuration()));
  for (const mirror::HostDisk& disk : possible_.back().disks) {
    if (record.Find(disk.path) != nullptr) continue;
    may_hang |= disk.shares_device;
    if (IsGiven(disk.path)) record.disks.push_back({.path = disk.path, .location = disk.location});
  }
  const bool required = absl::c_any_of(possible_, [&](const mirror::HostRecord& stored) {
    return mirror::VouchesForDropped(stored, next, disks);
  });
  writer_ = Writer::Start(writer_,
                          [file = file_, content = mirror::EncodeHostRecord(record),
                           obsolete = std::exchange(obsolete_, {})]() -> absl::Status {
                            RETURN_IF_ERROR(ReplaceHostFile(file, content));
                            for (const std::string& other : obsolete)
                              PosixFileSystem().Remove(other).IgnoreError();
                            return absl::OkStatus();
                          });
  const absl::Duration optional_timeout = may_hang ? absl::ZeroDuration() : kOptionalWriteTimeout;
  const absl::Status status = writer_->Wait(required ? kRequiredWriteTimeout : optional_timeout);
  if (status.ok()) possible_.clear();
  if (status.ok() || absl::IsDeadlineExceeded(status)) possible_.push_back(std::move(record));
  if (status.ok() || !required) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("half of the disks or more are out of use, and ", file_, " cannot record that (",
                   status.message(), "): make it writable, or start with --degraded"));
}

}  // namespace ballast::standalone
