// SPDX-License-Identifier: Apache-2.0
// Room on the disk: the reserve, what is refused when it cannot be kept, and waiting when even that
// is used up. docs/internals/formats/raft_storage.md says what is promised.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/raft/raft_log.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::Duration kWriteAgainAfter = absl::Milliseconds(500);
// Deleted objects leave the database by compactions, which write before they free.
constexpr uint64_t kCompactionReserveBytes = MiB(512);
constexpr uint32_t kProposeAgainAfterMs = 200;  // while a snapshot makes room

}  // namespace

RaftLogOptions RaftLog::FitToDisk(FileSystem& fs, RaftLogOptions options) {
  if (const auto space = fs.Space(options.folder); space.ok()) {
    const uint64_t share = std::max(space->capacity_bytes / 16, KiB(64));
    // The log and its reserve grow until the next snapshot, into space that chunks may need.
    const uint64_t growth = std::max(space->capacity_bytes / 256, MiB(2));
    options.segment_bytes = std::min(options.segment_bytes, share);
    options.snapshot_log_bytes = std::min({options.snapshot_log_bytes, 2 * share, growth});
  }
  return options;
}

// The next snapshot can be as large as the last one and all that was logged since; what is written
// of it already needs no room any more.
uint64_t RaftLog::ReserveNeeded() const {
  uint64_t snapshot = snapshot_bytes_ + bytes_since_snapshot_;
  if (own_.has_value()) {
    snapshot += own_->log_bytes;
    snapshot -= std::min(snapshot, own_->bytes);
  }
  return log_reserve_bytes() + snapshot + std::min(table_bytes_, kCompactionReserveBytes);
}

void RaftLog::RoomTimer() {
  CheckRoom();
  owner_.RunAfter(options_.room_check, [this, alive = alive_] {
    if (*alive) {
      RoomTimer();
    }
  });
}

void RaftLog::CheckRoom() {
  if (!failed_.ok()) {
    return;
  }
  if (checking_room_) {
    check_room_again_ = true;
    return;
  }
  checking_room_ = true;
  bytes_since_check_ = 0;
  struct Checked {
    DiskRoom room;
    absl::Status error;
  };
  OnSnapshots<Checked>(
      [needed = ReserveNeeded(), log_bytes = log_reserve_bytes(),
       in_snapshot = own_.has_value()](RaftDisk& disk) {
        return Checked{disk.KeepReserve(needed, log_bytes, in_snapshot), disk.reserve.TakeError()};
      },
      [this](const Checked& checked) {
        if (!checked.error.ok()) {
          ProbeDisk();
        }
        checking_room_ = false;
        if (std::exchange(check_room_again_, false)) {
          CheckRoom();
        } else if (failed_.ok()) {
          SawRoom(checked.room);
        }
      });
}

// Until what it freed is free.
bool RaftLog::Compacting() const { return own_.has_value() || removing_ > 0 || trim_write_ != 0; }

void RaftLog::SawRoom(const DiskRoom& room) {
  growth_.See(room, Compacting() || CanSnapshot());
  room_.free_bytes = room.free_bytes;
  if (!stalled_) {
    room_.growth = absl::OkStatus();
    if (growth_.verdict() == GrowthRule::Verdict::kRefused) {
      const uint64_t margin = growth_.margin_bytes(room);
      room_.growth =
          MetadataFull(room.missing_bytes() + margin - std::min(margin, room.free_bytes));
    } else if (growth_.waits()) {
      v1::ErrorDetail detail;
      detail.set_reason(v1::REASON_OVERLOADED);
      detail.set_retry_after_ms(kProposeAgainAfterMs);
      room_.growth = MakeError(detail, "the metadata is being compacted to free disk space");
    }
    TellRoom(growth_.verdict() != GrowthRule::Verdict::kRefused);
  }
  MaybeSnapshot();
  HandOverIfFull();
}

// While another voter may take over, clients wait instead of failing.
ReplicatedLog::Room RaftLog::room() const {
  Room room = room_;
  if (!told_room_ && options_.has_room_at && Leads() && !IsLone() && !others_full_) {
    room.growth = NotReadyError("the leader's disk is full; another member takes over",
                                absl::Milliseconds(kProposeAgainAfterMs));
  }
  return room;
}

void RaftLog::HandOverIfFull() {
  if (told_room_ || !options_.has_room_at || !Leads() || IsLone()) {
    others_full_ = false;
    return;
  }
  // A new leader does not know yet who responds.
  if (NowMs() - elected_ms_ < ElectionMs() || std::exchange(seeking_room_, true)) return;
  std::map<NodeId, std::string> voters = members().VoterAddresses();
  std::erase_if(voters, [this, progress = Progress()](const auto& voter) {
    return voter.first == options_.self || !progress.responding.contains(voter.first);
  });
  OnSnapshots<NodeId>(
      [voters, has_room_at = options_.has_room_at](RaftDisk&) {
        for (const auto& [node, address] : voters) {
          if (has_room_at(address)) return node;
        }
        return NodeId();
      },
      [this](NodeId successor) {
        seeking_room_ = false;
        others_full_ = successor == NodeId();
        if (!others_full_) TransferLeadership(successor);
      });
}

void RaftLog::TellRoom(bool has_room) {
  if (std::exchange(told_room_, has_room) == has_room) {
    return;
  }
  Log(has_room ? LogLevel::kInfo : LogLevel::kWarning,
      has_room ? "raft.disk_has_room" : "raft.disk_full",
      {{"group", options_.group.value()},
       {"node", options_.self.value()},
       {"free_bytes", room_.free_bytes},
       {"what", has_room ? "all writes are accepted again" : room_.growth.message()}});
  if (options_.on_room) {
    PostToOwner([this, has_room] { options_.on_room(has_room); });
  }
}

absl::Status RaftLog::MetadataFull(uint64_t lacking_bytes) const {
  const std::string process =
      options_.group.value() == 0
          ? absl::StrCat("shardctl ", options_.self.value())
          : absl::StrCat("master ", options_.self.value(), " of group ", options_.group.value());
  return MakeError(v1::REASON_METADATA_FULL,
                   absl::StrCat("the metadata disk is full: free ", FormatBytes(lacking_bytes),
                                " on the disk of ", options_.folder, " (", process,
                                options_.group.value() == 0 ? ")" : "), or delete objects",
                                "; reads and deletes still work"));
}

void RaftLog::WaitForRoom(const absl::Status& status, absl::AnyInvocable<void()> again) {
  if (!options_.waits_for_room) {
    Fail(status);
    return;
  }
  if (!std::exchange(stalled_, true)) {
    LogWarning("raft.write_waits", {{"group", options_.group.value()},
                                    {"node", options_.self.value()},
                                    {"error", status.ToString()}});
    room_.growth = MetadataFull(log_reserve_bytes());
    TellRoom(false);
  }
  TransferLeadership();  // others may have room
  owner_.RunAfter(kWriteAgainAfter, [this, alive = alive_, again = std::move(again)]() mutable {
    if (*alive && failed_.ok()) {
      again();
    }
  });
}

}  // namespace ballast
