// SPDX-License-Identifier: Apache-2.0
// Erasure-coded chunks: sealing their fragments, and converting chunks from one layout to another.
#include <set>

#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/stripe.h"
#include "services/master/metadata/results.h"
#include "services/master/metadata/shard.h"
#include "services/master/metadata/stripe_codec.h"

namespace ballast::master {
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
  result.mutable_allocated()->set_first_sequence(allocated_mark_ + 1);
  result.mutable_allocated()->set_count(op.count());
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
                           coded ? 1 : chunk.wanted_replicas};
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

}  // namespace ballast::master
