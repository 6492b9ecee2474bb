// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/stored_log.h"
#include "common/types/error.h"

namespace ballast {

// How this member enters its group, and how it treats folders of others that are new or too old
// (voter_entry.h).

namespace {

// Another folder speaks for a voter only once the one known has been silent for so many election
// timeouts: two processes of one node id must not both count.
constexpr int kSilentTimeouts = 4;

}  // namespace

// --- newcomers ----------------------------------------------------------------------------------

void RaftLog::BeginEntry() {
  std::vector<NodeId> voters = options_.voters;
  if (IsSuspect(voter_) && members().Has(options_.self)) {
    voters.clear();
    for (const auto& [node, member] : members().members) {
      if (members().IsVoter(node)) voters.push_back(node);
    }
  } else if (options_.joined || members().version > kFormattedVersion) {
    return;  // only a leader can admit it
  }
  entry_.emplace(options_.self, voters, voter_, OwnEnd());
  asking_since_ = clock_.SteadyNow();
  AskToEnter();
}

void RaftLog::AskToEnter() {
  const bool suspect = IsSuspect(voter_);
  if ((suspect ? WasRemoved() : !entry_.has_value()) || !failed_.ok()) {
    return;
  }
  if (suspect) {  // also if only a leader can admit it, which learns its address this way
    EntryAnswer question;
    question.asked = kSuspectQuestion;
    question.voter = voter_;
    for (const auto& [node, member] : members().members) {
      Send(node, RaftMessage::Of(question));
    }
  } else {
    for (const NodeId voter : options_.voters) {
      Send(voter, RaftMessage::Of(EntryQuestion{}));
    }
  }
  const bool tells = !told_missing_ && clock_.SteadyNow() - asking_since_ > kTellMissingAfter;
  told_missing_ |= tells;
  if (tells && suspect) {
    LogEvent(LogLevel::kWarning, "raft.copy_waits",
             {{"what",
               "its log may be an old copy, so it votes only after hearing from a leader or all "
               "other voters; start them, or if no other copy of this node has run since this "
               "one was made, start ballastd once with --degraded"}});
  } else if (tells) {
    const std::vector<NodeId> missing = entry_->Missing();
    LogEvent(
        LogLevel::kWarning, "raft.newcomer_waits",
        {{"what", missing.empty()
                      ? std::string("its directory is new, and a majority of the group is "
                                    "unreachable or has no leader")
                      : absl::StrCat("its directory is new; it joins after hearing from voter ",
                                     absl::StrJoin(missing, ", ", [](std::string* out, NodeId id) {
                                       absl::StrAppend(out, id.value());
                                     }))}});
  }
  PostToOwnerAfter(options_.fetch_retry, [this] { AskToEnter(); });
}

void RaftLog::OnEntryQuestion(NodeId from, uint64_t incarnation) {
  if (entering_) {
    return;  // what is true of us is being written
  }
  if (options_.joined || !members().Has(from) ||
      (members().version > kFormattedVersion && !IsFounder(from, incarnation))) {
    return;  // the voters that it knows may no longer be the group
  }
  Send(from, RaftMessage::Of(EntryAnswer{.asked = incarnation,
                                         .voter = voter_,
                                         .term = core_term_,
                                         .leads = LeadsCaughtUp(),
                                         .end = OwnEnd()}));
}

void RaftLog::OnEntryAnswer(NodeId from, const EntryAnswer& answer) {
  if (answer.asked == kSuspectQuestion) {
    if (members().version > kFormattedVersion) {
      const Membership& known = members().Has(from) ? members() : members_.At(committed_);
      if (known.version > kFormattedVersion) Send(from, RaftMessage::Of(RemovalNotice{known}));
    }
    Send(from, RaftMessage::Of(EntryAnswer{.asked = answer.voter.incarnation,
                                           .voter = voter_,
                                           .term = core_term_,
                                           .leads = LeadsCaughtUp(),
                                           .end = OwnEnd()}));
    return;
  }
  if (!entry_.has_value()) {
    return;
  }
  if (std::optional<EntryDecision> decision = entry_->Take(from, answer)) {
    if (IsSuspect(voter_)) decision->term = std::max(decision->term, core_term_);
    entry_.reset();
    entering_ = true;
    Enter(*decision);
  }
}

// Term and vote first: a crash in between leaves a newcomer that asks again.
void RaftLog::Enter(const EntryDecision& decision) {
  OnDisk<absl::Status>(
      [decision](RaftDisk& disk) {
        if (decision.term != 0) {
          RETURN_IF_ERROR(disk.wal->Write({WalHard{.term = decision.term, .vote = decision.vote}}));
        }
        return disk.WriteVoter(decision.record);
      },
      [this, decision](const absl::Status& status) {
        if (!failed_.ok()) {
          return;
        }
        if (absl::IsResourceExhausted(status)) {
          WaitForRoom(status, [this, decision] { Enter(decision); });
          return;
        }
        if (!status.ok()) {
          Fail(status);
          return;
        }
        entering_ = false;
        voter_ = decision.record;
        if (decision.term != 0) {
          core_term_ = decision.term;
          vote_ = decision.vote;
        }
        LogEvent(LogLevel::kInfo,
                 decision.term == 0 ? "raft.founded"
                 : options_.joined  ? "raft.admitted"
                                    : "raft.entered_again",
                 {{"floor", voter_.floor.index}});
        Begin();
      });
}

// --- members ------------------------------------------------------------------------------------

LogEnd RaftLog::OwnEnd() const {
  return {.term = log_.TermAt(log_.last_index()), .index = log_.last_index()};
}

bool RaftLog::BelowFloor() const {
  if (below_floor_) {
    const uint64_t durable = reports_.reported();
    below_floor_ = durable < log_.base_index() ||
                   LogEnd{.term = log_.TermAt(durable), .index = durable} < voter_.floor;
    if (!below_floor_ && voter_.floor.index > 1) {  // not of a group that began empty
      LogEvent(LogLevel::kInfo, "raft.caught_up", {{"index", durable}});
    }
  }
  return below_floor_;
}

bool RaftLog::SpeaksFor(Peer& peer, NodeId id, const RaftMessage& message) {
  if (message.incarnation == peer.incarnation) {
    peer.heard_ms = NowMs();
    return true;
  }
  const bool asks_to_enter = std::holds_alternative<EntryQuestion>(message.body) ||
                             std::holds_alternative<AdmissionRequest>(message.body);
  const bool is_founder = IsFounder(id, message.incarnation);
  peer.directories.OnMessage(message.incarnation, peer.incarnation, asks_to_enter && !is_founder);
  if (peer.directories.IsRetired(message.incarnation)) {
    return false;
  }
  const uint64_t silence_ms =
      kSilentTimeouts * static_cast<uint64_t>(absl::ToInt64Milliseconds(options_.election_timeout));
  if (peer.incarnation != 0 && NowMs() - peer.heard_ms < silence_ms) {
    if (!std::exchange(peer.told_twice, true)) {
      LogEvent(LogLevel::kWarning, "raft.two_folders",
               {{"what", absl::StrCat("another directory claims to be voter ", id.value(),
                                      " while the known one is alive; ignoring it")}});
    }
    return false;
  }
  // A message of an earlier term may be a late one of the folder before the known one, which must stay.
  const auto* const core = std::get_if<CoreMessage>(&message.body);
  const uint64_t term =
      core != nullptr ? core->core.term : std::max(message.asks.term, message.echoes.term);
  if (peer.incarnation != 0 && term < core_term_) {
    return true;
  }
  if (!asks_to_enter) {  // it has entered
    peer.directories.OnChange(peer.incarnation, message.incarnation);
    if (peer.incarnation != 0) {
      peer.replaced = true;
    }
    peer.incarnation = message.incarnation;
    peer.heard_ms = NowMs();
  }
  return true;
}

// The core believes for as long as we lead that a member has what it acknowledged, and would never
// send it again.
void RaftLog::CheckAcknowledged(NodeId from, const ballast_craft_message& result) {
  if (!Leads() || result.type != BALLAST_CRAFT_APPEND_RESULT || result.term != core_term_) {
    return;
  }
  Peer& peer = peers_[from.value()];
  peer.responded_ms = NowMs();
  if (result.extra == 0) {
    peer.rounds.OnAcknowledged(result.log_index, log_.last_index(), NowMs(), ElectionMs());
    peer.replaced = peer.replaced && result.log_index < peer.acknowledged;
    peer.acknowledged = std::max(peer.acknowledged, result.log_index);
  } else if (result.log_index < peer.acknowledged && !peer.replaced) {
    Send(from, RaftMessage::Of(LostNotice{.acknowledged = peer.acknowledged}));
  } else if (result.log_index < peer.acknowledged && members().version > kFormattedVersion) {
    ResetProgress(from);
  } else if (result.log_index < peer.acknowledged) {
    // Its folder is a new one. Another leader, or we in another term, begin to count anew.
    NodeId best;
    uint64_t most = 0;
    for (const auto& [id, other] : peers_) {
      if (!other.replaced && other.acknowledged > most) {
        best = NodeId(static_cast<uint32_t>(id));
        most = other.acknowledged;
      }
    }
    if (most > 0) {
      TransferLeadership(best);
    }
  }
}

void RaftLog::OnLostNotice(NodeId from, const ReadContext& asks, const LostNotice& notice) {
  if (asks.term != core_term_ || followed_.leader != from || followed_.term != core_term_ ||
      installing_ || BelowFloor() || log_.last_index() >= notice.acknowledged) {
    return;
  }
  const absl::Status lost = absl::DataLossError(absl::StrCat(
      "the disk of node ", options_.self.value(), " ends at entry ", log_.last_index(),
      ", but it had acknowledged ", notice.acknowledged,
      ": it is an old copy, or the disk lost writes; restart to join the group as a new member"));
  OnDisk<absl::Status>(
      [record = VoterRecord(IncarnationOf(options_))](RaftDisk& disk) {
        return disk.WriteVoter(record);
      },
      [this, lost](const absl::Status& status) { Fail(status.ok() ? lost : status); });
}

// Room on the disk: the reserve, what is refused when it cannot be kept, and waiting when even that
// is used up. common/raft/FORMATS.md says what is promised.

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
  PostToOwnerAfter(options_.room_check, [this] { RoomTimer(); });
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
  LogEvent(has_room ? LogLevel::kInfo : LogLevel::kWarning,
           has_room ? "raft.disk_has_room" : "raft.disk_full",
           {{"free_bytes", room_.free_bytes},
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
    LogEvent(LogLevel::kWarning, "raft.write_waits", {{"error", status.ToString()}});
    room_.growth = MetadataFull(log_reserve_bytes());
    TellRoom(false);
  }
  TransferLeadership();  // others may have room
  PostToOwnerAfter(kWriteAgainAfter, [this, again = std::move(again)]() mutable {
    if (failed_.ok()) {
      again();
    }
  });
}

}  // namespace ballast
