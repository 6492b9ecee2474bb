// SPDX-License-Identifier: Apache-2.0
// Bundles of small chunks: forming, adopting, draining and dissolving them, and the deletion of members.
#include <algorithm>

#include "absl/algorithm/container.h"
#include "services/master/metadata/bundle_codec.h"
#include "services/master/metadata/shard.h"

namespace ballast::master {
namespace {

using FormOp = mlog::Command::FormBundle;

// Nothing if the command is malformed.
std::optional<Bundle> BundleOfCommand(const FormOp& op) {
  std::optional<Bundle> bundle = ParseBundle(op.bundle());
  const auto is_valid = [&op](uint32_t server) {
    return server <= kServerIndexMax &&
           (op.adopts() || (server != 0 && absl::c_count(op.server_indexes(), server) == 1));
  };
  if (!bundle.has_value() || bundle->dead_mask != 0 || bundle->draining ||
      !HasValidLengths(*bundle, op.length_bytes()) || op.crc32c_size() != op.length_bytes_size() ||
      op.server_indexes_size() != op.length_bytes_size() ||
      !absl::c_all_of(op.server_indexes(), is_valid)) {
    return std::nullopt;
  }
  return bundle;
}

ServerList UntrimmedServers(const Shard& shard, uint64_t sequence) {
  ServerList servers;
  for (const ServerIndex server : shard.chunks().Get(sequence)->LoggedServers()) {
    if (!shard.trims().Contains(sequence, server)) servers.push_back(server);
  }
  return servers;
}

bool CanBeMember(const Shard& shard, const FormOp& op, int index) {
  const uint64_t sequence = op.bundle().members(index);
  const ChunkTable& table = shard.chunks();
  const auto record = table.GetChunk(sequence);
  if (!record.has_value())
    return op.adopts() && shard.IsAllocated(sequence) && !shard.IsReferenced(sequence);
  if (record->stripe().has_value() || table.ChunkOfFragment(sequence).has_value() ||
      record->length_bytes() != op.length_bytes(index) ||
      record->crc32c().value != op.crc32c(index)) {
    return false;
  }
  if (const std::optional<Bundle> other = table.bundles().Of(sequence)) {
    return op.adopts() && absl::c_linear_search(op.supersedes(), other->first_parity) &&
           absl::c_linear_search(other->members, sequence);
  }
  return op.adopts() || (record->wanted_replicas() == op.if_wanted_replicas() &&
                         absl::c_linear_search(UntrimmedServers(shard, sequence),
                                               ServerIndex(op.server_indexes(index))));
}

// Makes the pending trims of a chunk that loses its parity wait for all wanted replicas. False if it has none.
bool KeepWantedReplicas(TrimSet& trims, uint64_t sequence) {
  ServerList servers;
  trims.ForEachFrom({sequence, ServerIndex(0)}, [&](uint64_t chunk, ServerIndex server, uint32_t) {
    if (chunk == sequence) servers.push_back(server);
    return chunk == sequence;
  });
  trims.RemoveChunk(sequence);
  for (const ServerIndex server : servers) trims.Add(sequence, server, 0);
  return !servers.empty();
}

mlog::Result NoSuchBundle() { return Refusal(v1::REASON_CHUNK_NOT_FOUND, "no such bundle"); }

}  // namespace

mlog::Result Shard::FormBundle(const FormOp& op) {
  std::optional<Bundle> bundle = BundleOfCommand(op);
  if (!bundle.has_value()) {
    return Refusal(v1::REASON_INVALID_ARGUMENT,
                   "bundle: its profile, pieces and servers do not match");
  }
  const int members = op.bundle().members_size();
  for (int i = 0; i < members; ++i) {
    if (!CanBeMember(*this, op, i))
      return Refusal(v1::REASON_CHUNK_NOT_FOUND, "a member was removed or has changed");
    if (!chunks_.Get(bundle->members[i]).has_value() ||
        chunks_.bundles().Owns(bundle->members[i])) {
      bundle->dead_mask |= static_cast<uint8_t>(1 << i);
    }
  }
  if (bundle->dead_mask == (1 << members) - 1)
    return Refusal(v1::REASON_CHUNK_NOT_FOUND, "no member is in use");
  if (!op.adopts() && trims_.size() + bundle->members.size() * kReplicasMax > kTrimsPerShardMax) {
    return Refusal(v1::REASON_OVERLOADED, "too many trims are under way in this shard");
  }
  const Run parity{bundle->first_parity, bundle->profile.parity};
  if (op.adopts() ? !TakeFromQuarantine(parity, /*with_next=*/false) : !TakeReservation(parity)) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, op.adopts()
                                                    ? "the parity's handles are not quarantined"
                                                    : "the parity's handles are not reserved");
  }
  for (const uint64_t member : bundle->members) {
    if (const std::optional<Bundle> superseded = chunks_.bundles().Of(member))
      EndBundle(*superseded);
  }
  AddBundle(*bundle, op);
  for (int i = 0; i < members && !op.adopts(); ++i)
    TrimAllBut(bundle->members[i], ServerIndex(op.server_indexes(i)));
  if (observer_ != nullptr) observer_->OnBundleChanged(id_, *bundle);
  return {};
}

void Shard::AddBundle(const Bundle& bundle, const FormOp& op) {
  absl::InlinedVector<uint64_t, kFragmentsMax> added;
  for (int i = 0; i < op.length_bytes_size(); ++i) {
    if (bundle.IsLiveMember(i)) continue;
    chunks_.Insert(added.emplace_back(bundle.piece(i)),
                   {op.length_bytes(i), Crc32c{op.crc32c(i)}, 1},
                   {ServerIndex(op.server_indexes(i))});
  }
  chunks_.SetBundle(bundle);
  if (observer_ == nullptr) return;
  for (const uint64_t piece : added) {
    chunks_.Update(piece, [&](ChunkRecord& record) {
      observer_->OnChunkAdded(ChunkHandle(id_, piece), record);
    });
  }
}

void Shard::TrimAllBut(uint64_t sequence, ServerIndex keeper) {
  for (const ServerIndex server : chunks_.Get(sequence)->LoggedServers()) {
    if (server == keeper) continue;
    trims_.Remove(sequence, server);  // the trim of a move would wait for more replicas than remain
    trims_.Add(sequence, server, 1);
  }
  if (observer_ != nullptr) observer_->OnTrimsChanged(ChunkHandle(id_, sequence));
}

mlog::Result Shard::DrainBundle(uint64_t first_parity) {
  std::optional<Bundle> bundle = chunks_.bundles().Of(first_parity);
  if (!bundle.has_value() || bundle->first_parity != first_parity) return NoSuchBundle();
  bundle->draining = true;
  chunks_.SetBundle(*bundle);
  if (observer_ != nullptr) observer_->OnBundleChanged(id_, *bundle);
  return {};
}

mlog::Result Shard::DissolveBundle(uint64_t first_parity) {
  const std::optional<Bundle> bundle = chunks_.bundles().Of(first_parity);
  if (!bundle.has_value() || bundle->first_parity != first_parity) return NoSuchBundle();
  if (!bundle->draining) return Refusal(v1::REASON_UNSAFE_CHANGE, "the bundle is not draining");
  for (uint32_t i = 0; i < bundle->profile.data; ++i) {
    const uint64_t member = bundle->members[i];
    // There may be fewer servers than a member wants.
    const uint32_t needed =
        std::min(chunks_.Get(member)->wanted_replicas(), bundle->profile.parity + 1);
    if (bundle->IsLiveMember(i) && UntrimmedServers(*this, member).size() < needed) {
      return Refusal(v1::REASON_UNSAFE_CHANGE, "a member has too few replicas");
    }
  }
  EndBundle(*bundle);
  return {};
}

bool Shard::MarkMemberDead(uint64_t sequence) {
  std::optional<Bundle> bundle = chunks_.bundles().Of(sequence);
  if (!bundle.has_value()) return false;
  bundle->dead_mask |= static_cast<uint8_t>(1 << bundle->IndexOf(sequence));
  if (bundle->dead_mask == (1 << bundle->profile.data) - 1) {
    EndBundle(*bundle);
  } else {
    chunks_.SetBundle(*bundle);
    if (observer_ != nullptr) observer_->OnBundleChanged(id_, *bundle);
  }
  return true;
}

void Shard::EndBundle(const Bundle& bundle) {
  chunks_.ClearBundle(bundle.first_parity);
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const uint64_t piece = bundle.piece(i);
    if (!bundle.IsLiveMember(i)) {
      EraseChunk(piece);
    } else if (KeepWantedReplicas(trims_, piece) && observer_ != nullptr) {
      observer_->OnTrimsChanged(ChunkHandle(id_, piece));
    }
  }
  if (observer_ != nullptr) observer_->OnBundleChanged(id_, bundle);
}

}  // namespace ballast::master
