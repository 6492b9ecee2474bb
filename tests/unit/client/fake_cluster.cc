// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/client/fake_cluster.h"

#include <algorithm>

#include "common/types/error.h"

namespace ballast::client {

SteadyTime FakePacer::Now() {
  absl::MutexLock lock(&mu_);
  return SteadyTime::FromOrigin(now_);
}

void FakePacer::Wait(absl::Duration duration, const Cancellation*) {
  absl::MutexLock lock(&mu_);
  now_ += duration;
}

absl::Duration FakePacer::waited() const {
  absl::MutexLock lock(&mu_);
  return now_;
}

FakeCluster::FakeCluster(const std::vector<std::string>& masters) {
  configuration_.set_version(1);
  for (int shard = 0; shard < 16; ++shard) {
    configuration_.add_shard_owner(1);
  }
  v1::GroupInfo* const group = configuration_.add_groups();
  group->set_group_id(1);
  for (size_t i = 0; i < masters.size(); ++i) {
    v1::MasterAddress* const master = group->add_masters();
    master->set_node_id(static_cast<uint32_t>(i + 1));
    master->set_address(masters[i]);
  }
}

absl::StatusOr<v1::Configuration> FakeCluster::CurrentConfiguration() {
  absl::MutexLock lock(&mu_);
  ++fetches_;
  if (!failure_.ok()) {
    return failure_;
  }
  return configuration_;
}

std::vector<v1::MovingShard> FakeCluster::MovingShards() {
  absl::MutexLock lock(&mu_);
  std::vector<v1::MovingShard> moving;
  for (const auto& [shard, move] : moves_) {
    moving.emplace_back().set_shard(shard);
    moving.back().set_from_group(move.from);
  }
  return moving;
}

void FakeCluster::Set(const v1::Configuration& configuration) {
  absl::MutexLock lock(&mu_);
  configuration_ = configuration;
}

void FakeCluster::FailWith(const absl::Status& status) {
  absl::MutexLock lock(&mu_);
  failure_ = status;
}

int FakeCluster::fetches() const {
  absl::MutexLock lock(&mu_);
  return fetches_;
}

void FakeCluster::AddGroup(uint32_t group, const std::string& address) {
  absl::MutexLock lock(&mu_);
  NextVersion();
  v1::GroupInfo* const added = configuration_.add_groups();
  added->set_group_id(group);
  v1::MasterAddress* const master = added->add_masters();
  master->set_node_id(1);
  master->set_address(address);
}

void FakeCluster::RemoveGroup(uint32_t group, uint32_t heir) {
  absl::MutexLock lock(&mu_);
  NextVersion();
  std::replace(configuration_.mutable_shard_owner()->begin(),
               configuration_.mutable_shard_owner()->end(), group, heir);
  auto* const groups = configuration_.mutable_groups();
  groups->erase(std::remove_if(groups->begin(), groups->end(),
                               [&](const v1::GroupInfo& g) { return g.group_id() == group; }),
                groups->end());
}

void FakeCluster::BeginMove(uint32_t shard, uint32_t to) {
  absl::MutexLock lock(&mu_);
  NextVersion();
  moves_[shard] = {configuration_.shard_owner(static_cast<int>(shard)), false};
  configuration_.set_shard_owner(static_cast<int>(shard), to);
}

void FakeCluster::Freeze(uint32_t shard) {
  absl::MutexLock lock(&mu_);
  moves_.at(shard).frozen = true;
}

void FakeCluster::FinishMove(uint32_t shard) {
  absl::MutexLock lock(&mu_);
  moves_.erase(shard);
}

bool FakeCluster::IsMoving(uint32_t shard) const {
  absl::MutexLock lock(&mu_);
  return moves_.contains(shard);
}

bool FakeCluster::IsFrozen(uint32_t shard) const {
  absl::MutexLock lock(&mu_);
  const auto it = moves_.find(shard);
  return it != moves_.end() && it->second.frozen;
}

uint32_t FakeCluster::GroupOf(const std::string& address) const {
  for (const v1::GroupInfo& group : configuration_.groups()) {
    for (const v1::MasterAddress& master : group.masters()) {
      if (master.address() == address) {
        return group.group_id();
      }
    }
  }
  return 0;
}

void FakeCluster::Silence(const std::string& address) {
  absl::MutexLock lock(&mu_);
  silent_.insert(address);
}

bool FakeCluster::Listens(const std::string& address) const {
  absl::MutexLock lock(&mu_);
  return !silent_.contains(address) && GroupOf(address) != 0;
}

absl::Status FakeCluster::Serve(const std::string& address, uint32_t shard) const {
  absl::MutexLock lock(&mu_);
  const uint32_t asked = GroupOf(address);
  const uint32_t owner = configuration_.shard_owner(static_cast<int>(shard));
  const auto move = moves_.find(shard);
  if (move != moves_.end() && asked == move->second.from) {
    return move->second.frozen ? NotReadyError("being handed over", absl::Milliseconds(5))
                               : absl::OkStatus();
  }
  if (move == moves_.end() && asked == owner) {
    return absl::OkStatus();
  }
  // The receiver names the sender, everybody else the owner.
  return WrongGroupError(configuration_.version(), "not served here",
                         asked == owner ? move->second.from : owner);
}

}  // namespace ballast::client
