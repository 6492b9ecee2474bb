// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/erasure/stripe_search.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "common/types/chunks/stripe.h"
#include "services/master/metadata/chunks/stripe_table.h"

namespace ballast::master {

std::map<uint64_t, LostChunk> FindLostChunks(const ChunkTable& table, uint64_t begin, uint64_t end,
                                             absl::FunctionRef<bool(uint64_t)> is_stored) {
  std::map<uint64_t, LostChunk> lost;
  table.ForEachChunk(begin, end, [&](uint64_t at, const ChunkRecord& record) {
    if (table.ChunkOfFragment(at).has_value()) return;
    if (const std::optional<Bundle> bundle = table.bundles().Of(at)) {
      if (!bundle->IsLiveMember(bundle->IndexOf(at)) || is_stored(at)) return;
      uint32_t pieces = 0;
      for (uint32_t i = 0; i < bundle->piece_count(); ++i)
        pieces += is_stored(bundle->piece(i)) ? 1 : 0;
      if (pieces >= bundle->profile.data) return;
    }
    const StripeLayout layout = record.stripe().value_or(StripeLayout{at, {}});
    uint32_t stored = 0;
    for (uint64_t sequence = layout.first; sequence < layout.end(); ++sequence) {
      stored += is_stored(sequence) ? 1 : 0;
    }
    if (stored < layout.profile.data) {
      lost[at] = {record.facts(), record.stripe().has_value() ? layout.first : 0};
    }
  });
  return lost;
}

std::optional<FoundStripe> StripeOfLabel(const v1::StripeLabel& label) {
  FoundStripe found{{ChunkHandle(label.first_fragment()).sequence(), ErasureProfile::Of(label)},
                    {label.crc32c().begin(), label.crc32c().end()}};
  const StripeGeometry geometry{found.layout.profile, label.length_bytes()};
  if (!geometry.valid() || found.checksums.size() != geometry.profile.fragments())
    return std::nullopt;
  return found;
}

std::optional<v1::master_log::Command> PlanAdoption(ShardId shard, uint64_t sequence,
                                                    const LostChunk& chunk,
                                                    const FoundStripe& found,
                                                    const std::map<uint64_t, Stray>& strays) {
  const ErasureProfile profile = found.layout.profile;
  mlog::Command command = CommandFor(shard);
  v1::master_log::Command::ConvertChunk& op = *command.mutable_convert_chunk();
  op.set_handle(ChunkHandle(shard, sequence).value());
  op.set_if_first_fragment(chunk.first_fragment);
  op.set_if_wanted_replicas(chunk.facts.wanted_replicas);
  op.set_adopts(true);
  v1::master_log::SealedStripe& stripe = *op.mutable_stripe();
  *stripe.mutable_layout() = ToLogged(found.layout);
  uint32_t present = 0;
  for (uint32_t i = 0; i < profile.fragments(); ++i) {
    const auto stray = strays.find(found.layout.first + i);
    const bool holds = stray != strays.end() && stray->second.crc32c == found.checksums[i];
    present += holds ? 1 : 0;
    stripe.add_crc32c(found.checksums[i]);
    stripe.add_server_indexes(holds ? stray->second.servers.front().value() : 0);
  }
  if (present < profile.data) return std::nullopt;
  return command;
}

std::vector<v1::master_log::Command> PlanAdoptions(ShardId shard,
                                                   std::map<uint64_t, LostChunk> lost,
                                                   const std::map<uint64_t, Stray>& strays) {
  std::vector<v1::master_log::Command> commands;
  for (auto it = strays.rbegin(); it != strays.rend(); ++it) {  // the latest conversion first
    const std::optional<v1::StripeLabel>& label = it->second.label;
    if (!label.has_value()) continue;
    const std::optional<FoundStripe> found = StripeOfLabel(*label);
    const auto chunk = lost.find(ChunkHandle(label->chunk_handle()).sequence());
    if (!found.has_value() || chunk == lost.end()) continue;
    const ChunkFacts& facts = chunk->second.facts;
    if (facts.length_bytes != label->length_bytes() ||
        facts.crc32c.value !=
            CombineFragments({found->layout.profile, facts.length_bytes}, found->checksums)) {
      continue;
    }
    if (auto command = PlanAdoption(shard, chunk->first, chunk->second, *found, strays)) {
      commands.push_back(*std::move(command));
      lost.erase(chunk);
    }
  }
  return commands;
}

namespace {

uint64_t SequenceOfPiece(const v1::Bundle& bundle, uint32_t index) {
  return ChunkHandle(bundle.pieces(static_cast<int>(index)).handle()).sequence();
}

bool IsPiecePresent(const v1::Bundle& bundle, uint32_t index) {
  return !bundle.pieces(static_cast<int>(index)).replicas().empty();
}

// Parity that may only be on absent disks could still restore a member.
bool WasDissolved(const Bundle& bundle, const BundleEvidence& evidence) {
  bool deleted = false;
  for (uint32_t i = bundle.profile.data; i < bundle.piece_count(); ++i) {
    if (evidence.holder(bundle.piece(i)) != ServerIndex(0)) return false;
    deleted |= evidence.was_deleted(bundle.piece(i));
  }
  return deleted;
}

// Nothing if the trailer contradicts the metadata, names no live chunk, or has too few pieces.
std::optional<StrayBundle> MatchTrailer(const v1::Bundle& trailer, const BundleEvidence& evidence) {
  StrayBundle found{trailer, true, {}, {}};
  bool in_use = false;
  uint32_t present = 0;
  for (uint32_t i = 0; i < ErasureProfile::Of(trailer).fragments(); ++i) {
    v1::Bundle::Piece& piece = *found.bundle.mutable_pieces(static_cast<int>(i));
    const uint64_t sequence = SequenceOfPiece(trailer, i);
    const bool is_parity = i >= trailer.data_fragments();
    ServerIndex holder(0);
    if (const auto record = evidence.table.GetChunk(sequence)) {
      if (is_parity || record->stripe().has_value() ||
          record->length_bytes() != piece.length_bytes() ||
          record->crc32c().value != piece.crc32c()) {
        return std::nullopt;
      }
      holder = evidence.holder(sequence);
      const bool is_live = !evidence.table.bundles().Owns(sequence);
      in_use |= is_live;
      if (is_live && holder == ServerIndex(0)) found.lost.push_back(i);
      if (const std::optional<Bundle> other = evidence.table.bundles().Of(sequence)) {
        const bool is_newer =
            SequenceOfPiece(trailer, trailer.data_fragments()) > other->first_parity;
        found.adoptable &= is_newer && WasDissolved(*other, evidence);
        found.supersedes.push_back(other->first_parity);
      }
    } else if (const auto stray = evidence.strays.find(sequence);
               stray != evidence.strays.end() &&
               stray->second.length_bytes == piece.length_bytes() &&
               (is_parity || stray->second.crc32c == piece.crc32c())) {
      holder = stray->second.servers.front();
      piece.set_crc32c(stray->second.crc32c);
    }
    piece.clear_replicas();
    if (holder == ServerIndex(0)) continue;
    piece.add_replicas()->set_server_index(holder.value());
    ++present;
  }
  if (!in_use || present < trailer.data_fragments()) return std::nullopt;
  return found;
}

v1::Command::Replicate DeriveStrayPiece(const v1::Bundle& bundle, uint32_t index, bool check_only) {
  v1::Command::Replicate order;
  order.set_length_bytes(bundle.pieces(static_cast<int>(index)).length_bytes());
  order.set_crc32c(bundle.pieces(static_cast<int>(index)).crc32c());
  order.set_traffic(v1::TRAFFIC_CLASS_REPAIR);
  order.set_uses_reserve(!check_only);  // repair may have taken all other space
  v1::Command::Derivation& derivation = *order.mutable_derivation();
  *derivation.mutable_bundle() = bundle;
  derivation.set_index(index);
  derivation.set_is_new(index >= bundle.data_fragments());
  derivation.set_check_only(check_only);
  return order;
}

// Leaves out one member for each present parity chunk, and decodes the longest that can be left out.
v1::Command::Replicate TrialDecodeOfStray(v1::Bundle bundle, uint32_t present_parity) {
  std::vector<int> members(bundle.data_fragments());
  std::iota(members.begin(), members.end(), 0);
  const auto is_longer = [&](int a, int b) {
    return bundle.pieces(a).length_bytes() > bundle.pieces(b).length_bytes();
  };
  std::stable_sort(members.begin(), members.end(), is_longer);
  std::stable_partition(members.begin(), members.end(),
                        [&](int member) { return !IsPiecePresent(bundle, member); });
  members.resize(std::max(present_parity, 1u));
  for (const int member : members) bundle.mutable_pieces(member)->clear_replicas();
  return DeriveStrayPiece(bundle, *std::min_element(members.begin(), members.end(), is_longer),
                          /*check_only=*/true);
}

}  // namespace

std::vector<StrayBundle> FindStrayBundles(ShardId shard, const BundleEvidence& evidence) {
  std::vector<StrayBundle> all;
  std::set<uint64_t> adopted;   // members
  std::set<uint64_t> restored;  // lost members
  // The latest first. Each parity chunk repeats its bundle, which then adds nothing.
  for (auto it = evidence.trailers.rbegin(); it != evidence.trailers.rend(); ++it) {
    const v1::Bundle& trailer = it->second;
    if (!ValidateBundle(trailer).ok() || ChunkHandle(trailer.pieces(0).handle()).shard() != shard)
      continue;
    std::optional<StrayBundle> found = MatchTrailer(trailer, evidence);
    if (!found.has_value()) continue;
    for (uint32_t i = 0; i < trailer.data_fragments(); ++i)
      found->adoptable &= !adopted.contains(SequenceOfPiece(trailer, i));
    for (uint32_t i = 0; i < trailer.data_fragments() && found->adoptable; ++i)
      adopted.insert(SequenceOfPiece(trailer, i));
    std::erase_if(found->lost, [&](uint32_t index) {
      return !restored.insert(SequenceOfPiece(trailer, index)).second;
    });
    if (found->adoptable || !found->lost.empty()) all.push_back(*std::move(found));
  }
  return all;
}

std::vector<v1::Command::Replicate> PlanDerivations(const StrayBundle& found) {
  const ErasureProfile profile = ErasureProfile::Of(found.bundle);
  std::vector<v1::Command::Replicate> orders;
  if (!found.adoptable) {
    for (const uint32_t index : found.lost)
      orders.push_back(DeriveStrayPiece(found.bundle, index, /*check_only=*/false));
    return orders;
  }
  for (uint32_t index = profile.data; index < profile.fragments(); ++index) {
    if (!IsPiecePresent(found.bundle, index))
      orders.push_back(DeriveStrayPiece(found.bundle, index, /*check_only=*/true));
  }
  orders.push_back(
      TrialDecodeOfStray(found.bundle, profile.parity - static_cast<uint32_t>(orders.size())));
  return orders;
}

v1::master_log::Command AdoptionOf(const StrayBundle& found) {
  const v1::Bundle& bundle = found.bundle;
  mlog::Command command = CommandFor(ChunkHandle(bundle.pieces(0).handle()).shard());
  v1::master_log::Command::FormBundle& op = *command.mutable_form_bundle();
  op.set_adopts(true);
  op.mutable_supersedes()->Add(found.supersedes.begin(), found.supersedes.end());
  op.mutable_bundle()->set_first_parity(SequenceOfPiece(bundle, bundle.data_fragments()));
  op.mutable_bundle()->set_parity_fragments(bundle.parity_fragments());
  for (uint32_t i = 0; i < bundle.data_fragments(); ++i)
    op.mutable_bundle()->add_members(SequenceOfPiece(bundle, i));
  for (const v1::Bundle::Piece& piece : bundle.pieces()) {
    op.add_length_bytes(piece.length_bytes());
    op.add_crc32c(piece.crc32c());
    op.add_server_indexes(piece.replicas().empty() ? 0 : piece.replicas(0).server_index());
  }
  return command;
}

}  // namespace ballast::master
