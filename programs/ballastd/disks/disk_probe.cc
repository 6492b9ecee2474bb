// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/disks/disk_probe.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <span>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/cli/descriptors.h"
#include "common/cli/disk_arguments.h"
#include "common/cli/stop_signal.h"
#include "common/env/files/file_system.h"
#include "common/env/semaphore.h"
#include "common/mirror/layout.h"
#include "common/mirror/mount_table.h"
#include "common/mirror/record.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/disks/disk_entries.h"
#include "programs/ballastd/process/pending_mounts.h"
#include "programs/ballastd/process/systemd.h"
#include "programs/ballastd/start/start_wait.h"

namespace ballast::standalone {
namespace {

constexpr size_t kPrefetchedEntriesMax = 32;
constexpr uint64_t kPrefetchedBytesMax = MiB(64);
// Linux limits each request to the device's read-ahead size.
constexpr uint64_t kPrefetchStepBytes = KiB(128);

void PrefetchFile(const std::string& path, uint64_t bytes) {
  const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor < 0) return;
  // The rest of a log's last segment is only allocated.
  const off_t hole = lseek(descriptor, 0, SEEK_HOLE);
  if (hole >= 0) bytes = std::min(bytes, static_cast<uint64_t>(hole));
  for (uint64_t at = 0; at < std::min(bytes, kPrefetchedBytesMax); at += kPrefetchStepBytes) {
    posix_fadvise(descriptor, static_cast<off_t>(at), kPrefetchStepBytes, POSIX_FADV_WILLNEED);
  }
  close(descriptor);
}

void Prefetch(const std::string& path, int depth) {
  struct stat info = {};
  if (absl::EndsWith(path, "reserve") || stat(path.c_str(), &info) != 0) return;
  if (S_ISREG(info.st_mode)) PrefetchFile(path, static_cast<uint64_t>(info.st_size));
  if (!S_ISDIR(info.st_mode) || depth == 0 || absl::EndsWith(path, "/log/snapshot")) return;
  auto names = ListOrNone(PosixFileSystem(), path);
  names.resize(std::min(names.size(), kPrefetchedEntriesMax));
  for (const std::string& name : names) Prefetch(JoinPath(path, name), depth - 1);
}

// Brings the small files and the logs that a start reads into the page cache. The probes do so on all disks at
// once; the start takes them one after the other, and would add up their seeks. Changes nothing, and ignores errors.
void PrefetchDisk(const std::string& disk) {
  Prefetch(JoinPath(disk, "mirror"), 0);
  Prefetch(JoinPath(disk, "security"), 1);
  Prefetch(JoinPath(disk, "chunkserver"), 1);
  Prefetch(JoinPath(disk, "shardctl"), 3);
  Prefetch(JoinPath(disk, "master"), 3);
}

// Waiting is counted in slices, so that a pause of the process does not count against a disk.
constexpr int kProbeSliceMs = 100;
// If most disks are late, they are more likely to be spinning up than broken.
constexpr absl::Duration kMostDisksTimeout = absl::Minutes(1);
constexpr absl::Duration kMountPollInterval = absl::Milliseconds(500);
constexpr int kLinksMax = 40;
constexpr char kHungVariable[] = "BALLASTD_HUNG_FILES";

std::string NormalPath(const std::filesystem::path& path) {
  std::error_code error;
  std::string normal = std::filesystem::absolute(path, error).lexically_normal().string();
  if (normal.size() > 1 && normal.back() == '/') normal.pop_back();
  return normal;
}

// Replaces the first link in `path`, without looking at what follows it. False if there is none.
bool ResolveFirstLink(std::string& path) {
  std::filesystem::path prefix;
  for (const std::filesystem::path& name : std::filesystem::path(path)) {
    prefix /= name;
    std::error_code error;
    const std::filesystem::path target = std::filesystem::read_symlink(prefix, error);
    if (error) continue;
    path =
        NormalPath((prefix.parent_path() / target).string() + path.substr(prefix.string().size()));
    return true;
  }
  return false;
}

void TouchFile(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return;
  std::array<char, PIPE_BUF> data = {};
  for (ssize_t bytes = 1; bytes > 0;) bytes = read(file, data.data(), data.size());
  (void)fdatasync(file);
  close(file);
}

// False if there was nothing to wait for.
bool AwaitMount(const std::string& path) {
  const std::string point = FindPendingMount(path);
  if (point.empty()) return false;
  while (FindPendingMount(path) == point) Semaphore().WaitFor(kMountPollInterval);
  return true;
}

std::string DescribeWait(const std::vector<std::string>& directories) {
  std::vector<std::string> silent;
  std::set<std::string> points;
  for (const std::string& directory : directories) {
    if (const std::string point = FindPendingMount(directory); point.empty()) {
      silent.push_back(directory);
    } else {
      points.insert(point);
    }
  }
  std::string text = silent.empty() ? "" : "no response from " + absl::StrJoin(silent, ", ");
  if (points.empty()) return text;
  return absl::StrCat(text, text.empty() ? "" : "; ", "nothing is mounted on ",
                      absl::StrJoin(points, ", "),
                      ", although /etc/fstab or an enabled mount unit names it");
}

// Any step may hang, so each better version of the path is sent at once, in PIPE_BUF bytes.
[[noreturn]] void RunProbeChild(const std::string& given, const std::string& hung_file, int pipe) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_NAME, "ballast-probe");
  for (const int standard : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) close(standard);
  std::string path = NormalPath(given);
  for (int links = 0; links < kLinksMax && (ResolveFirstLink(path) || AwaitMount(path)); ++links) {
    std::string message = path;
    message.resize(PIPE_BUF);
    WriteAll(pipe, message);
  }
  const std::string directory = backup::StoreDirectory(given);
  TouchDisk(directory);
  TouchFile(JoinPath(directory, backup::kAddedDisksName));
  if (!hung_file.empty()) TouchFile(hung_file);
  PrefetchDisk(directory);
  _exit(0);
}

}  // namespace

void TouchDisk(const std::string& directory) {
  FileSystem& fs = PosixFileSystem();
  fs.Space(directory).IgnoreError();
  fs.List(directory).IgnoreError();
  mirror::ReadRecord(fs, directory).IgnoreError();
  int file = open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (file >= 0) {
    WriteAll(file, "probe");
  } else {
    file = open(JoinPath(directory, mirror::kRecordName).c_str(), O_RDONLY | O_CLOEXEC);
  }
  if (file < 0) return;
  (void)fdatasync(file);
  close(file);
}

// Without a process or a descriptor for it, the directory counts as responding.
void DiskProbe::Start(const std::string& directory) {
  Child& child = children_.emplace_back();
  child.given = directory;
  child.path = NormalPath(directory);
  for (size_t i = 0; i + 2 < inherited_.size(); i += 3) {
    if (inherited_[i] != directory) continue;
    child.path = inherited_[i + 1];
    child.hung_file = inherited_[i + 2];
    child.late = true;
  }
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return;
  child.pid = fork();
  if (child.pid == 0) RunProbeChild(directory, child.hung_file, ends[1]);
  close(ends[1]);
  if (OwnedDescriptor reading(ends[0]); child.pid > 0) child.pipe = std::move(reading);
}

absl::Status DiskProbe::Await() {
  // A directory that has had its time is not waited for again.
  const auto awaited = [](const Child& child) { return !child.responded() && !child.late; };
  absl::Duration silence;
  while (absl::c_any_of(children_, awaited)) {
    if (IsStopSignalPending()) return absl::CancelledError("stopped");
    const bool any_disk =
        std::ranges::any_of(std::span(children_).first(disks_), &Child::responded);
    const bool half =
        2 * std::ranges::count_if(children_, &Child::responded) >= std::ssize(children_);
    if (any_disk && silence >= (half ? kDiskProbeTimeout : kMostDisksTimeout)) break;
    if (silence == kDiskProbeTimeout) {
      LogWarning("ballastd.waits", {{"why", DescribeWait(hung())}});
    }
    if (silence % absl::Seconds(1) == absl::Milliseconds(5 * kProbeSliceMs)) {
      NotifyProgress("Waiting: " + DescribeWait(hung()));
    }
    silence = Receive() ? absl::ZeroDuration() : silence + absl::Milliseconds(kProbeSliceMs);
  }
  for (Child& child : children_) child.late = true;
  NotifyProgress("Starting");
  return absl::OkStatus();
}

bool DiskProbe::Receive() {
  std::vector<pollfd> pipes;
  pipes.reserve(children_.size());
  for (const Child& child : children_) {
    pipes.push_back({child.hung_file.empty() ? child.pipe.get() : -1, POLLIN, 0});
  }
  if (poll(pipes.data(), pipes.size(), kProbeSliceMs) <= 0) return false;
  for (size_t i = 0; i < pipes.size(); ++i) {
    if (pipes[i].revents == 0) continue;
    Child& child = children_[i];
    std::array<char, PIPE_BUF + 1> message = {};
    if (read(child.pipe.get(), message.data(), PIPE_BUF) > 0) {
      child.path = message.data();
      continue;
    }
    child.pipe = OwnedDescriptor();
    waitpid(child.pid, nullptr, 0);
  }
  return true;
}

absl::Status DiskProbe::Run(std::vector<std::string>& disks, std::vector<std::string>& metadata) {
  if (const char* const value = std::getenv(kHungVariable)) {
    inherited_ = absl::StrSplit(value, '\n');
    unsetenv(kHungVariable);
  }
  disks_ = disks.size();
  if (auto expanded = ExpandDisks(metadata, IsExistingDisk); expanded.ok()) {
    metadata = *std::move(expanded);
  }
  for (const std::string& disk : disks) Start(disk);
  for (const std::string& directory : metadata) {
    if (directory != "none") Start(directory);
  }
  RETURN_IF_ERROR(Await());

  std::set<std::string> places;
  std::set<std::string> listed;
  for (const Child& child : children_) {
    if (!child.responded()) continue;
    FileSystem& fs = PosixFileSystem();
    const std::string directory = backup::StoreDirectory(child.given);
    for (const auto& added : backup::ReadAddedDisks(fs, {directory})) listed.insert(added.second);
    const auto stored = mirror::ReadRecord(fs, directory).value_or(mirror::StoredRecord());
    for (const mirror::Place& place : stored.record.places) {
      places.insert(place.path);
      if (place.use != mirror::Use::kData) listed.insert(place.path);
    }
  }
  for (Child& child : children_) {
    const std::string nested = JoinPath(child.path, backup::kNestedStoreName);
    if (places.contains(nested) && !places.contains(child.path)) child.path = nested;
    listed.erase(child.path);
  }
  for (const std::string& directory : listed) Start(directory);
  RETURN_IF_ERROR(Await());

  std::erase_if(disks, [&](const std::string& disk) { return FindHung(disk) != nullptr; });
  for (std::string& directory : metadata) {
    if (const Child* const child = FindHung(directory)) directory = child->path;
  }
  return absl::OkStatus();
}

const DiskProbe::Child* DiskProbe::FindHung(const std::string& path) const {
  for (const Child& child : children_) {
    if (!child.responded() && (child.given == path || child.path == path)) return &child;
  }
  return nullptr;
}

std::vector<std::string> DiskProbe::hung() const {
  std::vector<std::string> paths;
  for (const Child& child : children_) {
    if (!child.responded()) paths.push_back(child.path);
  }
  return paths;
}

std::vector<std::string> DiskProbe::responding() const {
  std::vector<std::string> paths;
  for (const Child& child : children_) {
    if (child.responded()) paths.push_back(child.path);
  }
  return paths;
}

std::string DiskProbe::DirectoryOf(const std::string& file) const {
  const std::string path = NormalPath(file);
  std::string directory;
  size_t longest = 0;
  for (const Child& child : children_) {
    for (const std::string& name : {child.path, NormalPath(child.given)}) {
      if (name.size() <= longest || !mirror::IsWithin(path, name)) continue;
      longest = name.size();
      directory = child.path;
    }
  }
  return directory;
}

bool DiskProbe::HasDiskBesides(const HungFiles& files) const {
  return std::ranges::any_of(std::span(children_).first(disks_), [&](const Child& child) {
    return child.responded() && !files.contains(child.path);
  });
}

std::string DiskProbe::VariableForRestart(const HungFiles& files) const {
  std::string text = absl::StrCat(kHungVariable, "=");
  for (const Child& child : children_) {
    const auto found = files.find(child.path);
    if (found == files.end() && child.responded()) continue;
    const std::string& file = found == files.end() ? child.hung_file : found->second;
    absl::StrAppend(&text, child.given, "\n", child.path, "\n", file.empty() ? child.path : file,
                    "\n");
  }
  return text;
}

bool DiskProbe::StillHangs(const std::string& path) const {
  const Child* const child = FindHung(path);
  return child != nullptr && waitpid(child->pid, nullptr, WNOHANG) == 0;
}

}  // namespace ballast::standalone
