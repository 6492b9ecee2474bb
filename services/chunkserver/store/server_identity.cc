// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/store/server_identity.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/files/private_files.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

// Releases without an index drop this line when they start.
constexpr absl::string_view kKeepsIndexLine = "keeps_index 1";
constexpr absl::string_view kEpochTitle = "ballast boot epoch, format 1\n";
constexpr uint64_t kSmallFileBytesMax = KiB(4);
// 65536 shards with 20 bytes each, and the frame.
constexpr uint64_t kFenceFileBytesMax = MiB(2);

std::string IdentityPath(const std::string& folder) { return JoinPath(folder, "identity"); }
std::string EpochPath(const std::string& folder) { return JoinPath(folder, "boot_epoch"); }
std::string FencesPath(const std::string& folder) { return JoinPath(folder, "fences"); }
std::string LockPath(const std::string& folder) { return JoinPath(folder, "lock"); }

std::string EpochContent(uint64_t epoch) {
  return SealText(absl::StrCat(kEpochTitle, "boot_epoch ", epoch, "\n", kKeepsIndexLine, "\n"));
}

std::string IdentityTitle(int format) {
  return absl::StrCat("ballast chunk server, format ", format, "\n");
}

// 1 if it has no known title.
int IdentityFormatOf(absl::string_view content) {
  int format = std::to_underlying(DirectoryFormat::kLinks);
  while (format > 1 && !absl::StartsWith(content, IdentityTitle(format))) --format;
  return format;
}

// OK if the folder holds nothing but what an interrupted format can have left.
absl::Status CheckFormattable(FileSystem& fs, const std::string& folder) {
  static constexpr std::array<absl::string_view, 8> kOwn = {
      "chunks", "staging", "quarantine",     "boot_epoch",
      "fences", "lock",    "boot_epoch.tmp", "fences.tmp"};
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  for (const std::string& name : names) {
    if (name == "identity") {
      return absl::AlreadyExistsError(absl::StrCat(folder, " is already formatted"));
    }
    if (!std::ranges::contains(kOwn, absl::string_view(name)) && name != kClosedMarker &&
        !absl::StartsWith(name, "identity.")) {
      return absl::FailedPreconditionError(
          absl::StrCat(folder, " is not empty: it contains ", name));
    }
  }
  return absl::OkStatus();
}

// Some copying tools omit them. In case one was not empty, the index is rebuilt from the files.
absl::Status RestoreEmptyDirectories(FileSystem& fs, const std::string& folder) {
  const StoreLayout layout(folder);
  for (const std::string& path :
       {layout.ChunksFolder(), layout.StagingFolder(), layout.QuarantineFolder()}) {
    if (fs.Exists(path).value_or(true)) continue;
    RETURN_IF_ERROR(RemoveIndexFile(fs, folder));
    RETURN_IF_ERROR(fs.CreateDir(path));
    RETURN_IF_ERROR(fs.SyncDir(folder));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status FormatFolder(FileSystem& fs, const std::string& folder, absl::string_view cluster_id,
                          absl::string_view server_id) {
  if (!IsUuid(cluster_id) || !IsUuid(server_id)) {
    return InvalidArgument("cluster id and server id must be UUIDs in lower case");
  }
  RETURN_IF_ERROR(fs.CreateDir(folder));
  RETURN_IF_ERROR(CheckFormattable(fs, folder));
  ASSIGN_OR_RETURN(const std::unique_ptr<FileLock> lock, fs.Lock(LockPath(folder)));
  RETURN_IF_ERROR(fs.SyncDir(ParentPath(folder)));
  const StoreLayout layout(folder);
  RETURN_IF_ERROR(fs.CreateDir(layout.ChunksFolder()));
  RETURN_IF_ERROR(fs.CreateDir(layout.StagingFolder()));
  RETURN_IF_ERROR(fs.CreateDir(layout.QuarantineFolder()));
  RETURN_IF_ERROR(WriteFileAtomically(fs, EpochPath(folder), EpochContent(0)));
  RETURN_IF_ERROR(WriteFileAtomically(fs, FencesPath(folder), FenceTable().Encode()));
  RETURN_IF_ERROR(MarkClosed(fs, folder));  // syncs the directory
  return WriteFileAtomically(fs, IdentityPath(folder),
                             SealText(absl::StrCat(IdentityTitle(1), "server_id ", server_id,
                                                   "\ncluster_id ", cluster_id, "\n")));
}

absl::Status RaiseDirectoryFormat(FileSystem& fs, const std::string& folder,
                                  DirectoryFormat format) {
  const std::string path = IdentityPath(folder);
  ASSIGN_OR_RETURN(const std::string content, ReadFile(fs, path, kSmallFileBytesMax));
  const int present = IdentityFormatOf(content);
  if (present >= std::to_underlying(format)) {
    return fs.SyncDir(folder);  // an earlier attempt may have failed after its rename
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> lines,
                   UnsealText(path, IdentityTitle(present), content));
  std::string body = IdentityTitle(std::to_underlying(format));
  for (const std::string& line : lines) {
    absl::StrAppend(&body, line, "\n");
  }
  return WriteFileAtomically(fs, path, SealText(body));
}

absl::StatusOr<std::unique_ptr<ServerIdentity>> ServerIdentity::Open(FileSystem& fs,
                                                                     const std::string& folder) {
  ASSIGN_OR_RETURN(const bool formatted, fs.Exists(IdentityPath(folder)));
  if (!formatted) {
    return absl::NotFoundError(
        absl::StrCat(folder, " is not formatted; initialize it with: chunkserver format"));
  }
  std::unique_ptr<ServerIdentity> identity(new ServerIdentity(fs, folder));
  ASSIGN_OR_RETURN(identity->lock_, fs.Lock(LockPath(folder)));
  RETURN_IF_ERROR(identity->Read());
  RETURN_IF_ERROR(RestoreEmptyDirectories(fs, folder));
  if (!identity->index_kept_) RETURN_IF_ERROR(RemoveIndexFile(fs, folder));
  identity->reserve_ = std::make_unique<DiskReserve>(fs, JoinPath(folder, "reserve"));
  const uint64_t epoch = ++identity->boot_epoch_;
  RETURN_IF_ERROR(identity->WriteRecord(EpochPath(folder), EpochContent(epoch)));
  return identity;
}

ServerIdentity::Stored ServerIdentity::Peek(FileSystem& fs, const std::string& folder) {
  ServerIdentity stored(fs, folder);
  stored.Read().IgnoreError();
  return {stored.server_id_, stored.cluster_id_, stored.boot_epoch()};
}

absl::Status ServerIdentity::CheckFolder() const {
  absl::MutexLock lock(&epoch_mu_);
  return CheckFolderLocked();
}

absl::Status ServerIdentity::CheckFolderLocked() const {
  ServerIdentity there(fs_, folder_);
  const absl::Status read = there.Read();
  if (absl::IsNotFound(read)) {
    return absl::NotFoundError(
        absl::StrCat("the directory ", folder_, " is missing: was it unmounted or moved?"));
  }
  RETURN_IF_ERROR(read);
  if (there.server_id_ != server_id_ || there.cluster_id_ != cluster_id_) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the directory ", folder_, " belongs to chunk server ", there.server_id_, " now"));
  }
  if (there.boot_epoch() != boot_epoch()) {
    return absl::AbortedError(absl::StrCat("the directory ", folder_,
                                           " has since been used by another process: boot ",
                                           there.boot_epoch(), ", this is boot ", boot_epoch()));
  }
  return absl::OkStatus();
}

absl::Status ServerIdentity::RaiseBootEpoch(uint64_t taken) {
  absl::MutexLock lock(&epoch_mu_);
  RETURN_IF_ERROR(CheckFolderLocked());
  const uint64_t epoch = std::max(boot_epoch(), taken) + 1;
  RETURN_IF_ERROR(WriteRecord(EpochPath(folder_), EpochContent(epoch)));
  boot_epoch_ = epoch;
  return absl::OkStatus();
}

absl::Status ServerIdentity::Read() {
  const std::string path = IdentityPath(folder_);
  ASSIGN_OR_RETURN(const std::string content, ReadFile(fs_, path, kSmallFileBytesMax));
  ASSIGN_OR_RETURN(const std::vector<std::string> lines,
                   UnsealText(path, IdentityTitle(IdentityFormatOf(content)), content));
  for (const std::string& line : lines) {
    absl::string_view value = line;
    if (absl::ConsumePrefix(&value, "server_id ")) {
      server_id_ = std::string(value);
    } else if (absl::ConsumePrefix(&value, "cluster_id ")) {
      cluster_id_ = std::string(value);
    }
  }
  const std::string epoch_path = EpochPath(folder_);
  ASSIGN_OR_RETURN(const std::string epoch, ReadFile(fs_, epoch_path, kSmallFileBytesMax));
  ASSIGN_OR_RETURN(const std::vector<std::string> epoch_lines,
                   UnsealText(epoch_path, kEpochTitle, epoch));
  uint64_t boot_epoch = 0;
  absl::string_view number = epoch_lines.empty() ? "" : absl::string_view(epoch_lines.front());
  if (!IsUuid(server_id_) || !IsUuid(cluster_id_) || !absl::ConsumePrefix(&number, "boot_epoch ") ||
      !absl::SimpleAtoi(number, &boot_epoch)) {
    return absl::DataLossError(absl::StrCat(folder_, ": identity or boot_epoch is incomplete"));
  }
  boot_epoch_ = boot_epoch;
  index_kept_ = epoch_lines.back() == kKeepsIndexLine;
  return absl::OkStatus();
}

absl::StatusOr<FenceTable> ServerIdentity::LoadFences() const {
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(fs_, FencesPath(folder_), kFenceFileBytesMax));
  absl::StatusOr<FenceTable> fences = FenceTable::Decode(bytes);
  if (!fences.ok()) {
    return absl::DataLossError(absl::StrCat(FencesPath(folder_), ": ", fences.status().message()));
  }
  return fences;
}

absl::Status ServerIdentity::StoreFences(absl::string_view encoded) {
  if (const absl::Status there = CheckFolder();
      !absl::IsDataLoss(there) && !absl::IsUnavailable(there)) {
    RETURN_IF_ERROR(there);  // what lies at this path now is not what the next start will read
  }
  return WriteRecord(FencesPath(folder_), encoded);
}

absl::Status ServerIdentity::WriteRecord(const std::string& path, absl::string_view content) {
  absl::MutexLock lock(&reserve_mu_);
  // The old file stays until the new one is whole.
  const uint64_t needed = content.size() + KiB(16);
  const uint64_t kept = std::max({reserve_->bytes(), 2 * needed, KiB(64)});
  const absl::Status written =
      reserve_->Spend(needed, [&] { return WriteFileAtomically(fs_, path, content); });
  reserve_->Fill(kept, 0);
  return written;
}

std::string SealText(absl::string_view body) {
  return absl::StrCat(body, "crc32c ", absl::StrFormat("%08x", ComputeCrc32c(body).value), "\n");
}

absl::StatusOr<std::vector<std::string>> UnsealText(absl::string_view path, absl::string_view title,
                                                    absl::string_view content) {
  const size_t seal_at = content.rfind("crc32c ");
  if (!absl::StartsWith(content, title) || seal_at == absl::string_view::npos ||
      SealText(content.substr(0, seal_at)) != content) {
    return absl::DataLossError(absl::StrCat(path, " is damaged"));
  }
  const absl::string_view body = content.substr(title.size(), seal_at - title.size());
  return std::vector<std::string>(absl::StrSplit(body, '\n', absl::SkipEmpty()));
}

}  // namespace ballast::chunkserver
