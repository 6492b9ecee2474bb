// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/raft/raft_cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/crc.h"
#include "common/raft/log/raft_message.h"
#include "common/types/error.h"

namespace ballast::testing {

using Role = ReplicatedLog::Role;

namespace {

// A vote that counts, for whoever the message goes to.
bool IsVote(const std::string& bytes) {
  const absl::StatusOr<RaftMessage> message = DecodeRaftMessage(bytes);
  const auto* const core = message.ok() ? std::get_if<CoreMessage>(&message->body) : nullptr;
  return core != nullptr && core->core.type == BALLAST_CRAFT_VOTE_RESULT &&
         core->core.flag_a != 0 && core->core.flag_b == 0;
}

}  // namespace

class RaftCluster::Transport final : public RaftTransport {
 public:
  Transport(RaftCluster* cluster, size_t self) : cluster_(cluster), self_(self) {}
  void Send(NodeId to, std::string envelope) override {
    cluster_->Deliver(self_, to.value() - 1, std::move(envelope));
  }
  void SetReceiver(Receiver receiver) override { receiver_ = std::move(receiver); }
  bool IsDisconnected(NodeId peer) const override {
    return cluster_->profile_.link_bytes_per_second != 0 && !cluster_->Running(peer.value() - 1);
  }
  void Receive(size_t from, std::string envelope) {
    if (receiver_) {
      receiver_(NodeId(static_cast<uint32_t>(from + 1)), std::move(envelope));
    }
  }

 private:
  RaftCluster* const cluster_;
  const size_t self_;
  Receiver receiver_;
};

class RaftCluster::Machine final : public StateMachine {
 public:
  Machine(RaftCluster* cluster, size_t self) : cluster_(cluster), self_(self) {}
  std::string Apply(RaftIndex index, absl::string_view command) override {
    cluster_->OnApplied(index.value(), command);
    return set.Apply(index, command);
  }
  std::vector<std::string> ImageNames() const override { return set.ImageNames(); }
  std::string TakeImage(const std::string& name) const override { return set.TakeImage(name); }
  absl::Status RestoreImage(const std::string& name, absl::string_view image) override {
    return set.RestoreImage(name, image);
  }
  void Reset() override {
    cluster_->installs_ += cluster_->Running(self_) ? 1 : 0;  // not at the start
    set.Reset();
  }

  SetMachine set;

 private:
  RaftCluster* const cluster_;
  const size_t self_;
};

RaftCluster::RaftCluster(uint64_t seed, const Profile& profile)
    : seed_(seed),
      profile_(profile),
      sim_(seed),
      members_(profile.voters + profile.spares),
      lost_disks_(profile.voters,
                  [this](size_t member) {
                    return Running(member) ? std::optional(members_[member].log->state())
                                           : std::nullopt;
                  }),
      cut_(members_.size(), std::vector<bool>(members_.size())) {
  for (size_t i = 0; i < members_.size(); ++i) {
    members_[i].fs = std::make_unique<MemFileSystem>();
    members_[i].joined = i >= profile.voters;
    CHECK_OK(RaftLog::Format(*members_[i].fs, OptionsOf(i)));
    Start(i);
  }
}

const SetMachine& RaftCluster::machine(size_t member) const {
  return members_[member].machine->set;
}

RaftCluster::~RaftCluster() {
  for (Member& m : members_) {
    m.log.reset();
  }
}

RaftLogOptions RaftCluster::OptionsOf(size_t member) {
  RaftLogOptions options;
  options.cluster_id = "simulated";
  options.group = GroupId(3);
  options.self = NodeId(static_cast<uint32_t>(member + 1));
  options.joined = members_[member].joined;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (options.joined ? i == member : i < profile_.voters) {
      options.voters.push_back(NodeId(static_cast<uint32_t>(i + 1)));
      options.addresses[options.voters.back()] = absl::StrCat("node:", i + 1);
    }
  }
  options.folder = "/log";
  options.seed = seed_ * 1000 + members_[member].incarnation;
  options.snapshot_log_bytes = profile_.snapshot_log_bytes;
  options.proposal_bytes_max = profile_.proposal_bytes_max;
  options.segment_bytes = profile_.segment_bytes;
  options.trailing_entries_max = profile_.trailing_entries_max;
  options.inflight_entries_max = profile_.inflight_entries_max;
  options.fetch_page_bytes = profile_.fetch_page_bytes;
  options.fetch_lease = profile_.fetch_lease;
  if (!profile_.election_timeouts.empty()) {
    options.election_timeout = profile_.election_timeouts[member];
  }
  options.install_timeout = absl::Milliseconds(300);
  options.fetch_retry = absl::Milliseconds(50);
  options.apply_slice_entries_max = 20;
  if (profile_.feature_levels.contains(member)) {
    options.feature_level_supported = profile_.feature_levels[member];
  }
  options.on_failure = [this, member](const absl::Status& status) {
    members_[member].failure = status;
    // A member of an older release is meant to halt at a raise.
    const bool outdated = absl::IsFailedPrecondition(status) &&
                          profile_.feature_levels.contains(member) &&
                          profile_.feature_levels[member] < kFeatureLevelBase;
    if (!members_[member].disk_fails && !outdated) {
      Violate(absl::StrCat("member ", member, " failed: ", status.ToString()));
    }
  };
  return options;
}

void RaftCluster::Start(size_t member) {
  Member& m = members_[member];
  CHECK(m.log == nullptr);
  ++m.incarnation;
  m.failure = absl::OkStatus();
  m.disk_fails = false;
  FreeDisk(member);
  m.owner = sim_.MakeExecutor();
  // Some disks are slow: elections then find writes of the last term still under way.
  const absl::Duration latency = faults_ && rng().OneIn(4)
                                     ? std::min(20 * profile_.disk_jitter, absl::Milliseconds(400))
                                     : profile_.disk_jitter;
  m.disk = std::make_unique<SimDiskExecutor>(sim_, sim_.MakeExecutor(), latency);
  m.snapshots = std::make_unique<SimDiskExecutor>(sim_, sim_.MakeExecutor(), latency);
  m.transport = std::make_unique<Transport>(this, member);
  m.machine = std::make_unique<Machine>(this, member);
  auto log = RaftLog::Open(OptionsOf(member), sim_, *m.owner, *m.disk, *m.snapshots, *m.fs,
                           *m.transport, *m.machine);
  if (!log.ok()) {
    Violate(absl::StrCat("member ", member, " cannot start: ", log.status().ToString()));
    return;
  }
  m.log = *std::move(log);
  m.log->SetRoleObserver(
      [this, member](const ReplicatedLog::State& state) { OnRole(member, state); });
  m.log->SetMembersObserver([this, member] { CheckMembers(member); });
  Trace(absl::StrCat("start ", member));
}

void RaftCluster::Crash(size_t member) {
  Member& m = members_[member];
  m.log.reset();
  m.disk.reset();
  m.snapshots.reset();
  m.owner.reset();
  m.fs->Crash(&rng());
  Trace(absl::StrCat("crash ", member));
}

void RaftCluster::CrashSoon(size_t member) {
  members_[member].disk_fails = true;
  members_[member].fs->FailAfter(rng().Between(1, 12));
  sim_.At(absl::Milliseconds(rng().Between(1, 15)), [this, member] {
    if (Running(member)) {
      Crash(member);
    }
  });
}

bool RaftCluster::ReplaceDisk(size_t member) {
  if (!lost_disks_.Lose(member, applied_.empty() ? 0 : applied_.rbegin()->first)) {
    return false;
  }
  Reformat(member, /*joined=*/false);
  return true;
}

void RaftCluster::Reformat(size_t member, bool joined) {
  Member& m = members_[member];
  if (Running(member)) {
    Crash(member);
  }
  m.joined = joined;
  ++m.incarnation;
  old_disks_.push_back(std::exchange(m.fs, std::make_unique<MemFileSystem>()));
  CHECK_OK(RaftLog::Format(*m.fs, OptionsOf(member)));
  Trace(absl::StrCat("new disk ", member));
}

std::unique_ptr<MemFileSystem> RaftCluster::CopyDisk(size_t member) {
  MemFileSystem& from = *members_[member].fs;
  auto to = std::make_unique<MemFileSystem>();
  for (const char* folder : {"/log", "/log/wal", "/log/snapshot"}) {
    CHECK_OK(to->CreateDir(folder));
    CHECK_OK(to->SyncDir(ParentPath(folder)));
  }
  for (const std::string& file : from.Files()) {
    const absl::StatusOr<std::string> content = ReadFile(from, file);
    CHECK_OK(content.status());
    CHECK_OK(WriteFileAtomically(*to, file, *content));
  }
  return to;
}

void RaftCluster::ReturnTo(size_t member, std::unique_ptr<MemFileSystem> old) {
  if (Running(member)) {
    Crash(member);
  }
  old_disks_.push_back(std::exchange(members_[member].fs, std::move(old)));
  Start(member);
  members_[member].disk_fails = true;
}

void RaftCluster::FillDisk(size_t member, uint64_t bytes) {
  MemFileSystem& fs = *members_[member].fs;
  const SpaceInfo space = *fs.Space("/");
  fs.SetSpace(space.capacity_bytes - space.free_bytes + bytes);
}

void RaftCluster::FreeDisk(size_t member) { members_[member].fs->SetSpace(TiB(1)); }

std::optional<size_t> RaftCluster::Leader() const {
  std::optional<size_t> leader;
  RaftTerm term;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (Running(i) && members_[i].log->state().role == Role::kLeader &&
        members_[i].log->state().term > term) {
      leader = i;
      term = members_[i].log->state().term;
    }
  }
  return leader;
}

// --- network ------------------------------------------------------------------------------------

void RaftCluster::Isolate(size_t member) {
  for (size_t i = 0; i < members_.size(); ++i) {
    cut_[member][i] = cut_[i][member] = i != member;
  }
}

void RaftCluster::HealNetwork() {
  for (std::vector<bool>& row : cut_) {
    row.assign(row.size(), false);
  }
}

void RaftCluster::Delay(size_t member, absl::Duration span) {
  for (auto& [link, until] : link_busy_until_) {
    if (link.first == member || link.second == member)
      until = std::max(until, sim_.SteadyNow() + span);
  }
}

void RaftCluster::Arrive(size_t from, size_t to, const std::string& bytes) {
  Member& m = members_[to];
  m.owner->Post([transport = m.transport.get(), from, bytes] { transport->Receive(from, bytes); });
}

void RaftCluster::Deliver(size_t from, size_t to, const std::string& bytes) {
  if (faults_ && IsVote(bytes) && rng().OneIn(4)) {
    CrashAfterItsVote(from, to, bytes);
    return;
  }
  if (cut_[from][to] || rng().Below(1000) < profile_.loss_per_mille) {
    return;
  }
  if (profile_.link_bytes_per_second != 0) {
    SteadyTime& until = link_busy_until_[{from, to}];
    until = std::max(until, sim_.SteadyNow()) +
            absl::Seconds(bytes.size()) / profile_.link_bytes_per_second;
    sim_.At(until - sim_.SteadyNow() + profile_.delay_max, [this, from, to, bytes] {
      if (Running(to)) Arrive(from, to, bytes);
    });
    return;
  }
  const int copies = rng().Below(1000) < profile_.duplicate_per_mille ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    // Mostly quick, sometimes so late that others overtake it.
    const absl::Duration most = rng().OneIn(20) ? 10 * profile_.delay_max : profile_.delay_max;
    const absl::Duration delay =
        absl::Microseconds(100 + rng().Below(absl::ToInt64Microseconds(most) + 1));
    sim_.At(delay, [this, from, to, bytes] {
      if (!Running(to) || cut_[from][to]) {
        return;
      }
      Trace(absl::StrCat(from, ">", to, " ", ComputeCrc32c(bytes).value));
      Arrive(from, to, bytes);
    });
  }
}

// --- oracles ------------------------------------------------------------------------------------

void RaftCluster::Violate(const std::string& what) {
  if (violation_.empty()) {
    violation_ = absl::StrCat("seed ", seed_, " at ",
                              absl::FormatDuration(sim_.SteadyNow().SinceOrigin()), ": ", what);
  }
}

void RaftCluster::Trace(absl::string_view event) {
  const std::string line =
      absl::StrCat(absl::ToInt64Nanoseconds(sim_.SteadyNow().SinceOrigin()), " ", event);
  trace_ = ExtendCrc32c(Crc32c{trace_}, line).value;
}

void RaftCluster::OnApplied(uint64_t index, absl::string_view command) {
  const auto [it, added] = applied_.emplace(index, command);
  if (!added && it->second != command) {
    Violate(absl::StrCat("two commands were applied at index ", index));
  }
  if (refused_.count(SetMachine::IdOf(command)) > 0) {
    Violate(absl::StrCat("command ", SetMachine::IdOf(command),
                         " was refused as not written, and applied"));
  }
}

void RaftCluster::OnRole(size_t member, const ReplicatedLog::State& state) {
  if (state.role != Role::kLeader) {
    return;
  }
  const auto [it, added] = leader_of_term_.emplace(state.term.value(), member + 1);
  if (!added && it->second != member + 1) {
    Violate(absl::StrCat("two leaders in term ", state.term.value()));
  }
  const uint64_t start = members_[member].incarnation;
  if (start_of_term_.emplace(state.term.value(), start).first->second != start) {
    Violate(absl::StrCat("member ", member, " leads term ", state.term.value(),
                         " again after a restart"));
  }
  for (const auto& [term, index] : acknowledged_by_term_) {
    if (term < state.term.value() && index > state.applied.value()) {
      Violate(absl::StrCat("the leader of term ", state.term.value(), " has applied ",
                           state.applied.value(), ", but ", index, " was acknowledged in term ",
                           term));
    }
  }
}

void RaftCluster::CheckLeaders() {
  for (const Member& m : members_) {
    if (m.log == nullptr || !m.log->state().leader.has_value()) {
      continue;
    }
    const ReplicatedLog::State state = m.log->state();
    const auto [it, added] = leader_of_term_.emplace(state.term.value(), state.leader->value());
    if (!added && it->second != state.leader->value()) {
      Violate(absl::StrCat("members name two leaders of term ", state.term.value()));
    }
  }
}

// --- clients ------------------------------------------------------------------------------------

void RaftCluster::Propose(size_t member, size_t padding) {
  const uint64_t id = next_id_++;
  members_[member].log->Propose(
      SetMachine::Add(id, padding),
      [this, id, member](absl::StatusOr<ReplicatedLog::Applied> applied) {
        if (applied.ok()) {
          Trace(absl::StrCat("acknowledged ", id));
          acknowledged_.insert(id);
          index_seen_ = std::max(index_seen_, applied->index.value());
          const uint64_t term = members_[member].log->state().term.value();
          uint64_t& highest = acknowledged_by_term_[term];
          highest = std::max(highest, applied->index.value());
          if (applied->result != absl::StrCat("added ", id)) {
            Violate(absl::StrCat("command ", id, " got the result of another"));
          }
        } else if (ReasonOf(applied.status()) == v1::REASON_NOT_LEADER ||
                   ReasonOf(applied.status()) == v1::REASON_OVERLOADED ||
                   ReasonOf(applied.status()) == v1::REASON_METADATA_FULL) {
          refused_.insert(id);
        } else if (ReasonOf(applied.status()) != v1::REASON_OUTCOME_UNKNOWN) {
          Violate(absl::StrCat("a proposal got ", applied.status().ToString()));
        }
      });
}

void RaftCluster::Read(size_t member) {
  members_[member].log->ReadBarrier([this, member, seen = index_seen_](absl::Status status) {
    if (!status.ok()) {
      return;
    }
    const uint64_t applied = members_[member].log->state().applied.value();
    if (applied < seen) {
      Violate(absl::StrCat("stale read: applied ", applied, ", but ", seen,
                           " was acknowledged or read before"));
    }
    index_seen_ = std::max(index_seen_, applied);
    ++reads_served_;
    Trace("read");
  });
}

void RaftCluster::ClientTick() {
  if (!faults_) {
    return;
  }
  const std::optional<size_t> leader = Leader();
  const size_t member =
      leader.has_value() && !rng().OneIn(6) ? *leader : rng().Below(members_.size());
  if (Running(member)) {
    for (uint64_t n = rng().Below(4); n > 0; --n) {
      Propose(member, rng().Below(60));
    }
    if (rng().OneIn(2)) {
      Read(member);
    }
  }
  // A deposed leader that has not noticed is where stale reads and lost entries come from.
  for (size_t i = 0; i < members_.size(); ++i) {
    if (Running(i) && members_[i].log->state().role == Role::kLeader && i != member) {
      Read(i);
      Propose(i);
    }
  }
  CheckLeaders();
  for (size_t i = 0; i < members_.size() && profile_.spares > 0; ++i) {
    CheckMembers(i);
    if (Running(i) && members_[i].log->state().role == Role::kLeader && rng().OneIn(12)) {
      RandomChange(i);
    }
  }
  sim_.At(absl::Microseconds(200 + rng().Below(6000)), [this] { ClientTick(); });
}

bool RaftCluster::ProposeUntilAcknowledged(size_t count, absl::Duration limit) {
  const uint64_t goal = acknowledged() + count;
  const absl::Duration end = sim_.SteadyNow().SinceOrigin() + limit;
  while (acknowledged() < goal && sim_.SteadyNow().SinceOrigin() < end) {
    if (const std::optional<size_t> leader = Leader()) {
      Propose(*leader);
    }
    sim_.RunFor(absl::Milliseconds(2));
  }
  return acknowledged() >= goal;
}

std::string RaftCluster::States() const {
  std::string text;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (Running(i)) {
      const ReplicatedLog::State state = members_[i].log->state();
      absl::StrAppend(&text, "; member ", i, state.role == Role::kLeader ? " leads" : "", " term ",
                      state.term.value(), " applied ", state.applied.value(), " committed ",
                      state.committed.value(), " last ", state.last.value(), " voters");
      for (const auto& [node, address] : members_[i].log->membership()->VoterAddresses()) {
        absl::StrAppend(&text, " ", node.value() - 1);
      }
    }
  }
  return text;
}

template <typename Condition>
void RaftCluster::Await(const char* what, Condition condition) {
  if (violation_.empty() && !sim_.RunUntilTrue(condition, absl::Seconds(20))) {
    Violate(absl::StrCat("does not converge: ", what, States()));
  }
}

void RaftCluster::Converge() {
  HealNetwork();
  profile_.loss_per_mille = profile_.duplicate_per_mille = 0;
  profile_.delay_max = absl::Milliseconds(2);
  profile_.disk_jitter = absl::Milliseconds(2);
  sim_.RunFor(absl::Milliseconds(20));  // whoever is to die soon does
  for (size_t i = 0; i < members_.size(); ++i) {
    FreeDisk(i);
    // With a sync longer than an election nobody could be elected.
    if (Running(i)) {
      members_[i].disk->SetLatency(profile_.disk_jitter);
      members_[i].snapshots->SetLatency(profile_.disk_jitter);
    }
    if (Running(i) && !members_[i].failure.ok()) {
      Crash(i);
    }
    if (!Running(i)) {
      Start(i);
    }
  }
  if (!violation_.empty()) {
    return;
  }
  Await("no leader", [this] { return Leader().has_value(); });
  if (violation_.empty() && !ProposeUntilAcknowledged(3, absl::Seconds(20))) {
    Violate("does not converge: nothing is acknowledged any more" + States());
  }
  Await("members differ", [this] {
    const std::optional<size_t> leader = Leader();
    for (size_t i = 0; i < members_.size() && leader.has_value(); ++i) {
      if (IsMember(i) && (members_[i].log->state().applied.value() < applied_.rbegin()->first ||
                          machine(i).Fingerprint() != machine(*leader).Fingerprint())) {
        return false;
      }
    }
    return leader.has_value();
  });
  for (size_t i = 0; i < members_.size() && violation_.empty(); ++i) {
    for (const uint64_t id : acknowledged_) {
      if (IsMember(i) && !members_[i].machine->set.Has(id)) {
        Violate(absl::StrCat("acknowledged command ", id, " is not on member ", i));
      }
    }
  }
  CheckLeaders();
}

}  // namespace ballast::testing
