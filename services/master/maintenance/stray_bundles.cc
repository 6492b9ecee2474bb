// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/stray_bundles.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <set>
#include <utility>

#include "common/types/bundle.h"

namespace ballast::master {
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
  v1::master_log::Command command;
  command.set_shard(ChunkHandle(bundle.pieces(0).handle()).shard().value());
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
