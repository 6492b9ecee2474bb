// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/stored_log.h"
#include "common/types/error.h"

namespace ballast {

// Membership changes: making them as a leader, and following those in the log.
//
// A membership is in effect once it is appended, and truncation rolls it back. A leader makes one
// change at a time, and only after an entry of its own term is committed. A node follows any leader
// and votes for any candidate, because its own membership may be out of date.

namespace {

// A member responds if it has done so within this many election timeouts.
constexpr uint64_t kRespondsTimeouts = 3;
constexpr size_t kPeersMax = 64;
constexpr absl::Duration kChangeAgainAfter = absl::Milliseconds(50);

std::vector<ballast_craft_member> CoreMembersOf(const Membership& membership) {
  std::vector<ballast_craft_member> members;
  members.reserve(membership.members.size());
  for (const auto& [node, member] : membership.members) {
    members.push_back({.id = node.value(), .voter = member.role == Membership::Role::kVoter});
  }
  return members;
}

std::string MembersText(const Membership& membership) {
  std::string text;
  for (const auto& [node, member] : membership.members) {
    absl::StrAppend(&text, text.empty() ? "" : ",", node.value(), "=", member.address,
                    membership.IsVoter(node) ? "" : "(learner)");
  }
  return text;
}

LogEntry BarrierEntry() {
  return {.type = EntryType::kBarrier, .payload = std::make_shared<const std::string>(8, '\0')};
}

void IgnoreResult(const absl::StatusOr<ReplicatedLog::Applied>&) {}

}  // namespace

// --- what others see ----------------------------------------------------------------------------

const Membership* RaftLog::membership() const { return WasRemoved() ? &removal_ : &members(); }

std::string RaftLog::OwnAddress() const {
  return advertise_.empty() ? AddressInLog(options_, members(), voter_, log_) : advertise_;
}

MemberProgress RaftLog::Progress() const {
  MemberProgress progress{.responding = {options_.self}, .caught_up = {options_.self}};
  const uint64_t now = NowMs();
  for (const auto& [id, peer] : peers_) {
    const absl::Duration timeout =
        transport_.IsDisconnected(NodeId(id)) ? options_.election_timeout : election_timeout_;
    if (peer.responded_ms.has_value() &&
        absl::Milliseconds(now - *peer.responded_ms) <= kRespondsTimeouts * timeout) {
      progress.responding.insert(NodeId(id));
    }
    if (peer.rounds.KeepsUp(now) && !peer.replaced &&
        peer.acknowledged >= members_.At(committed_).version) {
      progress.caught_up.insert(NodeId(id));
    }
  }
  return progress;
}

v1::GetMembersResponse RaftLog::DescribeMembers() const {
  v1::GetMembersResponse response = DescribeMembership(*membership());
  response.set_node_id(options_.self.value());
  response.set_group_id(options_.group.value());
  response.set_is_leader(LeadsReady());
  response.set_leader_address(membership()->AddressOf(state().leader.value_or(NodeId())));
  response.set_change_in_flight(!WasRemoved() && ChangeInFlight());
  if (!LeadsReady()) {
    for (v1::GroupMember& member : *response.mutable_members()) {
      const auto peer = peers_.find(member.node_id());
      if (peer == peers_.end() || state().leader != NodeId(member.node_id())) continue;
      member.set_silent_ms(std::max<uint64_t>(1, NowMs() - peer->second.heard_ms));
    }
    return response;
  }
  const MemberProgress progress = Progress();
  for (v1::GroupMember& member : *response.mutable_members()) {
    const NodeId node(member.node_id());
    member.set_responds(progress.responding.contains(node));
    member.set_caught_up(progress.caught_up.contains(node));
    if (const auto peer = peers_.find(node.value()); peer != peers_.end()) {
      member.set_silent_ms(NowMs() - peer->second.heard_ms);
    }
  }
  return response;
}

void RaftLog::SetMembersObserver(absl::AnyInvocable<void()> observer) {
  members_observer_ = std::move(observer);
}

void RaftLog::TellMembers() {
  if (members_observer_ && !std::exchange(members_tell_scheduled_, true)) {
    PostToOwner([this] {
      members_tell_scheduled_ = false;
      if (members_observer_) members_observer_();
    });
  }
}

// --- leaders ------------------------------------------------------------------------------------

absl::Status RaftLog::CheckChangeAllowed() const {
  if (!LeadsReady()) return NotLeaderError("");
  if (stalled_) return room_.growth;
  if (ChangeInFlight() || hand_over_until_ms_ != 0) {
    return NotReadyError("another membership change is in flight", kChangeAgainAfter);
  }
  return absl::OkStatus();
}

void RaftLog::ChangeMembers(const v1::ChangeMembersRequest& request, ChangeCallback done) {
  const auto respond = [&](absl::StatusOr<uint64_t> result) {
    PostToOwner([result = std::move(result), done = std::move(done)]() mutable { done(result); });
  };
  if (const absl::Status allowed = CheckChangeAllowed(); !allowed.ok()) {
    respond(allowed);
    return;
  }
  if (!CommittedInTerm()) {
    // Until then a change of an earlier leader, which this log lacks, could still be committed.
    SubmitBarrier([this, request, done = std::move(done)](absl::StatusOr<Applied> barrier) mutable {
      if (barrier.ok()) {
        ChangeMembers(request, std::move(done));
      } else {
        done(NotLeaderError(""));
      }
    });
    return;
  }
  absl::StatusOr<Membership> next = PlanMembershipChange(members(), request, Progress());
  if (ReasonOf(next.status()) == v1::REASON_UNSAFE_CHANGE && !IsLone() &&
      NowMs() - elected_ms_ < ElectionMs()) {
    respond(NotReadyError("the new leader has not heard from all voters yet", kChangeAgainAfter));
  } else if (!next.ok()) {
    respond(next.status());
  } else if (*next == members()) {
    respond(members().version);
  } else if (!next->IsVoter(options_.self)) {
    TransferLeadership();
    respond(NotLeaderError(""));
  } else {
    SubmitMembership(
        *std::move(next), [done = std::move(done)](absl::StatusOr<Applied> applied) mutable {
          done(applied.ok() ? absl::StatusOr<uint64_t>(applied->index.value()) : applied.status());
        });
  }
}

uint64_t RaftLog::SubmitMembership(Membership next, ProposeCallback done) {
  next.version = log_.last_index() + 1;
  next.author_address = FormattedAddress(options_);
  for (const auto& [node, member] : next.members) {
    if (!members().Has(node)) {  // what was known about an earlier member with this id is void
      Peer& peer = peers_[node.value()] = Peer{};
      peer.heard_ms = NowMs();
    }
  }
  std::vector<NodeId> removed;
  for (const auto& [node, member] : members().members) {
    if (!next.Has(node)) removed.push_back(node);
  }
  return SubmitOwnEntry(
      next,
      {.type = EntryType::kChange,
       .payload = std::make_shared<const std::string>(EncodeMembership(next))},
      [this, removed, done = std::move(done)](absl::StatusOr<Applied> applied) mutable {
        if (applied.ok() && !removed.empty()) {
          Send(removed.front(),
               RaftMessage::Of(RemovalNotice{members_.At(applied->index.value())}));
        }
        done(std::move(applied));
      });
}

uint64_t RaftLog::SubmitBarrier(ProposeCallback done) {
  return SubmitOwnEntry(members(), BarrierEntry(), std::move(done));
}

uint64_t RaftLog::SubmitOwnEntry(const Membership& for_core, LogEntry entry, ProposeCallback done) {
  const std::vector<ballast_craft_member> core_members = CoreMembersOf(for_core);
  ballast_craft_update update;
  const int result = ballast_craft_submit_members(core_.get(), NowMs(), core_members.data(),
                                                  core_members.size(), &update);
  if (result == BALLAST_CRAFT_NOT_LEADER) {  // a transfer is under way
    PostToOwner([done = std::move(done)]() mutable { done(NotLeaderError("")); });
    return 0;
  }
  const uint64_t index = update.entries.first;
  entry.term = update.term;
  waiting_.push_back({.index = index, .term = update.term, .bytes = 0, .done = std::move(done)});
  Took(result, update, {std::move(entry)});
  return index;
}

// The core keeps a member's progress for as long as it is a member. It commits nothing while entries
// are submitted, so the moment without that member has no other effect.
void RaftLog::ResetProgress(NodeId node) {
  Membership without = members();
  if (without.members.erase(node) == 0 ||
      SubmitOwnEntry(without, BarrierEntry(), IgnoreResult) == 0) {
    return;
  }
  SubmitBarrier(IgnoreResult);
  Peer& peer = peers_[node.value()];
  peer.acknowledged = 0;
  peer.replaced = false;
  peer.rounds = {};
}

void RaftLog::MaintainMembers() {
  TellMembers();  // their progress
  if (!CheckChangeAllowed().ok()) return;
  if (log_.base_index() == 1 && members().members.size() > 1 && members().version > 1 &&
      CanSnapshot()) {
    StartSnapshot();  // the core can send neither entry 1 nor a snapshot that ends with it
  }
  if (address_unlogged_) {
    if (CommittedInTerm()) {
      SubmitMembership(members(), IgnoreResult);
    } else if (OwnEnd().term != core_term_) {
      SubmitBarrier(IgnoreResult);
    }
    return;
  }
  for (const auto& [node, member] : members().members) {
    if (member.role == Membership::Role::kReturning && Progress().caught_up.contains(node)) {
      v1::ChangeMembersRequest promote;
      promote.set_change(v1::ChangeMembersRequest::CHANGE_PROMOTE);
      promote.set_node_id(node.value());
      ChangeMembers(promote, [](const absl::StatusOr<uint64_t>&) {});
      return;
    }
  }
}

// A voter that held its own uncommitted demotion would not stand for election, and would refuse its
// vote to those that lack the entry and still count it.
uint32_t RaftLog::SendableEntries(const ballast_craft_message& append) const {
  const NodeId to(static_cast<uint32_t>(append.peer));
  const uint64_t change = members().version;
  if (!ChangeInFlight() || members().IsVoter(to) || !members_.At(change - 1).IsVoter(to)) {
    return append.entry_count;
  }
  const uint64_t before = change - 1 - std::min(change - 1, append.log_index);
  return static_cast<uint32_t>(std::min<uint64_t>(append.entry_count, before));
}

// --- all nodes ----------------------------------------------------------------------------------

void RaftLog::TookChanges(uint64_t first, bool follows) {
  std::optional<std::string> address;  // this node's, before the first change
  if (members().version >= first) {
    address = members().AddressOf(options_.self);
    members_.TruncateFrom(first);
  }
  for (uint64_t index = first; index <= log_.last_index(); ++index) {
    if (log_.At(index).type != EntryType::kChange) continue;
    if (!address.has_value()) address = members().AddressOf(options_.self);
    absl::StatusOr<Membership> next = MembershipOfEntry(options_, index, *log_.At(index).payload);
    CHECK_OK(next.status());  // see Accepts
    members_.Append(*std::move(next));
  }
  if (!address.has_value()) return;
  address_unlogged_ = false;
  if (follows) TellCoreMembers();  // a leader's core has taken them with the entry
  MembersChanged(*address);
}

void RaftLog::MembersChanged(const std::string& own_address) {
  disk_->tables->SetSoleCopy(members().IsOnlyMember(options_.self));
  const std::string address = members().AddressOf(options_.self);
  // A node that has moved stays where it is while the log passes through other addresses.
  const bool logged = advertise_ == own_address || advertise_ == address;
  if (logged && !own_address.empty() && !address.empty() && address != own_address &&
      !BelowFloor()) {
    advertise_.clear();
  }
  for (const auto& [node, member] : members().members) {
    if (node != options_.self) peers_.try_emplace(node.value());
  }
  if (begun_ && members().version > kFormattedVersion) {
    LogEvent(LogLevel::kInfo, "raft.members",
             {{"version", members().version}, {"members", MembersText(members())}});
  }
  TellRoutes();
  TellMembers();
}

void RaftLog::TellCoreMembers() {
  Membership view = members();
  Membership::Member& self = view.members[options_.self];  // a non-member may be asked to vote (F7)
  if (IsLone() && BelowFloor()) {
    self.role = Membership::Role::kLearner;  // the voter was an earlier directory with this id
  }
  const std::vector<ballast_craft_member> core_members = CoreMembersOf(view);
  ballast_craft_set_members(core_.get(), core_members.data(), core_members.size());
}

void RaftLog::TellRoutes() {
  RaftRoutes routes;
  routes.version = members().version;
  for (const auto& [node, member] : members().members) {
    if (node != options_.self && !member.address.empty()) routes.peers[node] = member.address;
  }
  routes.own_address = OwnAddress();
  routes.own_address_version =
      advertise_.empty() ? routes.version : std::numeric_limits<uint64_t>::max();
  transport_.SetRoutes(routes);
}

RaftLog::Peer* RaftLog::PeerFor(NodeId node) {
  if (node == options_.self || node == NodeId()) return nullptr;
  if (peers_.size() >= kPeersMax && !peers_.contains(node.value())) {
    std::erase_if(peers_, [this](const auto& peer) { return !members().Has(NodeId(peer.first)); });
  }
  return &peers_[node.value()];
}

bool RaftLog::Accepts(NodeId from, const CoreMessage& message) {
  const ballast_craft_message& core = message.core;
  if (core.type == BALLAST_CRAFT_APPEND_RESULT || core.type == BALLAST_CRAFT_VOTE_RESULT) {
    return true;
  }
  const Membership& committed = members_.At(committed_);
  if (core.type == BALLAST_CRAFT_VOTE && committed.version > kFormattedVersion &&
      !committed.Has(from) && !members().Has(from)) {
    Send(from, RaftMessage::Of(RemovalNotice{committed}));
  }
  // Nobody is elected without a lone voter, and a node that lacks the recovery has another history.
  const uint64_t reaches = core.type == BALLAST_CRAFT_APPEND ? core.extra : core.log_index;
  if ((IsLone() && !BelowFloor()) || reaches < members().recovered_index) {
    return false;
  }
  uint64_t index = core.log_index;
  return std::all_of(message.entries.begin(), message.entries.end(), [&](const LogEntry& entry) {
    ++index;
    return entry.type != EntryType::kChange || DecodeChangeEntry(index, *entry.payload).ok();
  });
}

// A notice that lists this node only reports its sender's membership.
void RaftLog::OnRemovalNotice(const RemovalNotice& notice) {
  if (IsSuspect(voter_) && HasUnknownVoter(options_.self, members(), notice.membership)) {
    entry_.reset();  // only a leader can admit it
  }
  if (begun_ && notice.membership.version > voter_.floor.index &&
      HasRunElsewhere(options_.self, advertise_, members(), notice.membership)) {
    const absl::Status superseded = absl::DataLossError(absl::StrCat(
        "a copy of node ", options_.self.value(), " has run at ",
        notice.membership.AddressOf(options_.self), "; restart to catch up before voting"));
    begun_ = false;  // no further message reaches the core
    entering_ = true;
    OnDisk<absl::Status>([record = MakeSuspect(voter_, IncarnationOf(options_))](
                             RaftDisk& disk) { return disk.WriteVoter(record); },
                         [this, superseded](const absl::Status& status) {
                           Fail(status.ok() ? superseded : status);
                         });
  }
  if (notice.membership.Has(options_.self) || notice.membership.version <= membership()->version) {
    return;
  }
  removal_ = notice.membership;
  followed_ = {};
  LogEvent(LogLevel::kInfo, "raft.removed", {{"version", removal_.version}});
  TellRole();
  TellMembers();
}

// Raising the group's feature level, and halting on what this build cannot apply (level_rules.h).

void RaftLog::PollLevels(uint64_t term) {
  if (!Leads() || term != core_term_ || level_ >= options_.feature_level_supported) {
    return;
  }
  const LevelQuery query = level_poll_.Begin(term);
  for (const auto& [node, member] : members().members) {
    Send(node, RaftMessage::Of(query));
  }
  OnLevelReport(options_.self, {.query = query, .supported = options_.feature_level_supported});
  PostToOwnerAfter(2 * options_.election_timeout, [this, term] {
    if (Leads() && level_ < BaseLevel() && level_in_flight_ == 0 &&
        std::exchange(warned_term_, term) != term) {
      LogWarning("raft.upgrade_needed",
                 {{"group", options_.group.value()},
                  {"feature_level", level_},
                  {"action", "upgrade and start a majority of the group's voters"}});
    }
    PollLevels(term);
  });
}

void RaftLog::OnLevelQuery(NodeId from, const LevelQuery& query) {
  Send(from,
       RaftMessage::Of(LevelReport{.query = query, .supported = options_.feature_level_supported}));
}

void RaftLog::OnLevelReport(NodeId from, const LevelReport& report) {
  if (members().Has(from)) {
    level_poll_.Add(from, report);
    MaybeRaiseLevel();
  }
}

void RaftLog::MaybeRaiseLevel() {
  if (!LeadsCaughtUp() || polled_term_ != core_term_ || level_in_flight_ != 0) {
    return;
  }
  FeatureLevel level = level_poll_.MajoritySupports(members(), BaseLevel()) ? BaseLevel() : 0;
  if (const FeatureLevel agreed = level_poll_.Agreed(members()); agreed > std::max(level, level_) &&
                                                                 options_.raises_feature_level &&
                                                                 machine_.AllowsLevelRaise()) {
    level = agreed;
  }
  if (level <= level_) {
    return;
  }
  level_in_flight_ = level;
  // After a failure the next round, or the next leader, proposes it again.
  Enqueue(EncodeLevelRecord(level), [this](const absl::StatusOr<Applied>& applied) {
    level_in_flight_ = 0;
    if (applied.ok()) MaybeRaiseLevel();  // the other reports may have come meanwhile
  });
}

absl::StatusOr<std::string> RaftLog::ApplyCommand(uint64_t index, absl::string_view command) {
  if (IsLevelRecord(command)) {
    ASSIGN_OR_RETURN(const FeatureLevel level,
                     DecodeLevelRecord(command, options_.feature_level_supported));
    if (level > level_) {  // a snapshot's level may be ahead of its index
      level_ = level;
      LogEvent(LogLevel::kInfo, "raft.feature_level", {{"feature_level", level}});
    }
    return std::string();
  }
  if (const auto required = machine_.RequiredLevel(command); !required.ok()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "log entry ", index, " holds a command that this release does not understand (",
        required.status().message(), "): run a newer release"));
  }
  return machine_.Apply(RaftIndex(index), command);
}

absl::Status RaftLog::RestoreImage(const std::string& name, absl::string_view image) {
  if (name == kMembersImageName) {
    install_members_ = std::string(image);
    return absl::OkStatus();
  }
  if (name != kLevelImageName) {
    return machine_.RestoreImage(name, image);
  }
  ASSIGN_OR_RETURN(const FeatureLevel level,
                   DecodeLevelRecord(image, options_.feature_level_supported));
  level_ = std::max(level_, level);
  return absl::OkStatus();
}

// How a new directory enters a group whose membership can change.
//
// It may have the node id of a lost directory, whose votes and acknowledgements it has forgotten. So
// it stays silent until a leader has committed an entry, appended after the request, while that node
// id was not a voter. That entry becomes the directory's floor (voter_entry.h). A leader first
// demotes a voter that asks, and promotes it again when it has caught up.

bool RaftLog::IsFounder(NodeId node, uint64_t incarnation) const {
  const auto founder = voter_.founding.incarnations.find(node);
  return founder != voter_.founding.incarnations.end() && founder->second == incarnation;
}

void RaftLog::OnAdmissionRequest(NodeId from, uint64_t incarnation,
                                 const AdmissionRequest& request) {
  Peer& peer = peers_[from.value()];
  const bool asks_the_voters =
      !request.joined && (members().version == kFormattedVersion || IsFounder(from, incarnation));
  if (asks_the_voters || !members().Has(from) || peer.entered == incarnation ||
      !CheckChangeAllowed().ok()) {
    return;
  }
  const auto ignore = [](const absl::StatusOr<Applied>&) {};  // the request is repeated
  if (!CommittedInTerm()) {
    if (OwnEnd().term != core_term_) SubmitBarrier(ignore);
  } else if (members().IsVoter(from)) {
    Membership next = members();
    next.members[from].role = Membership::Role::kReturning;
    if (CheckMajorityResponds(next, Progress()).ok()) SubmitMembership(std::move(next), ignore);
  } else if (peer.admitting != incarnation) {
    peer.admission_index =
        SubmitBarrier([this, from](const absl::StatusOr<Applied>&) { SendAdmission(from); });
    peer.admitting = peer.admission_index == 0 ? 0 : incarnation;
  } else {
    SendAdmission(from);
  }
}

void RaftLog::SendAdmission(NodeId to) {
  const auto peer = peers_.find(to.value());
  if (Leads() && peer != peers_.end() && peer->second.admitting != 0 &&
      committed_ >= peer->second.admission_index) {
    Send(to, RaftMessage::Of(
                 Admission{.asked = peer->second.admitting,
                           .floor = {.term = core_term_, .index = peer->second.admission_index},
                           .shard_count = options_.shard_count}));
  }
}

void RaftLog::OnAdmission(NodeId from, const Admission& admission) {
  if (entering_ || admission.asked != voter_.incarnation) {
    return;
  }
  if (admission.shard_count != options_.shard_count) {  // its state machine would diverge
    Fail(absl::FailedPreconditionError(
        absl::StrCat("this directory was formatted with ", options_.shard_count,
                     " shards: format a new one with --shards ", admission.shard_count)));
    return;
  }
  EntryDecision decision;
  decision.record = voter_;
  decision.record.entered = true;
  decision.record.floor = admission.floor;
  decision.term = std::max(core_term_, admission.floor.term);
  decision.vote = core_term_ > admission.floor.term ? vote_ : from.value();
  entry_.reset();
  entering_ = true;
  Enter(decision);
}

// What is done with a log that is not open: reading its members, and recovery from a lost majority.

namespace {

// The former members may have gone further than the survivor. Beyond these gaps none of their terms
// and indexes is reused: their fences are lower, and a snapshot replaces their state if they return.
constexpr uint64_t kRecoveryTermGap = uint64_t{1} << 16;
constexpr uint64_t kRecoveryIndexGap = uint64_t{1} << 32;

// Applies the snapshot and all entries, committed or not. Returns the feature level.
absl::StatusOr<FeatureLevel> ApplyStoredLog(const StoredLog& stored, SnapshotStore& snapshots,
                                            FeatureLevel supported, StateMachine& machine) {
  FeatureLevel level = 0;
  const auto raise = [&](absl::string_view record) -> absl::Status {
    ASSIGN_OR_RETURN(const FeatureLevel raised, DecodeLevelRecord(record, supported));
    level = std::max(level, raised);
    return absl::OkStatus();
  };
  uint64_t applied = 0;
  if (stored.snapshot.has_value()) {
    applied = stored.snapshot->id.index;
    machine.Reset();
    for (const SnapshotFile& file : stored.snapshot->files) {
      if (store::IsTableName(file.name)) continue;
      ASSIGN_OR_RETURN(const std::string image, snapshots.ReadImage(stored.snapshot->id, file));
      if (file.name == kLevelImageName) {
        RETURN_IF_ERROR(raise(image));
      } else if (file.name != kMembersImageName) {
        RETURN_IF_ERROR(machine.RestoreImage(file.name, image));
      }
    }
  }
  for (uint64_t index = applied + 1; index <= stored.log.last_index(); ++index) {
    const LogEntry& entry = stored.log.At(index);
    if (entry.type != EntryType::kCommand) continue;
    if (IsLevelRecord(*entry.payload)) {
      RETURN_IF_ERROR(raise(*entry.payload));
    } else {
      RETURN_IF_ERROR(machine.RequiredLevel(*entry.payload).status());
      machine.Apply(RaftIndex(index), *entry.payload);
    }
  }
  return level;
}

}  // namespace

absl::StatusOr<Membership> RaftLog::ReadMembership(FileSystem& fs, const RaftLogOptions& options) {
  ASSIGN_OR_RETURN(StoredLog stored, ReadStored(fs, options));
  if (const auto moved = MovedLoneAddress(options, stored.members.latest())) {
    stored.members.OverrideAddress(options.self, *moved);
  }
  return stored.members.latest();
}

absl::StatusOr<std::string> RaftLog::ReadOwnAddress(FileSystem& fs, const RaftLogOptions& options) {
  if (!options.advertise.empty()) return options.advertise;
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  VoterRecord voter;
  if (options.joined) {
    ASSIGN_OR_RETURN(voter, RaftDisk(fs, options.folder, {}).ReadVoter());
  }
  const Membership& latest = stored.members.latest();
  return MovedLoneAddress(options, latest)
      .value_or(AddressInLog(options, latest, voter, stored.log));
}

absl::Status RaftLog::ReadState(FileSystem& fs, const RaftLogOptions& options,
                                StateMachine& machine) {
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  SnapshotStore snapshots(fs, JoinPath(options.folder, "snapshot"),
                          SnapshotOwnerOf(options, FormattedConfiguration(options)));
  return ApplyStoredLog(stored, snapshots, options.feature_level_supported, machine).status();
}

// The snapshot's manifest is the one step that takes effect: the next start drops the log for it.
absl::Status RaftLog::ForceLoneVoter(FileSystem& fs, const RaftLogOptions& options,
                                     StateMachine& machine, const ImageRewriter& rewrite) {
  ASSIGN_OR_RETURN(const StoredLog stored, ReadStored(fs, options));
  const Membership& before = stored.members.latest();
  const uint64_t last = stored.log.last_index();
  if (last == 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        "node ", options.self.value(), " has never received the metadata: recover another node"));
  }
  RaftDisk disk(fs, options.folder, SnapshotOwnerOf(options, FormattedConfiguration(options)), [&] {
    return options.mark_membership_format ? options.mark_membership_format(fs) : absl::OkStatus();
  });
  GiveTables(options, disk, machine);
  ASSIGN_OR_RETURN(
      const FeatureLevel level,
      ApplyStoredLog(stored, disk.snapshots, options.feature_level_supported, machine));

  const SnapshotId id{.index = last + kRecoveryIndexGap,
                      .term = std::max(stored.term, stored.log.TermAt(last)) + kRecoveryTermGap};
  Membership alone;
  alone.version = alone.recovered_index = id.index;
  alone.author_address = FormattedAddress(options);
  std::string address = MovedLoneAddress(options, before).value_or(before.AddressOf(options.self));
  if (!options.advertise.empty()) address = options.advertise;
  alone.members[options.self] = {.address = address.empty() ? alone.author_address : address,
                                 .role = Membership::Role::kVoter};

  std::vector<SnapshotFile> files;
  const auto write = [&](const std::string& name, absl::string_view image) {
    files.push_back({.name = name, .bytes = image.size(), .crc = ComputeCrc32c(image)});
    return disk.WritePage(id, name, 0, image);
  };
  for (const auto& [name, pieces] : machine.BeginAllImages()) {
    std::string image = pieces->Next(std::string::npos);
    if (rewrite) {
      ASSIGN_OR_RETURN(image, rewrite(std::move(image)));
    }
    RETURN_IF_ERROR(write(name, image));
  }
  RETURN_IF_ERROR(write(kLevelImageName, EncodeLevelRecord(std::max(level, kFeatureLevelBase))));
  RETURN_IF_ERROR(write(kMembersImageName, EncodeMembership(alone)));
  RETURN_IF_ERROR(disk.CommitSnapshot(id, files));

  absl::StatusOr<VoterRecord> voter = disk.ReadVoter();
  if (absl::IsNotFound(voter.status())) return absl::OkStatus();  // formatted as a lone voter
  RETURN_IF_ERROR(voter.status());
  voter->entered = true;
  return disk.WriteVoter(*voter);
}

}  // namespace ballast
