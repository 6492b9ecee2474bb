// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/disk_reserve.h"
#include "common/raft/membership.h"
#include "common/raft/storage/snapshot_store.h"
#include "common/raft/storage/voter_entry.h"
#include "common/raft/storage/wal.h"
#include "common/raft/storage/wal_format.h"

namespace ballast {

// Gives a member's directory kMemberFormatMembership just before a membership record reaches its log
// or a snapshot.
//
// Thread-safe and blocking: the log's and the snapshots' executors both wait for the one write.
// After a failure the caller must not store the record; the next call tries again.
class FormatMarker {
 public:
  // `mark` is durable on return. Null: there is nothing to mark.
  explicit FormatMarker(std::function<absl::Status()> mark) : mark_(std::move(mark)) {}

  absl::Status BeforeWriting(const std::vector<WalRecord>& records) {
    for (const WalRecord& record : records) {
      if (const auto* batch = std::get_if<WalEntries>(&record)) {
        uint64_t index = batch->first;
        for (const LogEntry& entry : batch->entries) {
          if (entry.type == EntryType::kChange && index > kFormattedVersion) return Mark();
          ++index;
        }
      }
    }
    return absl::OkStatus();
  }

  absl::Status BeforeCommitting(const std::vector<SnapshotFile>& files) {
    const auto is_members = [](const SnapshotFile& file) { return file.name == kMembersImageName; };
    return absl::c_any_of(files, is_members) ? Mark() : absl::OkStatus();
  }

 private:
  absl::Status Mark() {
    absl::MutexLock lock(&mu_);
    if (mark_) {
      RETURN_IF_ERROR(mark_());
      mark_ = nullptr;
    }
    return absl::OkStatus();
  }

  absl::Mutex mu_;
  std::function<absl::Status()> mark_ ABSL_GUARDED_BY(mu_);  // null once it has succeeded
};

// What a log's disk has. The reserve is room for the next snapshot and for some log.
struct DiskRoom {
  uint64_t needed_bytes = 0;  // of the reserve
  uint64_t reserved_bytes = 0;
  uint64_t free_bytes = 0;  // beside it

  uint64_t missing_bytes() const { return needed_bytes - std::min(needed_bytes, reserved_bytes); }
};

// Whether a log takes commands that make its state grow, by the room on its disk. Pure.
//
//   kAllowed     the reserve is whole
//   kCompacting  it is not, but a snapshot is under way that will free something
//   kRefused     the snapshot did not free enough; from here only back to kAllowed, once a margin is
//                free, so that a disk at its limit is not compacted for every few bytes
class GrowthRule {
 public:
  enum class Verdict { kAllowed, kCompacting, kRefused };

  // `log_bytes`: what the reserve has for the log alone.
  explicit GrowthRule(uint64_t log_bytes) : log_bytes_(log_bytes) {}

  // `compacting`: a snapshot is being taken, or begins at once if this says kCompacting.
  void See(const DiskRoom& room, bool compacting) {
    // Room that is plainly there counts, though it could not be reserved.
    const bool whole = room.missing_bytes() == 0 ||
                       room.free_bytes >= room.missing_bytes() + 2 * margin_bytes(room);
    const bool allowed_before = seen_ && verdict_ == Verdict::kAllowed;
    seen_ = true;
    if (whole && (allowed_before || room.free_bytes >= margin_bytes(room))) {
      verdict_ = Verdict::kAllowed;
    } else if (verdict_ != Verdict::kRefused) {
      verdict_ = compacting ? Verdict::kCompacting : Verdict::kRefused;
    }
    // What is accepted meanwhile goes into the log, for which half of its share is enough.
    waits_ = verdict_ == Verdict::kCompacting && room.missing_bytes() > log_bytes_ / 2;
  }

  Verdict verdict() const { return verdict_; }
  // kCompacting, and there is no room for more until that has ended.
  bool waits() const { return waits_; }

  // What must be free beside the reserve before growth is allowed again.
  uint64_t margin_bytes(const DiskRoom& room) const {
    return std::max(log_bytes_, room.needed_bytes / 8);
  }

 private:
  const uint64_t log_bytes_;
  bool seen_ = false;  // a start needs the margin, too
  Verdict verdict_ = Verdict::kAllowed;
  bool waits_ = false;
};

// The part of a RaftLog that blocks. One task at a time uses `wal`, and one at a time the rest, at the
// same time as that. What meets a full disk is written with what the reserve gives back.
struct RaftDisk {
  RaftDisk(FileSystem& file_system, std::string folder_of_log, SnapshotStore::Owner owner,
           std::function<absl::Status()> mark_membership = nullptr)
      : fs(file_system),
        folder(std::move(folder_of_log)),
        shared_reserve(std::make_shared<DiskReserve>(fs, JoinPath(folder, "reserve"))),
        reserve(*shared_reserve),
        snapshots(fs, JoinPath(folder, "snapshot"), std::move(owner)),
        marker(std::move(mark_membership)) {}

  absl::Status WriteLog(const std::vector<WalRecord>& records) {
    RETURN_IF_ERROR(
        reserve.Spend(kFileOverheadBytes, [&] { return marker.BeforeWriting(records); }));
    return wal->Write(records);
  }

  // The next piece of an image of which `file` is written; returns what is then.
  absl::StatusOr<SnapshotFile> WritePiece(SnapshotId id, SnapshotFile file,
                                          absl::string_view piece) {
    RETURN_IF_ERROR(WritePage(id, file.name, file.bytes, piece));
    file.bytes += piece.size();
    file.crc = ExtendCrc32c(file.crc, piece);
    return file;
  }
  absl::Status WritePage(SnapshotId id, const std::string& name, uint64_t offset,
                         absl::string_view page) {
    return reserve.Spend(page.size() + kFileOverheadBytes,
                         [&] { return snapshots.WritePage(id, name, offset, page); });
  }
  // `configuration`: of a fetched snapshot.
  absl::Status CommitSnapshot(SnapshotId id, const std::vector<SnapshotFile>& files,
                              const std::optional<std::string>& configuration = std::nullopt) {
    RETURN_IF_ERROR(
        reserve.Spend(kFileOverheadBytes, [&] { return marker.BeforeCommitting(files); }));
    return reserve.Spend(files.size() * 64 + kFileOverheadBytes, [&] {
      return snapshots.CommitSnapshot(id, files, configuration).status();
    });
  }

  // Keeps the snapshots `kept`, the tables of the machine, and the files `incoming` of a snapshot that
  // has no manifest yet.
  absl::Status RemoveSnapshotsBut(const std::vector<SnapshotId>& kept,
                                  const std::set<std::string>& incoming = {}) {
    return snapshots.RemoveAllBut(kept, [&](const std::string& name) {
      return incoming.contains(name) || tables->IsInUse(name);
    });
  }

  // What Wal::TakeUnneeded gave.
  absl::Status RemoveSegments(const std::vector<std::string>& paths) {
    RETURN_IF_ERROR(fs.SyncDir(JoinPath(folder, "wal")));  // until then a start may read them
    for (const std::string& path : paths) {
      RETURN_IF_ERROR(RemoveInSteps(fs, path));
    }
    return absl::OkStatus();
  }

  // How this voter entered its group (voter_entry.h). Durable on return.
  static absl::Status WriteVoter(FileSystem& fs, const std::string& folder,
                                 const VoterRecord& record) {
    return WriteFileAtomically(fs, JoinPath(folder, "voter"), EncodeVoterRecord(record));
  }
  absl::Status WriteVoter(const VoterRecord& record) {
    return reserve.Spend(kFileOverheadBytes, [&] { return WriteVoter(fs, folder, record); });
  }
  absl::StatusOr<VoterRecord> ReadVoter() {
    ASSIGN_OR_RETURN(const std::string data, ReadFile(fs, JoinPath(folder, "voter"), KiB(4)));
    return DecodeVoterRecord(data);
  }

  // Makes the reserve what is needed, as far as half of `log_bytes` stays free for others; in steps,
  // since each costs a sync. While a snapshot is being written it keeps what it has: soon it is
  // needed again.
  DiskRoom KeepReserve(uint64_t needed_bytes, uint64_t log_bytes, bool in_snapshot) {
    const uint64_t step = std::max<uint64_t>(log_bytes / 4, 1);
    const uint64_t wanted = CeilDiv(needed_bytes, step) * step;
    if (!in_snapshot || wanted > reserve.bytes()) {
      reserve.Fill(wanted, log_bytes / 2);
    }
    const auto space = fs.Space(folder);
    return DiskRoom{.needed_bytes = needed_bytes,
                    .reserved_bytes = reserve.bytes(),
                    .free_bytes = space.ok() ? space->free_bytes : 0};
  }

  // What a file costs beside its bytes, generously.
  static constexpr uint64_t kFileOverheadBytes = uint64_t{16} << 10;

  FileSystem& fs;
  const std::string folder;
  const std::shared_ptr<DiskReserve> shared_reserve;  // with `tables`, which may outlive the log
  DiskReserve& reserve;
  std::shared_ptr<store::TableDirectory> tables;  // null if there is no machine
  std::unique_ptr<Wal> wal;
  SnapshotStore snapshots;
  FormatMarker marker;
};

}  // namespace ballast
