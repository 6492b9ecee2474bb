// SPDX-License-Identifier: Apache-2.0
#include "programs/ballastd/hold/hold_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <fstream>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/private_files.h"
#include "services/chunkserver/core/container_format.h"
#include "services/chunkserver/store/container_file.h"
#include "services/chunkserver/store/server_identity.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::hold {
namespace {

// A snapshot or an image of a disk equals its original in every byte, so only the machine that runs it
// differs. A machine is known by the permanent addresses of its network adapters
// (programs/ballastd/FORMATS.md#restore). Both functions ignore errors.

using Addresses = std::set<std::string>;

Addresses PermanentAddresses() {
  constexpr char kAdapters[] = "/sys/class/net";
  FileSystem& fs = PosixFileSystem();
  Addresses addresses;
  for (const std::string& name : ListOrNone(fs, kAdapters)) {
    const std::string adapter = JoinPath(kAdapters, name);
    std::string kind;
    std::string address;
    std::ifstream(JoinPath(adapter, "addr_assign_type")) >> kind;
    std::ifstream(JoinPath(adapter, "address")) >> address;
    if (kind == "0" && !address.empty() && fs.Exists(JoinPath(adapter, "device")).value_or(false))
      addresses.insert(address);
  }
  return addresses;
}

Addresses MarkedAddresses(const std::string& path) {
  return absl::StrSplit(ReadFile(PosixFileSystem(), path, KiB(64)).value_or(""), '\n',
                        absl::SkipEmpty());
}

// Records this machine in the file `path`, unless it has no such adapter, as in most containers.
void RenewHardwareMark(const std::string& path) {
  const Addresses own = PermanentAddresses();
  if (own.empty() || own == MarkedAddresses(path)) return;
  // Or a full disk would count as a copy at every start.
  if (!WriteFileAtomically(PosixFileSystem(), path, absl::StrJoin(own, "\n") + "\n").ok())
    PosixFileSystem().Remove(path).IgnoreError();
}

// Whether this machine has adapters, and none of those that the file names.
bool IsMarkOfOtherHardware(const std::string& path) {
  const Addresses own = PermanentAddresses();
  const Addresses marked = MarkedAddresses(path);
  return !own.empty() && !marked.empty() &&
         absl::c_none_of(own, [&](const std::string& one) { return marked.contains(one); });
}

constexpr char kActiveName[] = "active";
constexpr char kRunMarkPath[] = "chunkserver/lock";
constexpr char kStartMarkPath[] = "chunkserver/origin";
constexpr char kHardwareMarkPath[] = "chunkserver/hardware";

bool IsHexName(const std::string& name, size_t digits = 16) {
  return name.size() == digits && name.find_first_not_of("0123456789abcdef") == std::string::npos;
}

absl::StatusOr<std::vector<std::string>> ListHexNames(const std::string& path, size_t digits = 16) {
  auto names = PosixFileSystem().List(path);
  if (absl::IsNotFound(names.status())) return std::vector<std::string>();
  if (names.ok()) std::erase_if(*names, [&](const auto& name) { return !IsHexName(name, digits); });
  return names;
}

uint64_t Nanoseconds(const struct statx_timestamp& time) {
  return static_cast<uint64_t>(time.tv_sec) * 1'000'000'000 + time.tv_nsec;
}

std::string OpenMarkPath(const std::string& host, const std::string& name) {
  return JoinPath(host, "hold-" + name);
}

RunMark ReadMark(const std::string& path) {
  const auto recorded = DecodeIdentity(ReadFile(PosixFileSystem(), path, KiB(1)).value_or(""));
  const auto found = IdentityOf(path);
  struct stat info = {};
  if (!recorded.has_value() || !found.ok() || stat(path.c_str(), &info) != 0) return RunMark::kNone;
  // Writing the mark has advanced the change time, together with the modification time.
  if (found->born_ns == 0 && info.st_ctime == info.st_mtime) return RunMark::kOwn;
  return JudgeOrigin(*recorded, *found) == Origin::kCopy ? RunMark::kCopied : RunMark::kOwn;
}

// A chunk server is formatted only in an empty directory.
bool HasChunkServer(const std::string& directory) {
  return PosixFileSystem().Exists(JoinPath(directory, "chunkserver/identity")).value_or(false);
}

// A new file each time, so that a copy is also found when it is written over the original.
absl::Status ReplaceMark(FileSystem& fs, const std::string& path) {
  const std::string next = path + ".tmp";
  fs.Remove(next).IgnoreError();
  ASSIGN_OR_RETURN(const auto file, fs.Open(next, OpenMode::kCreate));
  ASSIGN_OR_RETURN(const FileIdentity identity, IdentityOf(next));
  RETURN_IF_ERROR(file->WriteAt(0, EncodeIdentity(identity)));
  RETURN_IF_ERROR(file->Sync());
  return fs.Rename(next, path);
}

constexpr char kManifestTitle[] = "ballast file hold, format 1\n";

bool DecodeFile(absl::string_view text, Manifest::Files& files) {
  const std::pair<std::string, std::string> entry = absl::StrSplit(text, absl::MaxSplits(' ', 1));
  const std::string enclosed = absl::StrCat("/", entry.second, "/");
  return !absl::StrContains(enclosed, "//") && !absl::StrContains(enclosed, "/../") &&
         absl::SimpleAtoi(entry.first, &files[entry.second]);
}

bool DecodeLine(absl::string_view line, Manifest& manifest) {
  if (absl::ConsumePrefix(&line, "saved ")) return DecodeFile(line, manifest.saved);
  if (absl::ConsumePrefix(&line, "kept ")) return DecodeFile(line, manifest.kept);
  return absl::ConsumePrefix(&line, "directories ") &&
         absl::SimpleAtoi(line, &manifest.directories);
}

}  // namespace

std::string HoldName(uint64_t id) { return absl::StrFormat("%016x", id); }

std::string HoldPath(const std::string& directory, const std::string& name) {
  return JoinPath(JoinPath(directory, kHoldsName), name);
}

std::vector<std::string> ReadActiveHolds(const std::string& directory) {
  std::vector<std::string> names = absl::StrSplit(
      ReadFile(PosixFileSystem(), HoldPath(directory, kActiveName), KiB(4)).value_or(""), '\n');
  std::erase_if(names, [](const std::string& name) { return !IsHexName(name); });
  return names;
}

absl::Status WriteActiveHolds(const std::string& directory, const std::vector<std::string>& names) {
  FileSystem& fs = PosixFileSystem();
  const std::string path = HoldPath(directory, kActiveName);
  if (!names.empty()) return WriteFileAtomically(fs, path, absl::StrJoin(names, "\n") + "\n");
  // The file stays, so that a later rsync without --delete overwrites the list in an earlier copy.
  const absl::StatusOr<uint64_t> bytes = fs.FileSize(path);
  if (absl::IsNotFound(bytes.status()) || bytes.value_or(1) == 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  RETURN_IF_ERROR(file->Truncate(0));
  return file->Sync();
}

absl::Status DiscardHolds(const std::string& directory) {
  RETURN_IF_ERROR(WriteActiveHolds(directory, {}));
  ASSIGN_OR_RETURN(const auto names, ListHexNames(JoinPath(directory, kHoldsName)));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(RemoveTree(PosixFileSystem(), HoldPath(directory, name)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ListDataFiles(const std::string& directory) {
  constexpr char kChunks[] = "chunkserver/chunks";
  ASSIGN_OR_RETURN(auto parents, ListHexNames(JoinPath(directory, kChunks), 2));
  for (std::string& parent : parents) parent = JoinPath(kChunks, parent);
  parents.emplace_back(kContainersPath);
  std::vector<std::string> paths;
  for (const std::string& parent : parents) {
    ASSIGN_OR_RETURN(const auto names, ListHexNames(JoinPath(directory, parent)));
    for (const std::string& name : names) paths.push_back(JoinPath(parent, name));
  }
  return paths;
}

absl::Status CreateDirectories(const std::string& path) {
  absl::Status created = PosixFileSystem().CreateDir(path);
  if (!absl::IsNotFound(created) || ParentPath(path) == path) return created;
  RETURN_IF_ERROR(CreateDirectories(ParentPath(path)));
  return PosixFileSystem().CreateDir(path);
}

absl::StatusOr<FileIdentity> IdentityOf(const std::string& path) {
  struct statx info = {};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &info) != 0) {
    return absl::ErrnoToStatus(errno, "stat " + path);
  }
  return FileIdentity{
      .inode = info.stx_ino,
      .born_ns = (info.stx_mask & STATX_BTIME) != 0 ? Nanoseconds(info.stx_btime) : 0,
      .changed_ns = Nanoseconds(info.stx_ctime)};
}

void MarkRunning(const std::string& directory, bool running) {
  const std::string path = JoinPath(directory, kRunMarkPath);
  const auto file = PosixFileSystem().Open(path, OpenMode::kReadWrite);
  const auto identity = IdentityOf(path);
  if (file.ok() && (*file)->Truncate(0).ok() && running && identity.ok()) {
    (*file)->WriteAt(0, EncodeIdentity(*identity)).IgnoreError();
  }
}

RunMark ReadRunMark(const std::string& directory) {
  return ReadMark(JoinPath(directory, kRunMarkPath));
}

void RenewStartMark(const std::string& directory) {
  if (!HasChunkServer(directory)) return;
  FileSystem& fs = PosixFileSystem();
  const std::string path = JoinPath(directory, kStartMarkPath);
  RenewHardwareMark(JoinPath(directory, kHardwareMarkPath));
  // Or a full disk would end the sessions at every start.
  if (!ReplaceMark(fs, path).ok() && HasLostStartMark(directory)) fs.Remove(path).IgnoreError();
  fs.SyncDir(ParentPath(path)).IgnoreError();
}

void ClearStartMark(const std::string& directory) {
  if (!HasChunkServer(directory)) return;
  FileSystem& fs = PosixFileSystem();
  const std::string path = JoinPath(directory, kStartMarkPath);
  const auto file = fs.Open(path, OpenMode::kCreate);
  if (file.ok() && (*file)->Truncate(0).ok()) (*file)->Sync().IgnoreError();
  fs.SyncDir(ParentPath(path)).IgnoreError();
}

bool HasLostStartMark(const std::string& directory) {
  const std::string path = JoinPath(directory, kStartMarkPath);
  return IsMarkOfOtherHardware(JoinPath(directory, kHardwareMarkPath)) ||
         (PosixFileSystem().Exists(path).value_or(false) && ReadMark(path) != RunMark::kOwn);
}

absl::StatusOr<std::unique_ptr<FileLock>> MarkOpen(const std::string& host,
                                                   const std::string& name) {
  if (host.empty()) return std::unique_ptr<FileLock>();
  FileSystem& fs = PosixFileSystem();
  const std::string path = OpenMarkPath(host, name);
  ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, fs.Lock(path));
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const FileIdentity identity, IdentityOf(path));
  RETURN_IF_ERROR(file->WriteAt(0, EncodeIdentity(identity)));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(fs.SyncDir(host));
  return lock;
}

absl::Status MarkEnded(const std::string& host, const std::string& name) {
  FileSystem& fs = PosixFileSystem();
  const std::string path = OpenMarkPath(host, name);
  if (host.empty() || !fs.Exists(path).value_or(false)) return absl::OkStatus();
  RETURN_IF_ERROR(RemoveTree(fs, path));
  return fs.SyncDir(host);
}

// A backup of the whole machine has a copy of the mark, which does not count.
bool WasInterrupted(const std::string& host, const std::string& name) {
  const std::string path = OpenMarkPath(host, name);
  return !host.empty() && ReadMark(path) == RunMark::kOwn && PosixFileSystem().Lock(path).ok();
}

std::string EncodeIdentity(const FileIdentity& identity) {
  return absl::StrCat("origin ", identity.inode, " ", identity.born_ns, " ", identity.changed_ns,
                      "\n");
}

std::optional<FileIdentity> DecodeIdentity(absl::string_view text) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ');
  FileIdentity identity;
  const bool valid = words.size() == 4 && words[0] == "origin" &&
                     absl::SimpleAtoi(words[1], &identity.inode) &&
                     absl::SimpleAtoi(words[2], &identity.born_ns) &&
                     absl::SimpleAtoi(words[3], &identity.changed_ns);
  return valid ? std::optional(identity) : std::nullopt;
}

// No field is enough alone: chown changes the change time, a restore can reuse an inode number, and
// some file systems assign new ones at each mount.
Origin JudgeOrigin(const FileIdentity& recorded, const FileIdentity& found) {
  if (recorded.changed_ns == found.changed_ns) return Origin::kOriginal;
  if (recorded.born_ns != 0 && found.born_ns != 0) {
    return recorded.born_ns == found.born_ns ? Origin::kOriginal : Origin::kCopy;
  }
  return recorded.inode == found.inode ? Origin::kUnknown : Origin::kCopy;
}

std::string EncodeManifest(const Manifest& manifest) {
  std::string text = absl::StrCat(kManifestTitle, EncodeIdentity(manifest.origin), "directories ",
                                  manifest.directories, "\n");
  for (const auto& [path, bytes] : manifest.saved) {
    absl::StrAppend(&text, "saved ", bytes, " ", path, "\n");
  }
  for (const auto& [path, bytes] : manifest.kept) {
    absl::StrAppend(&text, "kept ", bytes, " ", path, "\n");
  }
  return chunkserver::SealText(text);
}

absl::StatusOr<Manifest> DecodeManifest(absl::string_view text) {
  ASSIGN_OR_RETURN(const std::vector<std::string> lines,
                   chunkserver::UnsealText("the manifest", kManifestTitle, text));
  const std::optional<FileIdentity> origin = DecodeIdentity(lines.empty() ? "" : lines.front());
  if (!origin.has_value()) return absl::DataLossError("the manifest has no origin");
  Manifest manifest;
  manifest.origin = *origin;
  for (size_t i = 1; i < lines.size(); ++i) {
    if (!DecodeLine(lines[i], manifest)) return absl::DataLossError("the manifest is invalid");
  }
  return manifest;
}

const FoundHold* ChooseHold(const std::vector<FoundHold>& holds, uint64_t given) {
  const FoundHold* best = nullptr;
  for (const FoundHold& hold : holds) {
    if (hold.chosen) return &hold;
    // Newer metadata on another directory would need the chunks that a rollback sets aside.
    if (hold.continued || hold.copied == 0 || hold.copied < std::min(given, hold.directories)) {
      continue;
    }
    if (best == nullptr || hold.missing_files <= best->missing_files) best = &hold;
  }
  return best;
}

bool IsShortOfSpace(uint64_t capacity_bytes, uint64_t free_bytes, uint64_t kept_bytes) {
  // Above the level at which a disk gets no new chunks.
  const uint64_t low_bytes = std::clamp(capacity_bytes / 16, MiB(64), GiB(4));
  return free_bytes < kFreeBytesMin || (free_bytes < low_bytes && kept_bytes >= MiB(1));
}

namespace {

// Below the second after which writers give up on a disk.
constexpr absl::Duration kPauseMax = absl::Milliseconds(500);
constexpr uint64_t kCopyStepBytes = MiB(1);

class DirectoryCapture {
 public:
  DirectoryCapture(const std::string& directory, const std::string& name, ChangeRecord& record)
      : directory_(directory), target_(HoldPath(directory, name)), record_(record) {}

  absl::Status Prepare() {
    RETURN_IF_ERROR(CheckSpace());
    RETURN_IF_ERROR(RemoveTree(fs_, target_));
    RETURN_IF_ERROR(CreateDirectories(JoinPath(target_, kContainersPath)));
    const std::string origin = JoinPath(target_, kOriginName);
    RETURN_IF_ERROR(WriteFileAtomically(fs_, origin, "\n"));
    ASSIGN_OR_RETURN(manifest_.origin, IdentityOf(origin));
    return absl::OkStatus();
  }

  // Runs while writers wait, so it only links and opens files.
  absl::Status Pin(const std::set<std::string>& appending) {
    for (const char* entry : kSavedEntries) RETURN_IF_ERROR(PinTree(entry));
    for (absl::string_view path : appending) {
      if (absl::ConsumePrefix(&path, JoinPath(directory_, "")) &&
          ParentPath(path) == kContainersPath) {
        RETURN_IF_ERROR(PinTree(std::string(path)));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CopyOpened() {
    for (const auto& [path, file] : std::exchange(opened_, {})) RETURN_IF_ERROR(Copy(path, *file));
    return absl::OkStatus();
  }

  absl::Status WriteManifest(uint64_t directories) {
    manifest_.directories = directories;
    ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListDataFiles(directory_));
    for (const std::string& path : paths) {
      const std::string source = JoinPath(directory_, path);
      // A chunk file is complete when it gets its name, so its length is not worth a seek.
      absl::StatusOr<uint64_t> bytes = 0;
      if (absl::StartsWith(path, kContainersPath)) bytes = fs_.FileSize(source);
      if (record_.IsExcluded(source)) continue;
      RETURN_IF_ERROR(bytes.status());
      if (*bytes != chunkserver::kContainerPrefixBytes) manifest_.kept[path] = *bytes;
    }
    return WriteFileAtomically(fs_, JoinPath(target_, kManifestName), EncodeManifest(manifest_));
  }

 private:
  absl::Status CheckSpace() {
    ASSIGN_OR_RETURN(const SpaceInfo space, fs_.Space(directory_));
    if (space.free_bytes >= kFreeBytesMin) return absl::OkStatus();
    return absl::ResourceExhaustedError(directory_ + " is short of space");
  }

  absl::Status PinTree(const std::string& path) {
    if (absl::EndsWith(path, ".tmp") || absl::StrContains(path, '\n')) return absl::OkStatus();
    const std::string source = JoinPath(directory_, path);
    const std::string target = JoinPath(target_, path);
    struct stat info = {};
    if (stat(source.c_str(), &info) != 0) {
      return errno == ENOENT ? absl::OkStatus() : absl::ErrnoToStatus(errno, "stat " + source);
    }
    if (S_ISDIR(info.st_mode)) {
      RETURN_IF_ERROR(fs_.CreateDir(target));
      ASSIGN_OR_RETURN(const std::vector<std::string> names, fs_.List(source));
      for (const std::string& name : names) RETURN_IF_ERROR(PinTree(JoinPath(path, name)));
    }
    if (!S_ISREG(info.st_mode)) return absl::OkStatus();
    uint64_t& bytes = manifest_.saved[path];
    bytes = mirror::IsReserve(path) ? 0 : static_cast<uint64_t>(info.st_size);
    // Labels are only appended to. A snapshot's file changes only while no manifest lists it.
    const bool in_snapshot = absl::StrContains(path, "/log/snapshot/");
    if ((in_snapshot || absl::StartsWith(path, "chunkserver/labels/")) &&
        link(source.c_str(), target.c_str()) == 0) {
      if (in_snapshot) bytes = 0;
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(opened_[path], fs_.Open(source, OpenMode::kRead));
    return record_.Watch(*opened_[path], bytes);
  }

  absl::Status Copy(const std::string& path, File& source) {
    const uint64_t bytes = manifest_.saved.at(path);
    ASSIGN_OR_RETURN(const auto target, fs_.Open(JoinPath(target_, path), OpenMode::kCreate));
    const std::string zeros(std::min(bytes, kCopyStepBytes), '\0');
    std::string data;
    for (uint64_t offset = 0; offset < bytes; offset += kCopyStepBytes) {
      data = zeros;
      RETURN_IF_ERROR(source.ReadAt(offset, data.size(), data.data()).status());
      if (data == zeros) continue;  // most of a log segment
      RETURN_IF_ERROR(CheckSpace());
      RETURN_IF_ERROR(target->WriteAt(offset, data));
    }
    ASSIGN_OR_RETURN(const auto overwritten, record_.EndWatch(source));
    for (auto it = overwritten.rbegin(); it != overwritten.rend(); ++it) {
      RETURN_IF_ERROR(target->WriteAt(it->offset, it->data));
    }
    RETURN_IF_ERROR(target->Truncate(bytes));
    return target->Sync();
  }

  FileSystem& fs_ = PosixFileSystem();
  const std::string directory_;
  const std::string target_;
  ChangeRecord& record_;
  Manifest manifest_;
  std::map<std::string, std::unique_ptr<File>> opened_;
};

}  // namespace

absl::Status Capture(HoldingFileSystem& fs, const std::vector<std::string>& directories,
                     const std::string& name) {
  const auto record = std::make_shared<ChangeRecord>();
  std::deque<DirectoryCapture> captures;
  for (const std::string& directory : directories) {
    RETURN_IF_ERROR(captures.emplace_back(directory, name, *record).Prepare());
  }
  const auto pin = [&](const std::set<std::string>& appending) -> absl::Status {
    for (DirectoryCapture& capture : captures) RETURN_IF_ERROR(capture.Pin(appending));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(fs.Pause(directories, kPauseMax, record, pin));
  for (DirectoryCapture& capture : captures) RETURN_IF_ERROR(capture.CopyOpened());
  for (DirectoryCapture& capture : captures) {
    RETURN_IF_ERROR(capture.WriteManifest(directories.size()));
  }
  return absl::OkStatus();
}

namespace {

absl::Status SetAside(FileSystem& fs, const std::string& directory, const std::string& path) {
  const std::string source = JoinPath(directory, path);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(source));
  if (!exists) return absl::OkStatus();
  const std::string wanted = JoinPath(JoinPath(directory, kAfterHoldName), path);
  RETURN_IF_ERROR(CreateDirectories(ParentPath(wanted)));
  std::string target = wanted;
  for (int n = 2; fs.Exists(target).value_or(false); ++n) target = absl::StrCat(wanted, ".", n);
  return fs.Rename(source, target);
}

absl::Status PutBack(FileSystem& fs, const std::string& directory, const std::string& hold,
                     const std::string& path) {
  const std::string saved = JoinPath(hold, path);
  const std::string place = JoinPath(directory, path);
  ASSIGN_OR_RETURN(const bool pending, fs.Exists(saved));
  if (!pending) return absl::OkStatus();
  // These two are replaced atomically: a start after a crash finds the other directories by them.
  if (path != mirror::kRecordName && path != "added-disks") {
    RETURN_IF_ERROR(SetAside(fs, directory, path));
  }
  RETURN_IF_ERROR(CreateDirectories(ParentPath(place)));
  return fs.Rename(saved, place);
}

absl::Status PutBackSaved(FileSystem& fs, const std::string& directory, const std::string& hold,
                          const Manifest& manifest) {
  for (const std::string entry : kSavedEntries) {
    const bool existed = absl::c_any_of(manifest.saved, [&](const auto& file) {
      return file.first == entry || absl::StartsWith(file.first, entry + "/");
    });
    RETURN_IF_ERROR(existed ? PutBack(fs, directory, hold, entry) : SetAside(fs, directory, entry));
  }
  for (const auto& [path, bytes] : manifest.saved) {
    if (absl::StartsWith(path, kContainersPath)) {
      RETURN_IF_ERROR(PutBack(fs, directory, hold, path));
    }
    const std::string place = JoinPath(directory, path);
    if (bytes == 0 || fs.FileSize(place).value_or(0) <= bytes) continue;
    ASSIGN_OR_RETURN(const auto file, fs.Open(place, OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->Truncate(bytes));
    RETURN_IF_ERROR(file->Sync());
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RollBack(const std::string& directory, const std::string& name) {
  FileSystem& fs = PosixFileSystem();
  const std::string hold = HoldPath(directory, name);
  ASSIGN_OR_RETURN(const std::string text, ReadFile(fs, JoinPath(hold, kManifestName)));
  ASSIGN_OR_RETURN(const Manifest manifest, DecodeManifest(text));
  RETURN_IF_ERROR(PutBackSaved(fs, directory, hold, manifest));
  RETURN_IF_ERROR(SetAside(fs, directory, "chunkserver/index"));
  std::set<std::string> changed = {directory, JoinPath(directory, "chunkserver")};
  ASSIGN_OR_RETURN(const std::vector<std::string> paths, ListDataFiles(directory));
  const std::string server = JoinPath(directory, "chunkserver");
  const std::string cluster_id = chunkserver::ServerIdentity::Peek(fs, server).cluster_id;
  for (const std::string& path : paths) {
    changed.insert(ParentPath(JoinPath(directory, path)));
    if (manifest.saved.contains(path)) continue;
    if (!manifest.kept.contains(path)) {
      RETURN_IF_ERROR(SetAside(fs, directory, path));
    } else if (const auto id = chunkserver::ParseContainerName(path.substr(path.rfind('/') + 1));
               id.has_value() && absl::StartsWith(path, kContainersPath)) {
      // Chunks that were deleted before the hold may return too, and the masters delete them again.
      RETURN_IF_ERROR(chunkserver::ClearDeletionMarks(fs, server, {cluster_id, *id}));
    }
  }
  for (const std::string& path : changed) {
    if (fs.Exists(path).value_or(true)) RETURN_IF_ERROR(fs.SyncDir(path));
  }
  RETURN_IF_ERROR(WriteFileAtomically(fs, HoldPath(directory, kRolledBackName), name));
  return DiscardHolds(directory);
}

namespace {

constexpr char kHoldAdvice[] =
    "To copy a running store, copy all its directories under one 'ballast hold -- PROGRAM'";

bool Has(const std::string& directory, const std::string& path) {
  return PosixFileSystem().Exists(JoinPath(directory, path)).value_or(false);
}

bool IsActiveIn(const std::string& directory, const std::string& name) {
  return absl::c_linear_search(ReadActiveHolds(directory), name);
}

// The hold to which a start has rolled the directory back, if none has served since.
std::string RolledBackTo(const std::string& directory) {
  return ReadFile(PosixFileSystem(), HoldPath(directory, kRolledBackName)).value_or("");
}

std::string RollbackNote() {
  return absl::StrCat(
      "this copy was made under 'ballast hold', and has the state of the start of that hold; newer "
      "files are in '",
      kAfterHoldName, "' on each disk, which you can delete");
}

// By a release without holds, by the separate programs or by `ballast restore`.
bool WasUsedSince(FileSystem& fs, const std::string& directory, const std::string& hold) {
  const auto then = ReadFile(fs, JoinPath(hold, kBootEpochPath));
  const auto now = ReadFile(fs, JoinPath(directory, kBootEpochPath));
  return (then.ok() && now.ok() && *then != *now) ||
         (Has(directory, "master/identity") && !Has(directory, mirror::kRecordName));
}

void Examine(FileSystem& fs, const std::string& directory, FoundHold& found) {
  const std::string hold = HoldPath(directory, found.id);
  found.chosen |= Has(hold, kChosenName);
  const auto manifest = DecodeManifest(ReadFile(fs, JoinPath(hold, kManifestName)).value_or(""));
  const auto identity = IdentityOf(JoinPath(hold, kOriginName));
  if (!manifest.ok() || !identity.ok()) return;
  const Origin origin = JudgeOrigin(manifest->origin, *identity);
  found.directories = manifest->directories;
  found.doubtful |= origin == Origin::kUnknown;
  found.continued |= origin == Origin::kOriginal || WasUsedSince(fs, directory, hold);
  if (found.continued) return;
  const auto is_saved = [&](const auto& file) {
    const auto bytes = fs.FileSize(JoinPath(hold, file.first));
    return bytes.ok() && *bytes >= file.second;
  };
  if (absl::c_all_of(manifest->saved, is_saved)) ++found.copied;
  for (const auto& [path, wanted] : manifest->kept) {
    const auto bytes = fs.FileSize(JoinPath(directory, path));
    if (!bytes.ok() || (wanted != 0 && *bytes != wanted)) ++found.missing_files;
  }
}

std::vector<FoundHold> FindHolds(FileSystem& fs, const std::vector<std::string>& directories,
                                 const std::string& host) {
  std::vector<FoundHold> holds;
  for (const std::string& directory : directories) {
    for (const std::string& name : ReadActiveHolds(directory)) {
      auto it = absl::c_find_if(holds, [&](const FoundHold& hold) { return hold.id == name; });
      if (it == holds.end()) it = holds.insert(it, {.id = name});
      Examine(fs, directory, *it);
    }
  }
  for (FoundHold& hold : holds) {
    hold.continued |= WasInterrupted(host, hold.id);
    for (const std::string& directory : directories) {
      if (RolledBackTo(directory) == hold.id && !IsActiveIn(directory, hold.id)) ++hold.copied;
    }
  }
  return holds;
}

absl::StatusOr<CopiedStore> RollBackAll(FileSystem& fs, std::vector<std::string> directories,
                                        const FoundHold& hold) {
  // An interrupted rollback of a copy must not spread to a disk of the original.
  std::erase_if(directories, [&](const std::string& one) {
    if (!IsActiveIn(one, hold.id)) return true;
    FoundHold here{.id = hold.id};
    if (hold.chosen) Examine(fs, one, here);
    return here.continued && !here.chosen;
  });
  for (const std::string& directory : directories) {
    const std::string chosen = JoinPath(HoldPath(directory, hold.id), kChosenName);
    if (hold.doubtful && !hold.chosen) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the file system does not show whether this is a copy or the original. For a copy, "
          "create the file ",
          chosen, "; for the original, remove '", kHoldsName, "' from each disk"));
    }
    RETURN_IF_ERROR(WriteFileAtomically(fs, chosen, ""));
  }
  for (const std::string& directory : directories) {
    MarkRunning(directory, /*running=*/false);
    RETURN_IF_ERROR(RollBack(directory, hold.id));
  }
  CopiedStore copy;
  copy.rolled_back = RollbackNote();
  if (hold.missing_files > 0) {
    copy.defect = absl::StrCat("this copy lacks ", hold.missing_files,
                               " of its data files, because copying or the hold ended early");
  }
  return copy;
}

}  // namespace

std::string CopiedStore::DefectNote(std::optional<uint64_t> unreadable_objects) const {
  std::string loss = "objects may be unreadable, and 'ballast fsck' lists them";
  if (unreadable_objects == 0u) {
    loss = "no listed object lacks data, but recent changes may be missing";
  } else if (unreadable_objects == 1u) {
    loss = "1 object is unreadable, and 'ballast fsck' lists it";
  } else if (unreadable_objects.has_value()) {
    loss =
        absl::StrCat(*unreadable_objects, " objects are unreadable, and 'ballast fsck' lists them");
  }
  return absl::StrCat(defect, ": ", loss, ". ", kHoldAdvice);
}

absl::Status CopiedStore::Explain(const absl::Status& failure) const {
  const bool torn =
      absl::IsDataLoss(failure) || absl::IsNotFound(failure) || mirror::LossOf(failure).has_value();
  if (defect.empty() || !torn) return failure;
  return absl::Status(failure.code(), absl::StrCat(defect, ", and the metadata is inconsistent: ",
                                                   failure.message(), ". ", kHoldAdvice));
}

absl::StatusOr<CopiedStore> PrepareCopiedStore(const std::vector<std::string>& directories,
                                               const std::string& host) {
  FileSystem& fs = PosixFileSystem();
  std::vector<std::string> copied;
  for (const std::string& directory : directories) {
    if (ReadRunMark(directory) == RunMark::kCopied) copied.push_back(directory);
  }
  const std::vector<FoundHold> holds = FindHolds(fs, directories, host);
  CopiedStore copy;
  const auto was_rolled_back = [](const std::string& one) { return !RolledBackTo(one).empty(); };
  const auto is_other = [&](const std::string& one) {
    return Has(one, mirror::kRecordName) && !was_rolled_back(one);
  };
  if (absl::c_any_of(directories, was_rolled_back) && absl::c_none_of(directories, is_other)) {
    copy.rolled_back = RollbackNote();
  }
  if (copied.empty() && holds.empty()) return copy;

  std::vector<std::unique_ptr<FileLock>> locks;
  uint64_t given = 0;
  for (const std::string& directory : directories) {
    if (Has(directory, mirror::kRecordName)) ++given;
    auto lock = fs.Lock(JoinPath(directory, "chunkserver/lock"));
    if (absl::IsFailedPrecondition(lock.status())) return CopiedStore();  // the survey says so
    if (lock.ok()) locks.push_back(*std::move(lock));
  }
  if (const FoundHold* const hold = ChooseHold(holds, given)) {
    absl::StatusOr<CopiedStore> done = RollBackAll(fs, directories, *hold);
    if (done.ok()) return done;
    return absl::FailedPreconditionError(absl::StrCat(
        "these files are from the time of a 'ballast hold': ", done.status().message()));
  }
  if (copied.empty()) return copy;
  for (const std::string& directory : directories) {
    if (ReadRunMark(directory) == RunMark::kOwn) continue;
    chunkserver::RemoveIndexFile(fs, JoinPath(directory, "chunkserver")).IgnoreError();
  }
  copy.defect = absl::StrCat(absl::StrJoin(copied, ", "), copied.size() == 1 ? " was" : " were",
                             " copied from a store that had not been stopped, without ",
                             holds.empty() ? "a hold" : "a complete hold");
  return copy;
}

}  // namespace ballast::hold
