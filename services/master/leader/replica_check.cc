// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/replica_check.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/master/fleet/write_replicas.h"

namespace ballast::master {
namespace {

using Standing = PlacementView::Standing;

absl::Status Unheard() {
  return NotReadyError("chunk servers that hold parts of the object have not reported yet",
                       absl::Milliseconds(200));
}

// A writer that seals a chunk still has its bytes, and stores them again sooner than a server is declared dead.
bool IsOverdue(const PlacementView& view, Standing standing) {
  return standing == Standing::kUnheard && !view.AwaitsFirstHeartbeats();
}

template <typename Indexes>
absl::InlinedVector<ServerIndex, kFragmentsMax> ToServers(const Indexes& indexes) {
  absl::InlinedVector<ServerIndex, kFragmentsMax> servers;
  for (const uint32_t index : indexes) servers.emplace_back(index);
  return servers;
}

// A stripe is sealed whole or not at all.
absl::Status CheckStripeServers(const PlacementView& view, mlog::SealedStripe& stripe) {
  bool unheard = false;
  for (const uint32_t index : stripe.server_indexes()) {
    const Standing standing = view.StandingOf(ServerIndex(index));
    if (standing == Standing::kGone || IsOverdue(view, standing)) {
      stripe.clear_server_indexes();
      return absl::OkStatus();
    }
    unheard |= standing == Standing::kUnheard;
  }
  if (unheard) return Unheard();
  if (!view.MaySealStripe(ToServers(stripe.server_indexes()))) stripe.clear_server_indexes();
  return absl::OkStatus();
}

// False for a stripe that was placed before the protection was raised.
bool HasEnoughParity(const mlog::SealedStripe& stripe, const ProtectionPolicy& policy,
                     absl::string_view key, const ReplicaRule& replicas) {
  if (!policy.enabled()) return true;
  const ErasureProfile now = policy.ProfileFor(key, replicas);
  return stripe.layout().parity_fragments() >= (now.coded() ? now.parity : replicas.wanted - 1);
}

absl::Status CheckSeal(const Shard& shard, const PlacementView& view,
                       mlog::Command::SealChunks& seal) {
  const Draft* draft = shard.drafts().Find(DraftId(seal.draft_id()));
  std::optional<Draft> bound;
  if (const Draft* const spare = shard.drafts().FindSpare(DraftId(seal.draft_id()));
      spare != nullptr && seal.has_binding()) {
    draft = &bound.emplace(spare->BoundTo(seal.binding()));
  }
  if (draft == nullptr) return absl::OkStatus();  // the machine says so, or answers a retry
  if (view.IsLeftToCaller(draft->id)) return absl::OkStatus();
  const int required = static_cast<int>(draft->required_replicas);
  const ReplicaRule replicas = ReplicasOfNextChunk(shard.drafts(), *draft, view.policy());
  for (mlog::SealedChunk& chunk : *seal.mutable_chunks()) {
    const bool sealed = shard.chunks().GetChunk(ChunkHandle(chunk.handle()).sequence()).has_value();
    if (chunk.has_stripe()) {
      if (sealed) continue;
      RETURN_IF_ERROR(CheckStripeServers(view, *chunk.mutable_stripe()));
      if (!HasEnoughParity(chunk.stripe(), view.policy(), draft->key, replicas)) {
        chunk.mutable_stripe()->clear_server_indexes();
      }
      continue;
    }
    // A binding may require more than when the chunk was placed. The machine has it written again.
    if (chunk.server_indexes_size() < required && !seal.has_binding()) {
      return InvalidArgument("chunks.server_indexes are fewer than the required replicas");
    }
    if (sealed) continue;
    std::vector<uint32_t> left;
    int there = 0;
    for (uint32_t index : chunk.server_indexes()) {
      const Standing standing = view.StandingOf(ServerIndex(index));
      if (standing != Standing::kGone) left.push_back(index);
      there += standing == Standing::kThere ? 1 : 0;
    }
    if (there < required && static_cast<int>(left.size()) >= required) {
      if (view.AwaitsFirstHeartbeats()) return Unheard();
      left.clear();
    }
    const ChunkWrite write{draft->id, replicas.wanted, draft->required_replicas,
                           chunk.length_bytes()};
    if (!view.MaySeal(write, ToServers(left))) left.clear();
    chunk.mutable_server_indexes()->Assign(left.begin(), left.end());
  }
  return absl::OkStatus();
}

// All that is sealed in these drafts, which are of one object.
absl::Status CheckSealed(const Shard& shard, const PlacementView& view,
                         const std::vector<const Draft*>& drafts) {
  absl::flat_hash_map<ServerIndex, Standing> known;  // an object has up to 64 Ki chunks
  uint64_t short_of = 0;
  bool unheard = false;
  uint32_t required = 0;
  uint32_t there = 0;
  uint32_t perhaps = 0;
  const auto count = [&](uint64_t sequence, const ChunkRecord& record) {
    record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
      if ((flags & ChunkRecord::kLogged) == 0 || (flags & ChunkRecord::kCorrupt) != 0 ||
          shard.trims().Contains(sequence, server)) {
        return;
      }
      const auto [it, is_new] = known.try_emplace(server);
      if (is_new) it->second = view.StandingOf(server);
      there += it->second == Standing::kThere ? 1 : 0;
      perhaps += it->second == Standing::kUnheard ? 1 : 0;
    });
  };
  const auto look = [&](uint64_t sequence, const ChunkRecord& record) {
    const StripeLayout stripe = record.stripe().value_or(StripeLayout{sequence, {}});
    const ErasureProfile profile = stripe.profile;
    there = perhaps = 0;
    shard.chunks().ForEach(stripe.first, stripe.end(), [&](uint64_t at, const ChunkRecord& stored) {
      const uint32_t there_before = there;
      const uint32_t perhaps_before = perhaps;
      count(at, stored);
      if (!profile.coded()) return;
      there = std::min(there, there_before + 1);  // a fragment counts once
      perhaps = there > there_before ? perhaps_before : std::min(perhaps, perhaps_before + 1);
    });
    // A stripe was sealed whole, and is in the same state as those of objects that were committed earlier.
    // Waiting for more would never end where the remaining disks cannot take another fragment.
    const uint32_t needed = profile.coded() ? profile.data : required;
    if (there >= needed) return;
    const bool may_be = there + perhaps >= needed;
    unheard |= may_be;
    short_of += may_be ? 0 : 1;
  };
  for (const Draft* draft : drafts) {
    if (draft == nullptr || view.IsLeftToCaller(draft->id)) continue;
    required = draft->required_replicas;
    draft->ForEachSealedRun([&](const Draft::PositionedRun& part) {
      shard.chunks().ForEachChunk(part.run.first, part.run.end(), look);
    });
  }
  if (short_of > 0) {
    return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                     absl::StrCat("for ", short_of, " chunks of the object, fewer than ", required,
                                  " replicas, or too few fragments, are on live chunk servers"));
  }
  return unheard ? Unheard() : absl::OkStatus();
}

}  // namespace

absl::Status CheckReplicas(const MasterMachine& machine, const PlacementView& view,
                           mlog::Command& command) {
  const Shard* const shard = machine.FindShard(ShardId(command.shard()));
  if (shard == nullptr) return absl::OkStatus();
  if (command.has_seal_chunks()) return CheckSeal(*shard, view, *command.mutable_seal_chunks());
  std::vector<const Draft*> drafts;
  const auto add = [&](uint64_t id) { drafts.push_back(shard->drafts().Find(DraftId(id))); };
  if (command.has_commit()) add(command.commit().draft_id());
  for (const uint64_t part : command.commit().part_ids()) add(part);
  if (command.has_finish_part()) add(command.finish_part().draft_id());
  return CheckSealed(*shard, view, drafts);
}

}  // namespace ballast::master
