// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/bundle_drainer.h"

#include <algorithm>
#include <optional>

#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kBundleDrainTimeout = absl::Minutes(1);
constexpr size_t kLostBundlesPerTick = 16;

std::optional<Bundle> FindDrainedBundle(Leader& leader, ChunkHandle handle) {
  const ChunkTable* const table = leader.catalog().chunks(handle.shard());
  return table == nullptr ? std::nullopt : table->bundles().Of(handle.sequence());
}

bool IsLostMember(const ChunkStatus& piece) {
  return piece.stripe->is_member() && piece.present() == 0 && !piece.rebuildable();
}

// Whether a member's replicas survive as many lost zones as its bundle does.
bool ReplicasAreSpread(const ClusterView& view, const ChunkStatus& member, uint32_t replicas) {
  std::set<absl::string_view> own;
  std::set<absl::string_view> all;
  for (const StripeStatus::Holder& holder : member.stripe->holders) {
    if (!holder.replica.counts || holder.replica.draining) continue;
    const absl::string_view zone = view.Find(holder.replica.server)->zone;
    all.insert(zone);
    if (holder.index == member.stripe->index) own.insert(zone);
  }
  const ErasureProfile profile = member.stripe->layout.profile;
  const uint32_t survived =
      profile.parity / std::max(view.FragmentsPerDomain(profile.fragments()), 1u);
  return own.size() >= std::min<size_t>(all.size(), std::min(replicas, survived + 1));
}

}  // namespace

void BundleDrainer::Begin(ChunkHandle handle) {
  const std::optional<Bundle> bundle = FindDrainedBundle(leader_, handle);
  if (!bundle.has_value() || drains_.contains(handle)) return;
  Drain begun{leader_.Now() + kBundleDrainTimeout, FreshChecks(leader_.commands.ledger.last_id())};
  Drain& drain = drains_.emplace(handle, std::move(begun)).first->second;
  for (uint32_t i = 0; i < bundle->profile.data; ++i) {
    const ChunkRecord member = *leader_.catalog().chunks(handle.shard())->Get(bundle->piece(i));
    if (bundle->IsLiveMember(i))
      drain.copy_bytes += uint64_t{member.length_bytes()} * (member.wanted_replicas() - 1);
  }
  leader_.repair.OnBundleChanged(handle.shard(), *bundle);
  Advance(handle, *bundle, drain);
}

FreshChecks* BundleDrainer::FindChecks(ChunkHandle member) {
  if (drains_.empty()) return nullptr;
  const std::optional<Bundle> bundle = FindDrainedBundle(leader_, member);
  if (!bundle.has_value()) return nullptr;
  const auto drain = drains_.find(ChunkHandle(member.shard(), bundle->first_parity));
  return drain == drains_.end() ? nullptr : &drain->second.checks;
}

void BundleDrainer::OnIntact(ServerIndex server, ChunkHandle member, uint64_t command_id) {
  if (FreshChecks* const checks = FindChecks(member)) checks->OnIntact(server, member, command_id);
}

void BundleDrainer::OnUnsound(ServerIndex server, ChunkHandle member) {
  if (FreshChecks* const checks = FindChecks(member)) checks->OnUnsound(server, member);
}

void BundleDrainer::OnSessionEnded(ServerIndex server) {
  for (auto& [handle, drain] : drains_) drain.checks.OnSessionEnded(server);
}

BundleDrainer::GivenUp BundleDrainer::Step() {
  GivenUp given_up;
  for (auto it = drains_.begin(); it != drains_.end();) {
    const auto current = it++;
    auto& [handle, drain] = *current;
    if (drain.logging) continue;
    const std::optional<Bundle> bundle = FindDrainedBundle(leader_, handle);
    if (bundle.has_value() && leader_.Now() < drain.deadline) {
      Advance(handle, *bundle, drain);
      continue;
    }
    if (HasLostMember(handle)) {
      lost_.insert(given_up.lost.emplace_back(handle));
    } else if (bundle.has_value()) {
      given_up.stalled.push_back(handle);
    }
    drains_.erase(current);
  }
  return given_up;
}

bool BundleDrainer::HasLostMember(ChunkHandle handle) const {
  const std::optional<Bundle> bundle = FindDrainedBundle(leader_, handle);
  return bundle.has_value() && std::ranges::any_of(bundle->members, [&](uint64_t member) {
           return IsLostMember(*leader_.fleet.FindChunk(ChunkHandle(handle.shard(), member)));
         });
}

std::vector<ChunkHandle> BundleDrainer::TakeRecovered() {
  std::vector<ChunkHandle> recovered;
  auto it = lost_.lower_bound(next_lost_);
  for (size_t left = kLostBundlesPerTick; left > 0 && it != lost_.end(); --left) {
    const ChunkHandle handle = *it++;
    if (!HasLostMember(handle)) lost_.erase(recovered.emplace_back(handle));
  }
  next_lost_ = it == lost_.end() ? ChunkHandle() : *it;
  return recovered;
}

void BundleDrainer::Advance(ChunkHandle handle, const Bundle& bundle, Drain& drain) {
  const ShardId shard = handle.shard();
  if (!leader_.bundles.MayChange(shard)) return;
  mlog::Command command;
  command.set_shard(shard.value());
  if (bundle.draining) {
    const uint32_t disks =
        std::max(leader_.conversions.policy().disks(), bundle.profile.parity + 1);
    bool ready = true;
    for (uint32_t i = 0; i < bundle.profile.data; ++i) {
      if (bundle.IsLiveMember(i))
        ready &= VerifyReplicas(ChunkHandle(shard, bundle.piece(i)), disks, drain);
    }
    if (!ready) return;
    command.mutable_dissolve_bundle()->set_first_parity(bundle.first_parity);
  } else {
    command.mutable_drain_bundle()->set_first_parity(bundle.first_parity);
  }
  drain.logging = true;
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, &drain](const absl::StatusOr<mlog::Result>& result) {
        drain.logging = false;
        if (!result.ok() || result->code() != 0) drain.deadline = leader_.Now();
        wake_();
      }));
}

bool BundleDrainer::VerifyReplicas(ChunkHandle member, uint32_t replicas_max, Drain& drain) {
  const ChunkStatus chunk = *leader_.fleet.FindChunk(member);
  const uint32_t needed = std::min(chunk.wanted_replicas, replicas_max);
  uint32_t firm = 0;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (!replica.counts ||
        leader_.commands.ledger.IsUnderWay(replica.server, CommandKind::kVerify, member)) {
      continue;
    }
    if (!replica.verified || !drain.checks.IsIntact(replica.server, member)) {
      // A drain that lacks replicas may time out again and again.
      if (!replica.verified || chunk.counting() >= static_cast<int>(needed))
        leader_.commands.Verify(replica.server, member);
    } else if (replica.logged && replica.firm()) {
      ++firm;
    }
  }
  if (leader_.copies.scheduler.HasChunk(member) || leader_.copies.IsLoggingTrim(member))
    return false;
  if (IsLostMember(chunk)) drain.deadline = leader_.Now();
  return firm >= needed && ReplicasAreSpread(leader_.fleet.Servers(), chunk, needed);
}

uint64_t BundleDrainer::copy_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [handle, drain] : drains_) bytes += drain.copy_bytes;
  return bytes;
}

}  // namespace ballast::master
