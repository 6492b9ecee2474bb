// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/raft_group.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/raft/replicated_log.h"
#include "tests/sim/sim_disk.h"

namespace ballast::testing {

// One member's log and what it is connected with.
class RaftGroup::Voter final : public ReplicatedLog, public RaftTransport, public StateMachine {
 public:
  Voter(RaftGroup* group, size_t self, Executor& owner, std::unique_ptr<Executor> disk,
        StateMachine& machine)
      : group_(group),
        self_(self),
        owner_(owner),
        disk_(group->sim_, std::move(disk), absl::Milliseconds(group->sim_.rng().Between(1, 10))),
        machine_(machine) {
    auto log = RaftLog::Open(group_->OptionsOf(self_), group_->sim_, owner_, disk_, disk_,
                             *group_->members_[self_].fs, *this, *this);
    if (log.ok()) {
      log_ = *std::move(log);
    }
    status_ = log.status();
  }
  ~Voter() override { group_->members_[self_].voter = nullptr; }

  const absl::Status& status() const { return status_; }
  SimDiskExecutor& disk() { return disk_; }
  // Runs in the member's process.
  void OnLog(std::function<void(RaftLog&)> work) {
    owner_.Post([this, work = std::move(work)] { work(*log_); });
  }
  void Receive(size_t from, std::string envelope) {
    owner_.Post([this, from, envelope = std::move(envelope)]() mutable {
      receiver_(NodeId(static_cast<uint32_t>(from + 1)), std::move(envelope));
    });
  }

  // --- ReplicatedLog ---
  void Propose(std::string command, ProposeCallback done) override {
    log_->Propose(std::move(command), std::move(done));
  }
  void ReadBarrier(ReadCallback done) override { log_->ReadBarrier(std::move(done)); }
  State state() const override { return log_->state(); }
  Room room() const override { return log_->room(); }
  void SetRoleObserver(RoleObserver observer) override {
    log_->SetRoleObserver(std::move(observer));
  }
  void TakeSnapshot(absl::AnyInvocable<void(absl::Status)> done) override {
    log_->TakeSnapshot(std::move(done));
  }

  // --- RaftTransport ---
  void Send(NodeId to, std::string envelope) override {
    group_->Deliver(self_, to.value() - 1, std::move(envelope));
  }
  void SetReceiver(Receiver receiver) override { receiver_ = std::move(receiver); }

  // --- StateMachine ---
  std::string Apply(RaftIndex index, absl::string_view command) override {
    group_->OnCommand(index, command);
    std::string result = machine_.Apply(index, command);
    group_->OnResult(index, result);
    return result;
  }
  std::vector<std::string> ImageNames() const override { return machine_.ImageNames(); }
  std::string TakeImage(const std::string& name) const override { return machine_.TakeImage(name); }
  absl::Status RestoreImage(const std::string& name, absl::string_view image) override {
    return machine_.RestoreImage(name, image);
  }
  void Reset() override { machine_.Reset(); }
  void UseTables(std::shared_ptr<store::TableDirectory> directory) override {
    machine_.UseTables(std::move(directory));
  }
  std::optional<MachineCheckpoint> BeginCheckpoint() override { return machine_.BeginCheckpoint(); }
  absl::StatusOr<FeatureLevel> RequiredLevel(absl::string_view command) const override {
    return machine_.RequiredLevel(command);
  }
  bool AllowsLevelRaise() const override { return machine_.AllowsLevelRaise(); }

 private:
  RaftGroup* const group_;
  const size_t self_;
  Executor& owner_;
  SimDiskExecutor disk_;
  StateMachine& machine_;
  Receiver receiver_;
  absl::Status status_;
  std::unique_ptr<RaftLog> log_;
};

RaftGroup::RaftGroup(SimScheduler& sim, uint64_t seed, size_t members, World world)
    : sim_(sim),
      seed_(seed),
      world_(std::move(world)),
      alive_(std::make_shared<RaftGroup*>(this)),
      members_(members),
      lost_disks_(members, [this](size_t member) {
        const Voter* const voter = members_[member].voter;
        return voter == nullptr ? std::nullopt : std::optional(voter->state());
      }) {
  for (size_t member = 0; member < members; ++member) {
    Format(member);
  }
}

RaftGroup::~RaftGroup() {
  for (const Member& member : members_) {
    CHECK(member.voter == nullptr) << "a member outlives its group";
  }
}

RaftLogOptions RaftGroup::OptionsOf(size_t member) {
  Rng rng(seed_);
  RaftLogOptions options;
  options.cluster_id = "simulated";
  options.group = GroupId(1);
  options.self = NodeId(static_cast<uint32_t>(member + 1));
  for (size_t i = 0; i < members_.size(); ++i) {
    options.voters.push_back(NodeId(static_cast<uint32_t>(i + 1)));
  }
  options.folder = "/log";
  options.seed = seed_ * 1000 + members_[member].starts;
  options.election_timeout = kElectionTimeoutDefault;
  options.heartbeat_interval = kElectionTimeoutDefault / 6;
  options.snapshot_log_bytes = rng.Between(10'000, 100'000);
  options.segment_bytes = rng.Between(10'000, 50'000);
  options.trailing_entries_max = static_cast<uint32_t>(rng.OneIn(3) ? 0 : rng.Below(150));
  options.apply_slice_entries_max = 20;
  options.fetch_page_bytes = rng.Between(1000, 20'000);
  options.on_failure = [this, member](const absl::Status& status) { OnFailure(member, status); };
  return options;
}

void RaftGroup::Format(size_t member) {
  Member& m = members_[member];
  ++m.starts;
  old_disks_.push_back(std::exchange(m.fs, std::make_unique<MemFileSystem>()));
  CHECK_OK(RaftLog::Format(*m.fs, OptionsOf(member)));
}

std::unique_ptr<ReplicatedLog> RaftGroup::Open(size_t member, Executor& owner,
                                               std::unique_ptr<Executor> disk,
                                               StateMachine& machine) {
  Member& m = members_[member];
  CHECK(m.voter == nullptr);
  if (std::exchange(m.lost, false)) {
    Format(member);
  } else if (sim_.rng().OneIn(2)) {
    m.fs->Crash(&sim_.rng());
  } else {
    m.fs->EndProcess();
  }
  ++m.starts;
  m.may_fail = false;
  auto voter = std::make_unique<Voter>(this, member, owner, std::move(disk), machine);
  if (!voter->status().ok()) {
    world_.violate(absl::StrCat("master ", member, " cannot start: ", voter->status().ToString()));
    return nullptr;
  }
  m.voter = voter.get();
  return voter;
}

std::optional<size_t> RaftGroup::leader() const {
  std::optional<size_t> leader;
  RaftTerm term;
  for (size_t i = 0; i < members_.size(); ++i) {
    if (members_[i].voter == nullptr) {
      continue;
    }
    const ReplicatedLog::State state = members_[i].voter->state();
    if (state.role == ReplicatedLog::Role::kLeader && state.term > term) {
      leader = i;
      term = state.term;
    }
  }
  return leader;
}

void RaftGroup::ForceElection() {
  if (const std::optional<size_t> number = leader()) {
    members_[*number].voter->OnLog([](RaftLog& log) { log.TransferLeadership(); });
  }
}

void RaftGroup::TakeSnapshotOf(size_t member) {
  if (members_[member].voter != nullptr) {
    members_[member].voter->OnLog([](RaftLog& log) { log.TakeSnapshot([](absl::Status) {}); });
  }
}

void RaftGroup::Deliver(size_t from, size_t to, const std::string& envelope) {
  world_.send(from, to, [weak = std::weak_ptr<RaftGroup*>(alive_), from, to, envelope] {
    const auto self = weak.lock();
    if (self != nullptr && (*self)->members_[to].voter != nullptr) {
      (*self)->members_[to].voter->Receive(from, envelope);
    }
  });
}

// --- disks --------------------------------------------------------------------------------------

bool RaftGroup::LoseDisk(size_t member) {
  const uint64_t committed = applied_.empty() ? 0 : applied_.rbegin()->first.value();
  if (!lost_disks_.Lose(member, committed)) {
    return false;
  }
  members_[member].lost = true;
  return true;
}

void RaftGroup::FailDiskSoon(size_t member) {
  members_[member].may_fail = true;
  members_[member].fs->FailAfter(sim_.rng().Between(1, 12));
}

void RaftGroup::SetRoom(size_t member, std::optional<uint64_t> bytes) {
  MemFileSystem& fs = *members_[member].fs;
  const SpaceInfo space = *fs.Space("/");
  fs.SetSpace(bytes.has_value() ? space.capacity_bytes - space.free_bytes + *bytes : TiB(1));
}

void RaftGroup::SetLatency(size_t member, absl::Duration latency_max) {
  if (members_[member].voter != nullptr) {
    members_[member].voter->disk().SetLatency(latency_max);
  }
}

void RaftGroup::OnFailure(size_t member, const absl::Status& status) {
  if (!members_[member].may_fail) {
    world_.violate(absl::StrCat("the log of master ", member, " failed: ", status.ToString()));
  }
  sim_.At(absl::ZeroDuration(),
          [weak = std::weak_ptr<RaftGroup*>(alive_), member, start = members_[member].starts] {
            const auto self = weak.lock();
            if (self != nullptr && (*self)->members_[member].starts == start) {
              (*self)->world_.on_failure(member);
            }
          });
}

// --- what is committed --------------------------------------------------------------------------

void RaftGroup::OnCommand(RaftIndex index, absl::string_view command) {
  const auto [it, added] = applied_.try_emplace(index, Applied{std::string(command), ""});
  if (added) {
    CHECK(std::next(it) == applied_.end()) << "a member skipped what nobody had applied";
    world_.on_commit(index, command);
  } else if (it->second.command != command) {
    world_.violate(absl::StrCat("I5: two commands were applied at index ", index.value()));
  }
}

void RaftGroup::OnResult(RaftIndex index, const std::string& result) {
  std::string& first = applied_[index].result;
  if (first.empty()) {
    first = result;
  } else if (!result.empty() && result != first) {
    world_.violate(absl::StrCat("I5: members made different things of index ", index.value()));
  }
}

}  // namespace ballast::testing
