// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/sim_controllers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "services/shardctl/core/command.h"

namespace ballast::testing {
namespace {

constexpr size_t kControllers = 3;

}  // namespace

struct SimControllers::Member {
  Member(SimControllers& all, size_t number)
      : executor(all.sim_.MakeExecutor()),
        machine(all.committed_.shard_count()),
        log(all.log_.Open(number, *executor, nullptr, machine)) {}

  std::unique_ptr<Executor> executor;
  shardctl::ConfigMachine machine;
  std::unique_ptr<ReplicatedLog> log;
};

SimControllers::SimControllers(SimScheduler& sim, uint32_t shard_count,
                               std::vector<GroupMembers> groups,
                               std::function<void(const std::string&)> violate)
    : sim_(sim),
      groups_(std::move(groups)),
      violate_(std::move(violate)),
      committed_(shard_count),
      log_(sim, kControllers,
           {.runs = [this](size_t number) { return members_[number] != nullptr; },
            .converse = [](size_t, size_t) { return true; },
            .on_commit = [this](RaftIndex index,
                                const GroupLog::Entry& entry) { OnCommit(index, entry.command); }}),
      members_(kControllers) {
  for (size_t number = 0; number < kControllers; ++number) Start(number);
  Join(0);
}

void SimControllers::Join(size_t group) {
  Command command;
  *command.mutable_join()->mutable_group() = shardctl::ToLog(groups_[group]);
  for (const ConfigVersion before = table().current_version();
       table().current_version() == before;) {
    Propose(command, [] {});
    sim_.RunUntilTrue([&] { return table().current_version() != before; }, absl::Milliseconds(100));
  }
}

SimControllers::~SimControllers() = default;

void SimControllers::Start(size_t number) {
  members_[number] = std::make_unique<Member>(*this, number);
}

SimControllers::Member* SimControllers::SomeLeader() {
  const size_t first = sim_.rng().Below(kControllers);
  for (size_t i = 0; i < kControllers; ++i) {
    Member* const member = members_[(first + i) % kControllers].get();
    if (member != nullptr && member->log->state().role == ReplicatedLog::Role::kLeader)
      return member;
  }
  return nullptr;
}

void SimControllers::Propose(const Command& command, std::function<void()> done) {
  if (Member* const leader = SomeLeader()) {
    leader->log->Propose(command.SerializeAsString(),
                         [done = std::move(done)](const auto& applied) {
                           if (applied.ok()) done();
                         });
  }
}

void SimControllers::OnCommit(RaftIndex index, const std::string& bytes) {
  Command command;
  CHECK(command.ParseFromString(bytes));
  const uint64_t expected =
      std::max({command.join().expected_version(), command.leave().expected_version(),
                command.move().expected_version(), command.set_weight().expected_version(),
                command.cancel().expected_version()});
  const ConfigVersion before = table().current_version();
  committed_.Apply(index, bytes);
  if (expected != 0 && expected != before.value() && table().current_version() != before) {
    violate_(absl::StrCat("a change of configuration ", expected, " is made to ", before.value()));
  }
}

bool SimControllers::Advance(ShardConfig& config) {
  const Member* const leader = SomeLeader();
  const ShardConfig* const next =
      leader == nullptr ? nullptr : leader->machine.FindConfig(config.version.Next());
  if (next == nullptr) return false;
  const ShardConfig* const before = leader->machine.FindConfig(config.version);
  const auto got = before == nullptr ? ShardConfig::FromProto(next->ToProto())
                                     : config.After(before->DeltaTo(*next));
  if (!got.ok() || *got != *table().Find(next->version)) {
    violate_(absl::StrCat("configuration ", next->version.value(), " arrives as another one"));
    return false;
  }
  config = *got;
  return true;
}

void SimControllers::Finish(const v1::FinishMigrationsRequest& request,
                            std::function<void()> done) {
  Propose(*shardctl::CommandOf(request), std::move(done));
}

void SimControllers::ChangeAtRandom() {
  Rng& rng = sim_.rng();
  const GroupMembers& group = groups_[rng.Below(groups_.size())];
  const auto& moving = table().migrations();
  const auto expecting = [&](auto* change) {
    if (rng.OneIn(3))
      change->set_expected_version(current().version.value() - (rng.OneIn(4) ? 1 : 0));
    return change;
  };
  Command command;
  switch (rng.Below(moving.empty() ? 5 : 6)) {
    case 0:
    case 1:
      *expecting(command.mutable_join())->mutable_group() = shardctl::ToLog(group);
      break;
    case 2:
      expecting(command.mutable_leave())->set_group_id(group.group.value());
      break;
    case 3:
      expecting(command.mutable_move())->set_group_id(group.group.value());
      command.mutable_move()->set_shard(static_cast<uint32_t>(rng.Below(committed_.shard_count())));
      break;
    case 4:
      expecting(command.mutable_set_weight())->set_group_id(group.group.value());
      command.mutable_set_weight()->set_weight(static_cast<uint32_t>(rng.Between(1, 4)));
      break;
    default:
      const auto some = std::next(moving.begin(), static_cast<int>(rng.Below(moving.size())));
      expecting(command.mutable_cancel())->set_shard(some->first.value());
  }
  Propose(command, [] {});
}

void SimControllers::FailAtRandom() {
  Rng& rng = sim_.rng();
  const size_t number = rng.OneIn(2) ? log_.leader().value_or(0) : rng.Below(kControllers);
  if (members_[number] == nullptr || rng.OneIn(3)) {
    log_.ForceElection();
    return;
  }
  if (rng.OneIn(2)) log_.TakeSnapshotOf(number);
  members_[number].reset();
  sim_.At(absl::Milliseconds(rng.Between(10, 4000)), [this, number] { Start(number); });
}

}  // namespace ballast::testing
