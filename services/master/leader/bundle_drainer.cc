// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/bundle_drainer.h"

#include <algorithm>
#include <optional>

#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kBundleDrainTimeout = absl::Minutes(1);

std::optional<Bundle> FindDrainedBundle(Leader& leader, ChunkHandle handle) {
  const ChunkTable* const table = leader.catalog().chunks(handle.shard());
  return table == nullptr ? std::nullopt : table->bundles().Of(handle.sequence());
}

}  // namespace

void BundleDrainer::Begin(ChunkHandle handle) {
  const std::optional<Bundle> bundle = FindDrainedBundle(leader_, handle);
  if (!bundle.has_value() || drains_.contains(handle)) return;
  Drain& drain = drains_[handle];
  drain.deadline = leader_.Now() + kBundleDrainTimeout;
  for (uint32_t i = 0; i < bundle->profile.data; ++i) {
    const ChunkRecord member = *leader_.catalog().chunks(handle.shard())->Get(bundle->piece(i));
    if (bundle->IsLiveMember(i))
      drain.copy_bytes += uint64_t{member.length_bytes()} * (member.wanted_replicas() - 1);
  }
  leader_.repair.OnBundleChanged(handle.shard(), *bundle);
  Advance(handle, *bundle, drain);
}

std::vector<ChunkHandle> BundleDrainer::Step() {
  std::vector<ChunkHandle> stalled;
  for (auto it = drains_.begin(); it != drains_.end();) {
    const auto current = it++;
    auto& [handle, drain] = *current;
    if (drain.logging) continue;
    const std::optional<Bundle> bundle = FindDrainedBundle(leader_, handle);
    if (bundle.has_value() && leader_.Now() < drain.deadline) {
      Advance(handle, *bundle, drain);
      continue;
    }
    if (bundle.has_value()) stalled.push_back(handle);
    drains_.erase(current);
  }
  return stalled;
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
  if (leader_.copies.scheduler.HasChunk(member) || leader_.copies.IsLoggingTrim(member))
    return false;
  const ChunkStatus chunk = *leader_.fleet.FindChunk(member);
  if (chunk.present() == 0 && !chunk.rebuildable()) drain.deadline = leader_.Now();
  uint32_t firm = 0;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.counts && !replica.verified) leader_.commands.Verify(replica.server, member);
    firm += replica.logged && replica.firm() ? 1 : 0;
  }
  return firm >= std::min(chunk.wanted_replicas, replicas_max);
}

uint64_t BundleDrainer::copy_bytes() const {
  uint64_t bytes = 0;
  for (const auto& [handle, drain] : drains_) bytes += drain.copy_bytes;
  return bytes;
}

}  // namespace ballast::master
