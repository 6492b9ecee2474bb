// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/copy_check.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/layout.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/storage/snapshot_store.h"
#include "common/raft/storage/wal.h"
#include "common/raft/storage/wal_format.h"
#include "common/raft/storage/wire_bytes.h"
#include "common/types/error_texts.h"

namespace ballast::mirror {

absl::StatusOr<Finding> InspectDisk(FileSystem& fs, const std::string& disk) {
  Finding finding;
  finding.path = disk;
  absl::StatusOr<StoredRecord> stored = ReadRecord(fs, disk);
  if (absl::IsUnimplemented(stored.status())) return stored.status();
  if (stored.ok()) finding.record = std::move(stored->record);
  for (const char* service : kServices) {
    const auto names = fs.List(JoinPath(disk, service));
    if (absl::IsNotFound(names.status())) continue;
    finding.has_metadata |= !names.ok() || absl::c_linear_search(*names, "log");
    finding.detached |= names.ok() && absl::c_linear_search(*names, kDetachedMarker);
  }
  const std::string master = JoinPath(disk, "master");
  finding.end = ReadLogEnd(fs, master);
  if (!stored.ok() && !fs.Exists(JoinPath(master, kMirroredMarker)).value_or(true)) {
    // Restored from a backup, unless it predates mirroring.
    const absl::StatusOr<MemberIdentity> identity = ReadMemberIdentity(fs, master);
    finding.detached |= identity.ok() && identity->format != kMemberFormatLegacy;
  }
  return finding;
}

absl::Status CheckMember(FileSystem& fs, const std::string& directory) {
  std::set<std::string> verified;
  return CheckMember(fs, directory, verified);
}

absl::Status CheckMember(FileSystem& fs, const std::string& directory,
                         std::set<std::string>& verified) {
  ASSIGN_OR_RETURN(const MemberIdentity identity, ReadMemberIdentity(fs, directory));
  WalReplay replay;
  RETURN_IF_ERROR(Wal::Read(fs, JoinPath(directory, "log/wal"),
                            {.cluster_id = identity.cluster_id, .group = identity.group.value()},
                            &replay));
  const uint64_t needed = replay.log().base_index();
  if (needed == 0) return absl::OkStatus();
  const std::string snapshots = JoinPath(directory, "log/snapshot");
  SnapshotStore store(fs, snapshots, {});
  const absl::StatusOr<std::vector<std::string>> names = fs.List(snapshots);
  if (!names.ok()) return WithDamagedSnapshot(names.status(), directory);
  for (const std::string& name : *names) {
    if (!absl::StartsWith(name, "manifest-") || absl::EndsWith(name, ".tmp")) continue;
    const auto manifest =
        DecodeManifest(ReadFile(fs, JoinPath(snapshots, name), kManifestBytesMax).value_or(""));
    if (!manifest.ok() || manifest->id.index < needed) continue;
    bool intact = true;
    for (const SnapshotFile& image : manifest->files) {
      if (verified.contains(image.name)) continue;
      const bool matches = store.CheckImage(manifest->id, image).ok();
      if (matches && store::IsTableName(image.name)) verified.insert(image.name);
      intact &= matches;
    }
    if (intact) return absl::OkStatus();
  }
  return WithDamagedSnapshot(
      absl::DataLossError(absl::StrCat(snapshots, " has no intact snapshot")), directory);
}

bool IsSalvageable(FileSystem& fs, const std::string& directory) {
  const std::string snapshots = JoinPath(directory, "log/snapshot");
  std::set<std::string> tables;
  for (const std::string& name : ListOrNone(fs, snapshots)) {
    if (!absl::StartsWith(name, "manifest-")) continue;
    const auto manifest =
        DecodeManifest(ReadFile(fs, JoinPath(snapshots, name), kManifestBytesMax).value_or(""));
    if (!manifest.ok()) continue;
    for (const SnapshotFile& file : manifest->files) {
      if (store::IsTableName(file.name) &&
          fs.FileSize(JoinPath(snapshots, file.name)).value_or(0) == file.bytes) {
        tables.insert(file.name);
      }
    }
  }
  return CheckMember(fs, directory, tables).ok();
}

bool LacksFiles(FileSystem& fs, const std::string& directory) {
  return !fs.Exists(JoinPath(directory, "identity")).value_or(true) ||
         ListSegments(fs, directory).empty();
}

absl::Status WithRemedy(const absl::Status& status) {
  // Only damage is a reason to restore; a lack of permissions or resources is not.
  if (status.ok() || absl::IsFailedPrecondition(status) || absl::IsPermissionDenied(status) ||
      absl::IsResourceExhausted(status) || absl::IsUnavailable(status) ||
      IsDeniedFileAccess(status)) {
    return status;
  }
  return MetadataLost(
      absl::StatusCode::kDataLoss,
      absl::StrCat("no disk has an intact copy of the metadata (", status.message(), ")"),
      "; add a disk with another copy, or use 'ballast restore --force'");
}

namespace {

constexpr size_t kCombinationsMax = 256;

using Copies = std::vector<SalvagedFile>;
using Validator = std::function<bool(const std::string&)>;

// The first intact copy; otherwise the combination of the copies' blocks that is intact.
absl::StatusOr<std::string> MergeBlocks(Copies& copies, const Validator& intact) {
  std::string merged;
  for (SalvagedFile& copy : copies) {
    std::string content(copy.ReadAll());
    if (copy.opened().ok() && intact(content)) return content;
    if (content.size() > merged.size()) merged = std::move(content);
  }
  std::vector<std::pair<size_t, std::vector<absl::string_view>>> choices;
  size_t combinations = 1;
  for (size_t at = 0; at < merged.size() && combinations <= kCombinationsMax;
       at += kRepairBlockBytes) {
    std::vector<absl::string_view> versions;
    for (SalvagedFile& copy : copies) {
      const absl::string_view block = copy.Read(at, kRepairBlockBytes);
      if (!block.empty() && !absl::c_linear_search(versions, block)) versions.push_back(block);
    }
    combinations *= versions.size();
    if (versions.size() > 1) choices.emplace_back(at, std::move(versions));
  }
  for (size_t number = 0; number < combinations && combinations <= kCombinationsMax; ++number) {
    size_t digits = number;
    for (const auto& [at, versions] : choices) {
      absl::c_copy(versions[digits % versions.size()], &merged[at]);
      digits /= versions.size();
    }
    if (intact(merged)) return merged;
  }
  return absl::DataLossError("damaged in every copy on this machine");
}

bool EndsWithChecksum(const std::string& content) {
  if (content.size() <= 4) return false;
  ByteReader in(content);
  const Crc32c crc = ComputeCrc32c(in.Raw(content.size() - 4));
  return in.U32() == crc.value;
}

class Repairer {
 public:
  Repairer(FileSystem& fs, const std::vector<std::string>& directories,
           const RepairOptions& options)
      : fs_(fs), directories_(directories), options_(options) {
    result_.copies.resize(directories.size());
  }

  // A file is restored before those that refer to it, and the identity last.
  RepairResult Run() {
    if (options_.gate == nullptr) RestoreSkeleton();
    RepairSnapshots();
    std::set<std::string> segments;
    for (const std::string& directory : directories_) {
      for (std::string& name : ListSegments(fs_, directory)) segments.insert(std::move(name));
    }
    for (const std::string& name : segments) Require(name, Repair(name, Kind::kSegment, nullptr));
    for (const char* name : {"log/voter", "registry"}) {
      Repair(name, Kind::kReplaced, EndsWithChecksum).IgnoreError();  // their readers report it
    }
    Require("identity", Repair("identity", Kind::kReplaced, [](const std::string& text) {
              return !absl::IsDataLoss(DecodeMemberIdentity("", text).status());
            }));
    return result_;
  }

  RepairResult RunOnTable(const std::string& name, const store::TableFile& table) {
    result_.unrepairable = RepairImage(name, table.bytes, table.crc);
    return result_;
  }

 private:
  enum class Kind { kSegment, kImage, kReplaced };

  void Require(const std::string& name, const absl::Status& status) {
    if (absl::IsDataLoss(status)) {
      result_.unrepairable.Update(absl::DataLossError(
          absl::StrCat(JoinPath(directories_.front(), name), ": ", status.message())));
    }
  }

  void RestoreSkeleton() {
    for (size_t i = 0; i < directories_.size(); ++i) {
      for (const char* name : {"", "/log", "/log/wal", "/log/snapshot"}) {
        result_.copies[i].Update(EnsureDirectory(fs_, directories_[i] + name));
        result_.copies[i].Update(fs_.SyncDir(directories_[i] + name));
      }
      result_.copies[i].Update(
          fs_.Open(JoinPath(directories_[i], "log/reserve"), OpenMode::kCreate).status());
    }
  }

  // A snapshot that no copy has intact is left to the log, which knows whether it is needed.
  void RepairSnapshots() {
    std::set<std::string> names;
    for (const std::string& directory : directories_) {
      const auto listed = fs_.List(JoinPath(directory, "log/snapshot"));
      if (listed.ok()) names.insert(listed->begin(), listed->end());
    }
    for (const std::string& name : names) {
      absl::string_view id = name;
      if (!absl::ConsumePrefix(&id, "manifest-") || absl::EndsWith(id, ".tmp")) continue;
      const std::string path = "log/snapshot/" + name;
      Copies copies = Load(path, /*bypass_cache=*/false);
      const auto manifest = DecodeManifest(MergeBlocks(copies, EndsWithChecksum).value_or(""));
      if (!manifest.ok()) continue;
      uint64_t table_bytes = 0;
      for (const SnapshotFile& image : manifest->files) {
        std::string file = absl::StrCat("log/snapshot/image-", id, "-", image.name);
        if (store::IsTableName(image.name)) {
          file = "log/snapshot/" + image.name;
          table_bytes += image.bytes;
          if (options_.gate == nullptr && table_bytes > store::kTableBytesVerifiedAtStart &&
              AllHaveLength(file, image.bytes)) {
            continue;
          }
        }
        RepairImage(file, image.bytes, image.crc).IgnoreError();
      }
      Repair(path, Kind::kReplaced, EndsWithChecksum).IgnoreError();
    }
  }

  absl::Status RepairImage(const std::string& name, uint64_t bytes, Crc32c crc) {
    return Repair(name, Kind::kImage, [&](const std::string& content) {
      return content.size() == bytes && ComputeCrc32c(content) == crc;
    });
  }

  bool AllHaveLength(const std::string& name, uint64_t bytes) {
    return absl::c_all_of(directories_, [&](const std::string& directory) {
      return fs_.FileSize(JoinPath(directory, name)).value_or(0) == bytes;
    });
  }

  Copies Load(const std::string& name, bool bypass_cache) {
    Copies copies;
    for (const std::string& directory : directories_) {
      copies.emplace_back(fs_, JoinPath(directory, name), bypass_cache);
    }
    return copies;
  }

  static absl::StatusOr<std::string> Merge(Copies& copies, Kind kind, const Validator& intact) {
    for (const SalvagedFile& copy : copies) {
      if (absl::IsUnavailable(copy.opened())) return copy.opened();  // out of descriptors
    }
    if (absl::c_all_of(copies, [](const auto& copy) { return absl::IsNotFound(copy.opened()); })) {
      return copies.front().opened();
    }
    if (kind != Kind::kSegment) return MergeBlocks(copies, intact);
    ASSIGN_OR_RETURN(MergedSegment segment, MergeSegment(copies));
    return std::move(segment.content);
  }

  static bool Matches(SalvagedFile& copy, Kind kind, const std::string& content) {
    return copy.opened().ok() &&
           (kind == Kind::kSegment ? copy.Read(0, content.size()) : copy.ReadAll()) == content &&
           !copy.has_gaps();
  }

  absl::Status Repair(const std::string& name, Kind kind, const Validator& intact) {
    if (options_.stop != nullptr && *options_.stop) return absl::OkStatus();
    if (options_.gate != nullptr) {
      Copies copies = Load(name, /*bypass_cache=*/true);
      const absl::StatusOr<std::string> content = Merge(copies, kind, intact);
      const auto matches = [&](SalvagedFile& copy) { return Matches(copy, kind, *content); };
      if (content.ok() ? std::all_of(copies.begin(), copies.end(), matches)
                       : !absl::IsDataLoss(content.status())) {
        return absl::OkStatus();
      }
    }
    absl::MutexLockMaybe pause(options_.gate);
    if (options_.still_current && !options_.still_current()) return absl::OkStatus();
    Copies copies = Load(name, /*bypass_cache=*/false);
    ASSIGN_OR_RETURN(const std::string content, Merge(copies, kind, intact));
    for (size_t i = 0; i < copies.size(); ++i) {
      if (!result_.copies[i].ok()) continue;
      if (Matches(copies[i], kind, content)) {
        result_.copies[i] = copies[i].Sync();  // a killed process may have left a repair unsynced
        continue;
      }
      const std::string path = JoinPath(directories_[i], name);
      result_.copies[i] = kind == Kind::kReplaced || !copies[i].opened().ok()
                              ? WriteFileAtomically(fs_, path, content)
                              : Patch(path, copies[i], kind, content);
      if (result_.copies[i].ok()) LogWarning("mirror.repaired", {{"file", path}});
    }
    return absl::OkStatus();
  }

  // In place: this needs no free space, and the log may have the file open.
  absl::Status Patch(const std::string& path, SalvagedFile& copy, Kind kind,
                     absl::string_view content) {
    ASSIGN_OR_RETURN(const auto file, fs_.Open(path, OpenMode::kReadWrite));
    for (size_t at = 0; at < content.size(); at += kRepairBlockBytes) {
      const absl::string_view block = content.substr(at, kRepairBlockBytes);
      if (copy.Read(at, block.size()) != block || copy.has_gaps()) {
        RETURN_IF_ERROR(file->WriteAt(at, block));
      }
    }
    if (kind == Kind::kImage) RETURN_IF_ERROR(file->Truncate(content.size()));
    RETURN_IF_ERROR(file->Sync());
    SalvagedFile written(fs_, path, /*bypass_cache=*/true);
    return written.Read(0, content.size()) == content && !written.has_gaps()
               ? absl::OkStatus()
               : absl::DataLossError(absl::StrCat(path, " is still damaged after a repair"));
  }

  FileSystem& fs_;
  const std::vector<std::string>& directories_;
  const RepairOptions& options_;
  RepairResult result_;
};

constexpr uint64_t kReadAheadBytes = KiB(256);
constexpr size_t kRecordAlignment = 8;

// Appends the next record if this copy has it intact.
bool TakeRecord(SalvagedFile& copy, const WalHeader& header, MergedSegment& merged) {
  const size_t at = merged.content.size();
  const uint32_t body_bytes = ByteReader(copy.Read(at + 4, 4)).U32();
  const absl::string_view bytes = copy.Read(at, kWalFrameBytes + body_bytes);
  const absl::StatusOr<WalFrame> frame = DecodeWalFrame(header, bytes);
  if (!frame.ok() || frame->position.lsn != merged.end.next_lsn) return false;
  merged.content.append(bytes.data(), bytes.size());
  merged.content.resize(CeilDiv(merged.content.size(), kRecordAlignment) * kRecordAlignment);
  merged.end.last_batch = frame->position.batch;
  ++merged.end.next_lsn;
  return true;
}

}  // namespace

RepairResult RepairCopies(FileSystem& fs, const std::vector<std::string>& directories,
                          const RepairOptions& options) {
  return Repairer(fs, directories, options).Run();
}

RepairResult RepairTableCopies(FileSystem& fs, const std::vector<std::string>& directories,
                               const std::string& name, const store::TableFile& table,
                               const RepairOptions& options) {
  return Repairer(fs, directories, options).RunOnTable(name, table);
}

SalvagedFile::SalvagedFile(FileSystem& fs, const std::string& path, bool bypass_cache) {
  auto file = fs.Open(path, OpenMode::kRead);
  opened_ = file.status();
  if (!file.ok()) return;
  file_ = *std::move(file);
  size_ = file_->Size().value_or(0);
  if (bypass_cache) file_->DropCached();
}

absl::string_view SalvagedFile::Read(uint64_t offset, uint64_t bytes) {
  while (front_.size() < std::min(size_, offset + bytes)) {
    const size_t begin = front_.size();
    const size_t end = std::min(size_, begin + kReadAheadBytes);
    front_.resize(end);
    if (file_->ReadAt(begin, end - begin, &front_[begin]).ok()) continue;
    for (size_t at = begin; at < end; at += kRepairBlockBytes) {
      has_gaps_ |= !file_->ReadAt(at, std::min(kRepairBlockBytes, end - at), &front_[at]).ok();
    }
  }
  return absl::ClippedSubstr(front_, offset, bytes);
}

absl::StatusOr<MergedSegment> MergeSegment(std::vector<SalvagedFile>& copies) {
  std::optional<WalHeader> header;
  for (SalvagedFile& copy : copies) {
    const absl::StatusOr<WalHeader> own = DecodeWalHeader(copy.Read(0, kWalHeaderBytes));
    if (!own.ok()) continue;
    if (header.has_value() && header->salt != own->salt) {
      return absl::DataLossError("the copies were written by different processes");
    }
    header = *own;
  }
  if (!header.has_value()) return absl::DataLossError("the header is damaged in every copy");
  MergedSegment merged{.content = EncodeWalHeader(*header),
                       .end = {.next_lsn = header->first_lsn, .salt = header->salt}};
  const auto take = [&](SalvagedFile& copy) { return TakeRecord(copy, *header, merged); };
  while (std::any_of(copies.begin(), copies.end(), take)) {
  }
  for (SalvagedFile& copy : copies) {
    if (HasLaterBatch(*header, merged.end.next_lsn,
                      copy.Read(merged.content.size(), 2 * kWalBodyBytesTarget))) {
      return absl::DataLossError(
          absl::StrCat("record ", merged.end.next_lsn, " is damaged in every copy"));
    }
  }
  return merged;
}

std::vector<std::string> ListSegments(FileSystem& fs, const std::string& directory) {
  std::vector<std::string> segments;
  for (const std::string& name : ListOrNone(fs, JoinPath(directory, "log/wal"))) {
    if (absl::StartsWith(name, "wal-") && absl::EndsWith(name, ".log")) {
      segments.push_back("log/wal/" + name);
    }
  }
  return segments;
}

LogEnd ReadLogEnd(FileSystem& fs, const std::string& directory) {
  const std::vector<std::string> segments = ListSegments(fs, directory);
  if (segments.empty()) return {};
  std::vector<SalvagedFile> copy;
  copy.emplace_back(fs, JoinPath(directory, segments.back()));
  const absl::StatusOr<MergedSegment> merged = MergeSegment(copy);
  return merged.ok() ? merged->end : LogEnd();
}

}  // namespace ballast::mirror
