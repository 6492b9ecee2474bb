// SPDX-License-Identifier: Apache-2.0
// How this member enters its group, and how it treats folders of others that are new or too old
// (voter_entry.h).
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/log.h"
#include "common/raft/raft_log.h"
#include "common/raft/suspect_log.h"

namespace ballast {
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
    LogWarning("raft.copy_waits",
               {{"group", options_.group.value()},
                {"node", options_.self.value()},
                {"what",
                 "its log may be an old copy, so it votes only after hearing from a leader or all "
                 "other voters; start them, or if no other copy of this node has run since this "
                 "one was made, start ballastd once with --degraded"}});
  } else if (tells) {
    const std::vector<NodeId> missing = entry_->Missing();
    LogWarning(
        "raft.newcomer_waits",
        {{"group", options_.group.value()},
         {"node", options_.self.value()},
         {"what", missing.empty()
                      ? std::string("its directory is new, and a majority of the group is "
                                    "unreachable or has no leader")
                      : absl::StrCat("its directory is new; it joins after hearing from voter ",
                                     absl::StrJoin(missing, ", ", [](std::string* out, NodeId id) {
                                       absl::StrAppend(out, id.value());
                                     }))}});
  }
  owner_.RunAfter(options_.fetch_retry, [this, alive = alive_] {
    if (*alive) {
      AskToEnter();
    }
  });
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
          const absl::Status hard =
              disk.wal->Write({WalHard{.term = decision.term, .vote = decision.vote}});
          if (!hard.ok()) {
            return hard;
          }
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
        LogInfo(decision.term == 0 ? "raft.founded"
                : options_.joined  ? "raft.admitted"
                                   : "raft.entered_again",
                {{"group", options_.group.value()},
                 {"node", options_.self.value()},
                 {"floor", voter_.floor.index}});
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
      LogInfo(
          "raft.caught_up",
          {{"group", options_.group.value()}, {"node", options_.self.value()}, {"index", durable}});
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
      LogWarning("raft.two_folders",
                 {{"group", options_.group.value()},
                  {"node", options_.self.value()},
                  {"what", absl::StrCat("another directory claims to be voter ", id.value(),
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

}  // namespace ballast
