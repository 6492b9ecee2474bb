// SPDX-License-Identifier: Apache-2.0
// The core's events and what each step of it demands, in this order: term
// and vote, entries, snapshot, role, messages, commit, timer.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/stored_log.h"

namespace ballast {
namespace {

// Each part counts as a heartbeat, so on a slow link none waits behind more entries than this.
constexpr size_t kAppendPartBytes = KiB(128);
static_assert(kAppendPartBytes <= kAppendPayloadBytesMax);

constexpr uint64_t kTimeoutsPerKeepalive = 8;

}  // namespace

void RaftLog::Took(int result, const ballast_craft_update& update, std::vector<LogEntry> entries) {
  if (!failed_.ok()) {
    return;
  }
  if (result != BALLAST_CRAFT_OK) {
    // The core's term may be ahead of the disk: only a restart from disk helps, if anything.
    Fail(result == BALLAST_CRAFT_CONFLICT
             ? absl::DataLossError("a leader's entries contradict committed ones of this log")
             : absl::InternalError("the consensus core rejected an event"));
    return;
  }
  if ((update.flags & BALLAST_CRAFT_UPDATE_HARD) != 0) {
    wal_queue_.emplace_back(WalHard{.term = update.term, .vote = update.vote});
    hard_write_ = write_next_;
  }
  if ((update.flags & BALLAST_CRAFT_UPDATE_ENTRIES) != 0) {
    TookEntries(update, std::move(entries));
  }
  if ((update.flags & BALLAST_CRAFT_UPDATE_SNAPSHOT) != 0) {
    StartInstall({update.snapshot.index, update.snapshot.term});
  }
  RoleMayHaveChanged(update);
  for (size_t i = 0; i < update.message_count; ++i) {
    SendCore(update.messages[i]);
  }
  if (!installing_) {  // during an install heartbeats move the core's, with nothing to apply
    CHECK_LE(update.commit, log_.last_index());
    if (update.commit > committed_ && !queued_.empty()) {
      Schedule();
    }
    committed_ = std::max(committed_, update.commit);
  }
  ArmTimer(update.timeout_ms);
  WriteIfIdle();
  ScheduleApply();
  StartReadRound();
}

void RaftLog::TookEntries(const ballast_craft_update& update, std::vector<LogEntry> entries) {
  const uint64_t first = update.entries.first;
  const size_t count = update.entries.count;
  if (update.entries.source == BALLAST_CRAFT_SOURCE_BARRIER) {
    entries = {{.term = update.term,
                .type = EntryType::kBarrier,
                .payload = std::make_shared<const std::string>(8, '\0')}};
  }
  CHECK_GE(entries.size(), count);
  entries.erase(entries.begin(), entries.end() - static_cast<ptrdiff_t>(count));
  if (log_.Has(first)) {
    CHECK_GT(first, committed_) << " a committed entry would be overwritten";
    log_.TruncateFrom(first);
  }
  CHECK_EQ(first, log_.last_index() + 1);
  for (const LogEntry& entry : entries) {
    log_.Append(entry);
  }
  reports_.Queue(write_next_, first, log_.last_index());
  TookChanges(first, update.state == BALLAST_CRAFT_FOLLOWER);
  wal_queue_.emplace_back(WalEntries{.first = first, .entries = std::move(entries)});
}

// --- messages -----------------------------------------------------------------------------------

// Entries are put in now: after a later truncation others would be at their indexes. What is too
// long for one message goes in several consecutive ones. Who is silent is only asked where its log
// ends, or all that it lacks would be sent to it again and again.
void RaftLog::SendCore(const ballast_craft_message& message) {
  if (message.type == BALLAST_CRAFT_VOTE && BelowFloor()) {
    // It must not lead yet. The core stands all the same, since it forgets only so whom it followed, and
    // could vote for nobody before; a candidacy that nobody hears of changes neither term nor vote.
    return;
  }
  const NodeId to(static_cast<uint32_t>(message.peer));
  if ((message.type == BALLAST_CRAFT_VOTE || message.type == BALLAST_CRAFT_VOTE_RESULT) &&
      members().version > kFormattedVersion && members().Has(to)) {
    Send(to, RaftMessage::Of(RemovalNotice{members()}));  // a superseded copy must not take part
  }
  if (message.type == BALLAST_CRAFT_VOTE) pace_.OnVoteRequested(to, absl::Milliseconds(NowMs()));
  CoreMessage part{.core = message, .entries = {}};
  if (message.type == BALLAST_CRAFT_APPEND && IsSilent(to)) {
    part.core.entry_count = 0;
  } else if (message.type == BALLAST_CRAFT_APPEND) {
    size_t bytes = 0;
    uint32_t count = SendableEntries(message);
    // The transport queues about proposal_bytes_max and then drops the oldest parts, without which
    // the others are useless. The member asks for the rest by rejecting the next message.
    uint64_t batch_bytes = 0;
    for (uint32_t i = 1; i < count; ++i) {
      batch_bytes += log_.At(message.log_index + i).bytes();
      if (batch_bytes >= options_.proposal_bytes_max / 2) count = i;
    }
    // The core repeats all unacknowledged entries whenever a response is late, which would fill a
    // slow link. They are left out: a member that did lose them rejects the message.
    uint64_t sent = 0;
    if (const auto peer = peers_.find(to.value()); peer != peers_.end() && count > 0) {
      sent = peer->second.sent;
      peer->second.sent = std::max(sent, message.log_index + count);
    }
    for (uint32_t i = 1; i <= count; ++i) {
      const LogEntry& entry = log_.At(message.log_index + i);
      if (message.log_index + i <= sent) {
        ++part.core.log_index;
        part.core.log_term = entry.term;
        continue;
      }
      if (!part.entries.empty() && bytes + entry.bytes() > kAppendPartBytes) {
        part.core.entry_count = static_cast<uint32_t>(part.entries.size());
        const LogEntry last = part.entries.back();
        Send(to, RaftMessage::Of(part));
        part.core.log_index += part.entries.size();
        part.core.log_term = last.term;
        part.entries.clear();
        bytes = 0;
      }
      part.entries.push_back(entry);
      bytes += entry.bytes();
    }
    part.core.entry_count = static_cast<uint32_t>(part.entries.size());
  }
  Send(to, RaftMessage::Of(std::move(part)));
}

bool RaftLog::IsSilent(NodeId id) {
  const auto peer = peers_.find(id.value());
  return peer != peers_.end() && NowMs() - peer->second.heard_ms > 2 * ElectionMs();
}

void RaftLog::Send(NodeId to, RaftMessage message) {
  const auto peer = peers_.find(to.value());
  if (peer == peers_.end() || !failed_.ok()) {
    return;
  }
  if (Leads()) {
    message.asks = {.term = core_term_, .number = context_};
  }
  if (peer->second.echo.term == core_term_) {
    message.echoes = peer->second.echo_sent = peer->second.echo;
  }
  message.incarnation = voter_.incarnation;
  std::string bytes = EncodeRaftMessage(message);
  // Nothing may say anything of a term or vote that a crash could make us forget.
  if (hard_write_ > write_done_ || !held_.empty()) {
    held_.push_back({.write = hard_write_, .to = to, .bytes = std::move(bytes)});
  } else {
    transport_.Send(to, std::move(bytes));
  }
}

void RaftLog::Release() {
  while (!held_.empty() && held_.front().write <= write_done_) {
    transport_.Send(held_.front().to, std::move(held_.front().bytes));
    held_.pop_front();
  }
}

void RaftLog::OnEnvelope(NodeId from, const std::string& bytes) {
  Peer* const peer = PeerFor(from);
  if (!failed_.ok() || peer == nullptr) {
    return;
  }
  absl::StatusOr<RaftMessage> message = DecodeRaftMessage(bytes);
  if (!message.ok()) {
    LogDebug("raft.bad_message", {{"from", from.value()}, {"error", message.status().ToString()}});
    return;
  }
  if (!SpeaksFor(*peer, from, *message)) {
    return;
  }
  if (std::holds_alternative<EntryQuestion>(message->body)) {
    OnEntryQuestion(from, message->incarnation);
    return;
  }
  if (const auto* answer = std::get_if<EntryAnswer>(&message->body)) {
    OnEntryAnswer(from, *answer);
    return;
  }
  if (!begun_) {
    if (const auto* admission = std::get_if<Admission>(&message->body)) {
      OnAdmission(from, *admission);
    } else if (IsSuspect(voter_) && std::holds_alternative<RemovalNotice>(message->body)) {
      OnRemovalNotice(std::get<RemovalNotice>(message->body));
    } else if (message->asks.term != 0 && !entering_) {  // from a leader
      Send(from, RaftMessage::Of(AdmissionRequest{.joined = options_.joined}));
    }
    return;
  }
  if (auto* core = std::get_if<CoreMessage>(&message->body)) {
    peer->entered = message->incarnation;
    OnCore(from, std::move(*core));
  } else if (const auto* request = std::get_if<FetchRequest>(&message->body)) {
    OnFetchRequest(from, *request);
  } else if (auto* page = std::get_if<FetchPage>(&message->body)) {
    OnFetchPage(from, *page);
  } else if (const auto* lost = std::get_if<LostNotice>(&message->body)) {
    OnLostNotice(from, message->asks, *lost);
  } else if (const auto* query = std::get_if<LevelQuery>(&message->body)) {
    OnLevelQuery(from, *query);
  } else if (const auto* report = std::get_if<LevelReport>(&message->body)) {
    OnLevelReport(from, *report);
  } else if (const auto* asked = std::get_if<AdmissionRequest>(&message->body)) {
    OnAdmissionRequest(from, message->incarnation, *asked);
  } else if (const auto* removal = std::get_if<RemovalNotice>(&message->body)) {
    OnRemovalNotice(*removal);
  }
  if (failed_.ok()) {
    OnContexts(from, *message);  // after the step: what counts is our term now
  }
}

void RaftLog::OnCore(NodeId from, CoreMessage message) {
  message.core.peer = from.value();
  if (!Accepts(from, message)) {
    return;
  }
  if (message.core.type == BALLAST_CRAFT_INSTALL) {
    OnInstall(from, std::move(message));
    return;
  }
  const bool stands = message.core.type == BALLAST_CRAFT_VOTE;
  if ((stands || message.core.type == BALLAST_CRAFT_TIMEOUT_NOW) && BelowFloor() &&
      (!stands || LogEnd{message.core.log_term, message.core.log_index} < voter_.floor)) {
    return;
  }
  CheckAcknowledged(from, message.core);
  const bool is_result = message.core.type == BALLAST_CRAFT_APPEND_RESULT;
  if (is_result && message.core.extra != 0) {
    // A log that ends well before the rejected entry keeps what it has received. Otherwise the terms
    // may differ, and everything is sent again.
    const uint64_t last = message.core.log_index;
    uint64_t& sent = peers_[from.value()].sent;
    sent = last + 1 < message.core.extra ? std::min(sent, last) : 0;
  }
  if (is_result || message.core.type == BALLAST_CRAFT_APPEND) {
    pace_.OnHeartbeat(from, message.core.term, absl::Milliseconds(NowMs()));
  } else if (message.core.type == BALLAST_CRAFT_VOTE_RESULT) {
    pace_.OnVoteResponse(from, absl::Milliseconds(NowMs()));
  }
  std::vector<ballast_craft_meta> metas;
  metas.reserve(message.entries.size());
  for (const LogEntry& entry : message.entries) {
    metas.push_back({entry.term, static_cast<uint8_t>(entry.type)});
  }
  ballast_craft_update update;
  const int result =
      ballast_craft_receive(core_.get(), NowMs(), &message.core, metas.data(), &update);
  if (message.core.type == BALLAST_CRAFT_APPEND && message.core.term == update.term &&
      update.state == BALLAST_CRAFT_FOLLOWER) {
    followed_ = {.leader = from, .term = update.term};
  }
  Took(result, update, std::move(message.entries));
  TellRole();  // who leads may have become known
  HandOver();
}

void RaftLog::OnContexts(NodeId from, const RaftMessage& message) {
  Peer& peer = peers_[from.value()];
  if (message.asks.number != 0 && message.asks.term == core_term_ && message.asks > peer.echo) {
    peer.echo = message.asks;
  }
  if (peer.echo.term == core_term_ && peer.echo != peer.echo_sent) {
    Send(from, RaftMessage::Of(ConfirmMessage{}));
  }
  if (Leads() && message.echoes.term == core_term_ && message.echoes.number <= context_) {
    peer.confirmed = std::max(peer.confirmed, message.echoes.number);
    ServeReads();
  }
}

// --- writes -------------------------------------------------------------------------------------

// While one write is under way, everything else gathers for the next.
void RaftLog::WriteIfIdle() {
  if (write_in_flight_ || wal_queue_.empty() || !failed_.ok()) {
    return;
  }
  write_in_flight_ = true;
  const uint64_t write = write_next_++;
  WriteBatch(write, std::make_shared<const std::vector<WalRecord>>(std::move(wal_queue_)));
  wal_queue_.clear();
}

void RaftLog::WriteBatch(uint64_t write, std::shared_ptr<const std::vector<WalRecord>> records) {
  struct Written {
    absl::Status status;
    uint64_t syncs;
    std::vector<std::string> unneeded;
    bool drop_failed;
  };
  OnDisk<Written>(
      [records](RaftDisk& disk) {
        absl::Status status = disk.WriteLog(*records);
        return Written{std::move(status), disk.wal->syncs(), disk.wal->TakeUnneeded(),
                       disk.wal->TakeDropFailed()};
      },
      [this, write, records](const Written& written) {
        if (written.drop_failed) {
          ProbeDisk();
        }
        if (!written.unneeded.empty()) {
          RemoveFiles(
              [paths = written.unneeded](RaftDisk& disk) { return disk.RemoveSegments(paths); });
        }
        if (absl::IsResourceExhausted(written.status) && failed_.ok()) {
          WaitForRoom(written.status, [this, write, records] { WriteBatch(write, records); });
        } else {
          Wrote(write, written.status, written.syncs);
        }
      });
}

void RaftLog::Wrote(uint64_t write, const absl::Status& status, uint64_t syncs) {
  write_in_flight_ = false;
  wal_syncs_ = syncs;
  if (!failed_.ok()) {
    return;
  }
  if (!status.ok()) {
    Fail(status);
    return;
  }
  write_done_ = write;
  if (stalled_ || (trim_write_ != 0 && trim_write_ <= write_done_)) {
    stalled_ = false;
    trim_write_ = trim_write_ <= write_done_ ? 0 : trim_write_;
    CheckRoom();
  }
  WriteIfIdle();
  Release();
  if (const std::optional<uint64_t> index = reports_.Done(write_done_)) {
    ballast_craft_update update;
    const int result = ballast_craft_persisted(core_.get(), NowMs(), *index, &update);
    Took(result, update, {});
  }
  if (install_write_ != 0 && write_done_ >= install_write_) {
    install_write_ = 0;
    LoadImage(0);
  }
  CommitOwnSnapshotIfDurable();
  TellRole();  // a lone voter leads once its term is durable
}

void RaftLog::ProbeDisk() {
  if (!failed_.ok()) {
    return;
  }
  OnDisk<absl::Status>([](RaftDisk& disk) { return disk.wal->Probe(); },
                       [this](const absl::Status& status) {
                         if (!status.ok()) {
                           Fail(status);
                         }
                       });
}

// --- timer --------------------------------------------------------------------------------------

void RaftLog::ArmTimer(uint64_t deadline_ms) {
  deadline_ms_ = std::max<uint64_t>(deadline_ms, 1);
  if (armed_ms_ != 0 && armed_ms_ <= deadline_ms_) {
    return;  // it fires early and is armed again: cheaper than moving it at every message
  }
  if (armed_ms_ != 0) {
    owner_.Cancel(timer_);
  }
  StartTimer(deadline_ms_);
}

void RaftLog::StartTimer(uint64_t at_ms) {
  const uint64_t now = NowMs();
  // Often enough to notice stalls of this thread, and a connection that has ended.
  const uint64_t step_ms = absl::ToInt64Milliseconds(options_.election_timeout / 2);
  armed_ms_ = std::max(now, IsLone() ? at_ms : std::min(at_ms, now + step_ms));
  timer_ = owner_.RunUrgentAfter(absl::Milliseconds(armed_ms_ - now), [this, alive = alive_] {
    if (*alive) {
      OnTimer();
    }
  });
}

void RaftLog::AdaptElectionTimeout(uint64_t now_ms) {
  for (const auto& [id, peer] : peers_) {
    if (transport_.IsDisconnected(NodeId(id))) pace_.OnDisconnected(NodeId(id));
  }
  // A leader whose connection has ended is not slow. Pre-votes, which a candidate asks for in the
  // term of its last leader, disturb nobody, and may be repeated early.
  const bool leader_is_gone =
      followed_.term == core_term_ &&
      (core_state_ == BALLAST_CRAFT_CANDIDATE || transport_.IsDisconnected(followed_.leader));
  const absl::Duration process_delay =
      options_.process_delay ? options_.process_delay() : absl::ZeroDuration();
  election_timeout_ = leader_is_gone ? options_.election_timeout
                                     : pace_.Timeout(process_delay, absl::Milliseconds(now_ms));
  deadline_ms_ =
      ballast_craft_set_election_timeout(core_.get(), static_cast<uint32_t>(ElectionMs()));
}

void RaftLog::OnTimer() {
  const uint64_t due_ms = std::exchange(armed_ms_, 0);
  if (!failed_.ok()) {
    return;
  }
  if (Leads()) {
    PostToOwner([this] { MaintainMembers(); });
  } else if (WasRemoved()) {
    return;  // the next message starts the timer again
  }
  const uint64_t now = NowMs();
  pace_.OnTimer(absl::Milliseconds(now) - absl::Milliseconds(due_ms), absl::Milliseconds(now));
  AdaptElectionTimeout(now);
  // Followers stay connected with each other, so that an election waits for no TLS handshake.
  const uint64_t timeout_ms = absl::ToInt64Milliseconds(options_.election_timeout);
  if (core_state_ == BALLAST_CRAFT_FOLLOWER && members().IsVoter(options_.self) &&
      now % (kTimeoutsPerKeepalive * timeout_ms) < timeout_ms / 2) {
    for (const auto& [node, member] : members().members) {
      if (node != followed_.leader) Send(node, RaftMessage::Of(ConfirmMessage{}));
    }
  }
  if (now < deadline_ms_) {
    StartTimer(deadline_ms_);
    return;
  }
  // After a pause of this process the messages that would have stopped the timer may not have
  // been read yet: one interval for them, before we disturb a leader that is well.
  const uint64_t interval_ms =
      static_cast<uint64_t>(absl::ToInt64Milliseconds(options_.heartbeat_interval));
  if (!grace_given_ && core_state_ == BALLAST_CRAFT_FOLLOWER && now - deadline_ms_ > interval_ms) {
    grace_given_ = true;
    StartTimer(now + interval_ms);
    return;
  }
  grace_given_ = false;
  const bool is_voter = members().IsVoter(options_.self);
  if (!is_voter) {
    followed_ = {};
    TellRole();
  }
  if (core_state_ == BALLAST_CRAFT_FOLLOWER && is_voter && !IsLone() && !BelowFloor()) {
    const auto leader = peers_.find(followed_.leader.value());
    LogEvent(LogLevel::kInfo, "raft.election",
             {{"term", core_term_},
              {"why", leader == peers_.end() || followed_.term != core_term_
                          ? std::string("this term has no leader")
                          : absl::StrCat("no message from leader ", followed_.leader.value(),
                                         " for ", now - leader->second.heard_ms, " ms")}});
  }
  ballast_craft_update update;
  const int result = ballast_craft_timeout(core_.get(), now, &update);
  Took(result, update, {});
  HandOver();
}

}  // namespace ballast
