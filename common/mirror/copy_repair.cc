// SPDX-License-Identifier: Apache-2.0
#include "common/mirror/copy_repair.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/mirror/segment_merge.h"
#include "common/mirror/tree_copy.h"
#include "common/raft/member_folder.h"
#include "common/raft/snapshot_store.h"
#include "common/raft/wire_bytes.h"

namespace ballast::mirror {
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

}  // namespace ballast::mirror
