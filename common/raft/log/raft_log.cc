// SPDX-License-Identifier: Apache-2.0
// Proposals, applying, reads and roles. What the core demands is in raft_log_step.cc.
#include "common/raft/log/raft_log.h"

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/types/error.h"

namespace ballast {
namespace {

absl::Status NotLeader() { return NotLeaderError(""); }
absl::Status OutcomeUnknown() {
  return MakeError(v1::REASON_OUTCOME_UNKNOWN, "leadership was lost before the result was known");
}
absl::Status Overloaded() {
  return MakeError(v1::REASON_OVERLOADED, "too many proposals and reads are pending");
}

// What an entry costs beside its payload, for thresholds.
constexpr uint64_t kEntryOverheadBytes = 64;

constexpr size_t kReadsAtOnce = 16;

// One submission ends behind the proposal with which it reaches so much, so that no turn is long.
constexpr size_t kSubmissionEntriesMax = 4096;
constexpr uint64_t kSubmissionBytesMax = MiB(4);

}  // namespace

RaftLog::RaftLog(RaftLogOptions options, Clock& clock, Executor& owner, Executor& disk,
                 Executor& snapshots, RaftTransport& transport, StateMachine& machine)
    : options_(std::move(options)),
      clock_(clock),
      owner_(owner),
      disk_executor_(disk),
      snapshot_executor_(snapshots),
      transport_(transport),
      machine_(machine),
      advertise_(options_.advertise),
      growth_(log_reserve_bytes()) {
  const ballast_craft_config config = CoreConfig(options_);
  core_.reset(ballast_craft_create(&config));
  CHECK(core_ != nullptr);
  snapshot_log_bytes_ = options_.snapshot_log_bytes;
  for (const NodeId voter : options_.voters) {
    if (voter < options_.self) {
      snapshot_log_bytes_ += options_.snapshot_log_bytes / 4;
    }
  }
}

RaftLog::~RaftLog() {
  *alive_ = false;
  if (armed_ms_ != 0) {
    owner_.Cancel(timer_);
  }
  transport_.SetReceiver(nullptr);
}

void RaftLog::PostToOwner(absl::AnyInvocable<void()> task) {
  owner_.Post([alive = alive_, task = std::move(task)]() mutable {
    if (*alive) {
      task();
    }
  });
}

void RaftLog::PostToOwnerAfter(absl::Duration delay, absl::AnyInvocable<void()> task) {
  owner_.RunAfter(delay, [alive = alive_, task = std::move(task)]() mutable {
    if (*alive) task();
  });
}

void RaftLog::LogEvent(LogLevel level, absl::string_view event,
                       absl::Span<const LogField> fields) const {
  std::vector<LogField> all = {{"group", options_.group.value()}, {"node", options_.self.value()}};
  all.insert(all.end(), fields.begin(), fields.end());
  Log(level, event, all);
}

// --- proposals and reads ------------------------------------------------------------------------

void RaftLog::Propose(std::string command, ProposeCallback done) {
  absl::Status refused;
  if (command.size() > kLogEntryBytesMax) {
    refused = InvalidArgument(
        absl::StrCat("a command of ", command.size(), " bytes is longer than ", kLogEntryBytesMax));
  } else if (!LeadsReady()) {
    refused = NotLeader();
  } else if (stalled_) {
    refused = room().growth;
  } else if (queued_.size() + waiting_.size() >= options_.proposals_max ||
             client_bytes_ + command.size() > options_.proposal_bytes_max) {
    refused = Overloaded();
  } else if (IsLevelRecord(command)) {
    refused = InvalidArgument("only the log itself raises the feature level");
  } else {
    refused = CheckRequiredLevel(machine_.RequiredLevel(command), state());
  }
  if (!refused.ok()) {
    PostToOwner([refused, done = std::move(done)]() mutable { done(refused); });
    return;
  }
  Enqueue(std::move(command), std::move(done));
}

void RaftLog::Enqueue(std::string command, ProposeCallback done) {
  client_bytes_ += command.size();
  queued_.push_back({std::make_shared<const std::string>(std::move(command)), std::move(done)});
  Schedule();
}

void RaftLog::ReadBarrier(ReadCallback done) {
  const bool serves = Leads() && level_ >= BaseLevel();
  if (!serves || reads_.size() >= options_.proposals_max) {
    absl::Status refused = serves ? Overloaded() : NotLeader();
    PostToOwner([refused, done = std::move(done)]() mutable { done(refused); });
    return;
  }
  reads_.Add(std::move(done));
  Schedule();
}

// What was proposed in one turn of the executor is submitted together, in a turn of its own.
void RaftLog::Schedule() {
  if (!turn_scheduled_) {
    turn_scheduled_ = true;
    PostToOwner([this] { RunTurn(); });
  }
}

void RaftLog::RunTurn() {
  turn_scheduled_ = false;
  SubmitQueued();
  StartReadRound();
  ServeReads();
}

void RaftLog::SubmitQueued() {
  if (queued_.empty() || submitted_ > committed_ || hand_over_until_ms_ != 0) {
    return;
  }
  std::vector<Proposal> proposals;
  for (uint64_t bytes = 0; !queued_.empty() && proposals.size() < kSubmissionEntriesMax &&
                           bytes < kSubmissionBytesMax;) {
    bytes += queued_.front().command->size();
    proposals.push_back(std::move(queued_.front()));
    queued_.pop_front();
  }
  ballast_craft_update update;
  const int result =
      ballast_craft_submit(core_.get(), NowMs(), static_cast<uint32_t>(proposals.size()), &update);
  if (result == BALLAST_CRAFT_NOT_LEADER) {  // a transfer is under way
    for (Proposal& proposal : proposals) {
      client_bytes_ -= proposal.command->size();
      proposal.done(NotLeader());
    }
    Schedule();  // for the rest
    return;
  }
  std::vector<LogEntry> entries;
  entries.reserve(proposals.size());
  uint64_t index = update.entries.first;
  for (Proposal& proposal : proposals) {
    waiting_.push_back({.index = index++,
                        .term = update.term,
                        .bytes = proposal.command->size(),
                        .done = std::move(proposal.done)});
    entries.push_back(
        {.term = update.term, .type = EntryType::kCommand, .payload = std::move(proposal.command)});
  }
  submitted_ = index - 1;
  Took(result, update, std::move(entries));
}

void RaftLog::StartReadRound() {
  if (!Leads() || committed_ < floor_ || !reads_.WantsRound()) {
    return;
  }
  ++context_;
  reads_.StartRound(context_, committed_);
  if (IsLone()) {
    reads_.Confirm();
    return;
  }
  for (const auto& [node, member] : members().members) {
    if (member.role == Membership::Role::kVoter) {
      Send(node, RaftMessage::Of(ConfirmMessage{}));
    }
  }
}

void RaftLog::ServeReads() {
  if (!Leads()) {
    return;
  }
  if (const uint64_t round = reads_.number(); round != 0) {
    size_t confirmed = 1;  // ourselves
    for (const auto& [id, peer] : peers_) {
      confirmed += peer.confirmed >= round && members().IsVoter(NodeId(id)) ? 1 : 0;
    }
    if (confirmed > members().VoterCount() / 2) {
      reads_.Confirm();
      StartReadRound();
    }
  }
  // Each may take a while, and heartbeats must go out in between.
  const SteadyTime end = clock_.SteadyNow() + options_.apply_slice;
  while (true) {
    std::vector<ReadCallback> served = reads_.TakeServable(applied_, kReadsAtOnce);
    for (ReadCallback& done : served) {
      done(absl::OkStatus());
    }
    if (served.size() < kReadsAtOnce) {
      return;
    }
    if (clock_.SteadyNow() >= end) {
      Schedule();
      return;
    }
  }
}

// --- applying -----------------------------------------------------------------------------------

void RaftLog::ScheduleApply() {
  if (!apply_scheduled_ && !installing_ && applied_ < committed_ && failed_.ok()) {
    apply_scheduled_ = true;
    PostToOwner([this] { ApplySlice(); });
  }
}

void RaftLog::ApplySlice() {
  apply_scheduled_ = false;
  const SteadyTime end = clock_.SteadyNow() + options_.apply_slice;
  for (uint32_t n = 0; n < options_.apply_slice_entries_max; ++n) {
    if (installing_ || applied_ >= committed_ || !failed_.ok()) {
      break;
    }
    ApplyOne(applied_ + 1);
    if (n % 8 == 7 && clock_.SteadyNow() >= end) {
      break;
    }
  }
  ServeReads();
  TellRole();
  if (bytes_since_check_ >= log_reserve_bytes() / 4) {
    CheckRoom();
  }
  MaybeSnapshot();
  ScheduleApply();
}

void RaftLog::ApplyOne(uint64_t index) {
  const LogEntry entry = log_.At(index);
  std::string result;
  if (entry.type == EntryType::kCommand) {
    absl::StatusOr<std::string> applied = ApplyCommand(index, *entry.payload);
    if (!applied.ok()) {
      Fail(applied.status());
      return;
    }
    result = *std::move(applied);
  }
  applied_ = index;
  if (entry.type == EntryType::kChange) {
    TellMembers();
  }
  bytes_since_snapshot_ += entry.bytes() + kEntryOverheadBytes;
  bytes_since_check_ += entry.bytes() + kEntryOverheadBytes;
  if (!waiting_.empty() && waiting_.front().index == index) {
    Waiting waiting = std::move(waiting_.front());
    waiting_.pop_front();
    CHECK_EQ(waiting.term, entry.term) << " at " << index;
    client_bytes_ -= waiting.bytes;
    waiting.done(Applied{.index = RaftIndex(index), .result = std::move(result)});
  }
}

// --- roles --------------------------------------------------------------------------------------

void RaftLog::RoleMayHaveChanged(const ballast_craft_update& update) {
  if (update.state == core_state_ && update.term == core_term_) {
    return;
  }
  // Several changes may have collapsed into one; a leader of another term is another leadership.
  const bool led = core_state_ == BALLAST_CRAFT_LEADER;
  core_state_ = update.state;
  core_term_ = update.term;
  if (led) {
    DropClients(OutcomeUnknown(), NotLeader());
  }
  if (core_state_ == BALLAST_CRAFT_LEADER) {
    // Everything committed in earlier terms is at or below the last entry now, barrier included.
    floor_ = update.last;
    elected_ms_ = NowMs();
    for (auto& [id, peer] : peers_) {
      peer.confirmed = peer.acknowledged = 0;
      peer.replaced = false;
      peer.heard_ms = NowMs();
      peer.responded_ms.reset();
      peer.rounds = {};
      peer.admitting = 0;
      peer.sent = 0;
    }
  }
  TellRole();
}

void RaftLog::DropClients(const absl::Status& submitted, const absl::Status& queued) {
  std::deque<Waiting> waiting = std::move(waiting_);
  waiting_.clear();
  submitted_ = 0;
  std::deque<Proposal> proposals = std::move(queued_);
  queued_.clear();
  client_bytes_ = 0;
  std::vector<ReadCallback> reads = reads_.TakeAll();
  for (Waiting& w : waiting) {
    PostToOwner([submitted, done = std::move(w.done)]() mutable { done(submitted); });
  }
  for (Proposal& p : proposals) {
    PostToOwner([queued, done = std::move(p.done)]() mutable { done(queued); });
  }
  for (ReadCallback& r : reads) {
    PostToOwner([queued, done = std::move(r)]() mutable { done(queued); });
  }
}

ReplicatedLog::State RaftLog::state() const {
  State state;
  state.role = LeadsReady()                                             ? Role::kLeader
               : core_state_ == BALLAST_CRAFT_FOLLOWER || !failed_.ok() ? Role::kFollower
                                                                        : Role::kCandidate;
  state.term = RaftTerm(core_term_);
  if (Leads()) {
    state.leader = options_.self;
  } else if (failed_.ok() && core_state_ == BALLAST_CRAFT_FOLLOWER &&
             followed_.term == core_term_) {
    state.leader = followed_.leader;
  }
  state.committed = RaftIndex(committed_);
  state.applied = RaftIndex(applied_);
  state.last = RaftIndex(log_.last_index());
  state.durable = RaftIndex(reports_.reported());
  state.whole = begun_ && !BelowFloor();
  state.wal_syncs = wal_syncs_;
  state.feature_level = level_;
  state.feature_level_proposed = std::max(level_, level_in_flight_);
  return state;
}

void RaftLog::SetRoleObserver(RoleObserver observer) {
  observer_ = std::move(observer);
  PostToOwner([this] {
    if (observer_) {
      observer_(state());
    }
  });
}

void RaftLog::TellRole() {
  if (LeadsCaughtUp() && std::exchange(polled_term_, core_term_) != core_term_) {
    PollLevels(core_term_);
  }
  const State now = state();
  if (told_.role == now.role && told_.term == now.term && told_.leader == now.leader) {
    return;
  }
  told_ = now;
  TellMembers();
  LogEvent(LogLevel::kInfo, "raft.role",
           {{"term", core_term_},
            {"role", now.role == Role::kLeader     ? "leader"
                     : now.role == Role::kFollower ? "follower"
                                                   : "candidate"},
            {"leader", now.leader.value_or(NodeId()).value()}});
  PostToOwner([this, now] {
    if (observer_) {
      observer_(now);
    }
  });
}

void RaftLog::TransferLeadership(NodeId to) {
  if (!Leads() || hand_over_until_ms_ != 0 || IsLone()) {
    return;
  }
  hand_over_to_ = to;
  hand_over_until_ms_ = NowMs() + ElectionMs();
  HandOver();
}

// The core would tell a voter to take over at its next acknowledgement, whatever it still lacks, and
// only once; the voter declines, and the group stands still for an election timeout. So nothing is
// submitted until one has the whole log, and that one is told.
void RaftLog::HandOver() {
  if (hand_over_until_ms_ == 0) {
    return;
  }
  NodeId heir;
  for (const auto& [id, peer] : peers_) {
    const NodeId node(static_cast<uint32_t>(id));
    if ((hand_over_to_ == NodeId() || hand_over_to_ == node) && !peer.replaced &&
        members().IsVoter(node) && peer.acknowledged >= log_.last_index()) {
      heir = node;
    }
  }
  if (heir == NodeId() && Leads() && NowMs() < hand_over_until_ms_) {
    return;
  }
  hand_over_until_ms_ = 0;
  if (heir != NodeId() && Leads()) {
    ballast_craft_update update;
    const int result = ballast_craft_transfer(core_.get(), NowMs(), heir.value(), &update);
    if (result != BALLAST_CRAFT_NOT_LEADER) {
      Took(result, update, {});
    }
  }
  Schedule();  // what was held back
}

void RaftLog::Fail(const absl::Status& status) {
  if (!failed_.ok()) {
    return;
  }
  failed_ = status;
  held_.clear();
  fetch_.reset();
  EndOwnSnapshot(absl::UnavailableError(absl::StrCat("the log failed: ", status.message())));
  DropClients(OutcomeUnknown(), NotLeader());
  TellRole();
  if (options_.on_failure) {
    PostToOwner([this, status] { options_.on_failure(status); });
  } else {
    LogEvent(LogLevel::kError, "raft.failed", {{"error", status.ToString()}});
  }
}

}  // namespace ballast
