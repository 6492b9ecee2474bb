// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <bit>
#include <set>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/stripe_table.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Erasure-coded chunks: sealing their fragments, and converting chunks from one layout to another.

namespace {

// The layout, if the stripe can be that of a chunk with this length and checksum.
absl::StatusOr<StripeLayout> CheckStripe(const mlog::SealedStripe& stripe, uint32_t length_bytes,
                                         uint32_t crc32c, bool adopts = false) {
  const std::optional<StripeLayout> layout = ParseLayout(stripe.layout(), length_bytes);
  if (!layout.has_value() ||
      static_cast<uint32_t>(stripe.crc32c_size()) != layout->profile.fragments()) {
    return InvalidArgument("stripe: its profile, length and fragments do not match");
  }
  const std::set<uint32_t> servers(stripe.server_indexes().begin(), stripe.server_indexes().end());
  const size_t count = servers.size();
  const auto listed = static_cast<size_t>(stripe.server_indexes_size());
  if (count == 0 || (!adopts && (count != listed || *servers.begin() == 0)) ||
      *servers.rbegin() > kServerIndexMax ||
      (layout->profile.coded() || adopts ? listed != layout->profile.fragments()
                                         : count > kReplicasMax)) {
    return InvalidArgument("stripe: each fragment needs a server of its own");
  }
  if (CombineFragments({layout->profile, length_bytes}, stripe.crc32c()) != crc32c) {
    return InvalidArgument("stripe: the data fragments do not have the chunk's checksum");
  }
  return *layout;
}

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

bool Shard::IsReserved(uint64_t sequence) const {
  const auto after = reserved_.upper_bound(sequence);
  return after != reserved_.begin() && sequence < std::prev(after)->second;
}

mlog::Result Shard::ReserveHandles(const mlog::Command::ReserveHandles& op) {
  if (op.count() == 0 || op.count() > kFragmentsMax + 1) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "count is not 1..13");
  }
  if (reserved_.size() >= kReservationsPerShardMax || !CanAllocate(op.count())) {
    return Refusal(v1::REASON_OVERLOADED, "too many conversions are in progress in this shard");
  }
  mlog::Result result;
  *result.mutable_allocated() = ToLogged(Run{allocated_mark_ + 1, op.count()});
  reserved_[allocated_mark_ + 1] = allocated_mark_ + 1 + op.count();
  allocated_mark_ += op.count();
  return result;
}

bool Shard::TakeReservation(Run run) {
  const auto reservation = reserved_.find(run.first);
  if (reservation == reserved_.end() || reservation->second < run.end()) return false;
  reserved_.erase(reservation);
  return true;
}

bool Shard::TakeFromQuarantine(Run run, bool with_next) {
  for (uint64_t sequence = run.first; sequence < run.end(); ++sequence) {
    if (!IsQuarantined(sequence) || IsReserved(sequence) ||
        chunks_.GetChunk(sequence).has_value() || drafts_.Owns(sequence)) {
      return false;
    }
  }
  if (with_next && IsQuarantined(run.end())) ++run.count;
  // The exemption lets them be collected once no chunk refers to them.
  const auto after =
      std::partition_point(quarantine_exempt_.begin(), quarantine_exempt_.end(),
                           [&](const Run& other) { return other.first < run.first; });
  if (after != quarantine_exempt_.begin() && std::prev(after)->end() == run.first) {
    std::prev(after)->count += run.count;
  } else if (after != quarantine_exempt_.end() && run.end() == after->first) {
    *after = {run.first, after->end() - run.first};
  } else if (quarantine_exempt_.size() < kExemptRunsMax) {
    quarantine_exempt_.insert(after, run);
  }
  return true;
}

mlog::Result Shard::ConvertChunk(const mlog::Command::ConvertChunk& op) {
  const ChunkHandle handle(op.handle());
  const uint64_t sequence = handle.sequence();
  const auto chunk = handle.shard() == id_ ? chunks_.GetChunk(sequence) : std::nullopt;
  if (!chunk.has_value() || chunks_.ChunkOfFragment(sequence).has_value() ||
      chunks_.bundles().Of(sequence).has_value() ||
      chunk->stripe().value_or(StripeLayout()).first != op.if_first_fragment() ||
      chunk->wanted_replicas() != op.if_wanted_replicas()) {
    return Refusal(v1::REASON_CHUNK_NOT_FOUND, "the chunk was removed or has changed");
  }
  const auto layout =
      CheckStripe(op.stripe(), chunk->length_bytes(), chunk->crc32c().value, op.adopts());
  if (!layout.ok()) return Refusal(layout.status());
  const Run fragments{layout->first, layout->profile.fragments()};
  if (op.adopts()) {
    // The next handle was the conversion's too. It is unused, or a parity fragment that the adopter has not seen.
    if (!TakeFromQuarantine(fragments, /*with_next=*/true)) {
      return Refusal(v1::REASON_INVALID_ARGUMENT, "the fragments' handles are not quarantined");
    }
  } else if (!TakeReservation(fragments)) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "the fragments' handles are not reserved");
  }
  if (chunk->stripe().has_value()) {
    EraseFragments(sequence);
  } else if (observer_ != nullptr) {
    observer_->OnChunkRemoved(handle, *chunk);
  }
  if (op.has_storage_class()) {
    chunks_.SetWanted(sequence, sequence + 1, chunk->wanted_replicas(),
                      StorageClassNumbered(op.storage_class()));
  }
  AddFragments(sequence, op.stripe());
  if (trims_.RemoveChunk(sequence) && observer_ != nullptr) observer_->OnTrimsChanged(handle);
  return {};
}

absl::Status Shard::CheckSealedStripe(const Draft& draft, const mlog::SealedChunk& chunk,
                                      std::set<uint64_t>& handles) const {
  ASSIGN_OR_RETURN(const StripeLayout layout,
                   CheckStripe(chunk.stripe(), chunk.length_bytes(), chunk.crc32c()));
  if (!layout.profile.coded() || !chunk.server_indexes().empty()) {
    return InvalidArgument("chunks: a stripe needs parity, and excludes replicas");
  }
  for (uint64_t sequence = layout.first; sequence < layout.end(); ++sequence) {
    if (!draft.Owns(sequence) || chunks_.GetChunk(sequence).has_value() ||
        !handles.insert(ChunkHandle(id_, sequence).value()).second) {
      return InvalidArgument("chunks: a fragment's handle is not an unused one of this draft");
    }
  }
  return absl::OkStatus();
}

void Shard::AddFragments(uint64_t sequence, const mlog::SealedStripe& stripe) {
  const ChunkFacts chunk = chunks_.Get(sequence)->facts();
  const StripeLayout layout = *ParseLayout(stripe.layout(), chunk.length_bytes);
  const StripeGeometry geometry{layout.profile, chunk.length_bytes};
  const bool coded = layout.profile.coded();
  const auto& servers = stripe.server_indexes();
  for (uint32_t i = 0; i < layout.profile.fragments(); ++i) {
    const ChunkFacts facts{static_cast<uint32_t>(geometry.FragmentBytes(i)),
                           Crc32c{stripe.crc32c(static_cast<int>(i))},
                           coded ? 1 : chunk.wanted_replicas, chunk.storage_class};
    ServerList holders(servers.begin() + i, coded ? servers.begin() + i + 1 : servers.end());
    if (holders.front() == ServerIndex(0)) holders.clear();
    ChunkRecord& record = chunks_.Insert(layout.first + i, facts, holders);
    if (observer_ != nullptr) observer_->OnChunkAdded(ChunkHandle(id_, layout.first + i), record);
  }
  chunks_.SetStripe(sequence, layout);
}

void Shard::EraseFragments(uint64_t sequence) {
  const auto chunk = chunks_.GetChunk(sequence);
  CHECK(chunk.has_value()) << " sequence " << sequence;
  const std::optional<StripeLayout> stripe = chunk->stripe();
  if (!stripe.has_value()) return;
  chunks_.ClearStripe(sequence);
  for (uint64_t fragment = stripe->first; fragment < stripe->end(); ++fragment)
    EraseChunk(fragment);
}

// Bundles of small chunks: forming, adopting, draining and dissolving them, and the deletion of members.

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
  const StorageClass storage_class =
      chunks_.Get(bundle.piece(std::countr_one(bundle.dead_mask)))->storage_class();
  for (int i = 0; i < op.length_bytes_size(); ++i) {
    if (bundle.IsLiveMember(i)) continue;
    chunks_.Insert(added.emplace_back(bundle.piece(i)),
                   {op.length_bytes(i), Crc32c{op.crc32c(i)}, 1, storage_class},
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
