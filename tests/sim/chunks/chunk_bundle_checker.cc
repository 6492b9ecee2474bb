// SPDX-License-Identifier: Apache-2.0
// The part of the checker that is about bundles.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/sim/chunks/chunk_checkers.h"
#include "tests/sim/chunks/reference_code.h"

namespace ballast::testing {

std::optional<master::Bundle> ChunkChecker::BundleOf(ChunkHandle piece) const {
  const master::Shard* const shard = log_.FindShard(piece.shard());
  return shard == nullptr ? std::nullopt : shard->chunks().bundles().Of(piece.sequence());
}

uint32_t ChunkChecker::WantedOf(ChunkHandle handle) const {
  return BundleOf(handle).has_value() ? 1 : log_.StoredChunk(handle)->wanted_replicas();
}

std::vector<std::vector<ChunkHandle>> ChunkChecker::LoggedBundles() const {
  std::vector<std::vector<ChunkHandle>> all;
  for (const auto& [name, bundle] : bundles_) {
    std::vector<ChunkHandle>& pieces = all.emplace_back();
    for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
      pieces.emplace_back(name.shard(), bundle.piece(i));
    }
  }
  return all;
}

void ChunkChecker::AddParity(ChunkHandle handle, const v1::Command::Derivation& derivation) {
  if (chunks_.contains(handle)) return;
  const v1::Bundle& bundle = derivation.bundle();
  const auto count = static_cast<int>(bundle.data_fragments());
  std::string trailer;
  const auto append = [&trailer](uint64_t value, int bytes) {
    for (int i = 0; i < bytes; ++i) trailer += static_cast<char>(value >> (8 * i));
  };
  std::vector<absl::string_view> members;
  size_t longest = 0;
  for (int i = 0; i < count; ++i) {
    const std::string& member = *chunks_.at(ChunkHandle(bundle.pieces(i).handle())).bytes;
    members.emplace_back(member);
    longest = std::max(longest, member.size());
    append(bundle.pieces(i).handle(), 8);
    append(member.size(), 4);
    append(ComputeCrc32c(member).value, 4);
  }
  append(bundle.pieces(count).handle(), 8);
  for (const uint32_t byte :
       {bundle.data_fragments(), bundle.parity_fragments(), derivation.index(), 1u}) {
    append(byte, 1);
  }
  trailer += "BLSTBNDL";
  append(ComputeCrc32c(trailer).value, 4);
  OnChunkMade(handle, std::make_shared<std::string>(
                          ReferenceParity(members, longest, derivation.index()) + trailer));
  awaited_parity_.insert(handle);
}

void ChunkChecker::OnSoundPiece(DiskId disk, ChunkHandle handle, const Chunk& chunk) {
  if (awaited_parity_.erase(handle) > 0 && on_derived_) on_derived_(handle, disk);
  if (chunk.sound.empty() && BundleOf(handle).has_value()) ++counts_.pieces_rebuilt;
}

void ChunkChecker::CheckBundleChanges() {
  std::map<ChunkHandle, master::Bundle> ended = std::exchange(bundles_, {});
  log_.ForEachShard([&](const master::Shard& shard) {
    const master::BundleTable& table = shard.chunks().bundles();
    for (auto one = table.FirstFrom(0); one; one = table.FirstFrom(one->first_parity + 1)) {
      const ChunkHandle name(shard.id(), one->first_parity);
      bundles_[name] = *one;
      if (ended.erase(name) == 0) CheckNewBundle(shard.id(), *one);
    }
  });
  for (const auto& [name, bundle] : ended) {
    bool any_left = false;
    for (const uint64_t member : bundle.members) {
      const ChunkHandle handle(name.shard(), member);
      CheckNotLost(handle, chunks_.at(handle));
      any_left |= log_.StoredChunk(handle).has_value();
    }
    counts_.bundles_dissolved += any_left ? 1 : 0;
  }
}

void ChunkChecker::CheckNewBundle(ShardId shard, const master::Bundle& bundle) {
  ++counts_.bundles_formed;
  for (uint32_t i = bundle.profile.data; i < bundle.piece_count(); ++i) {
    const ChunkHandle handle(shard, bundle.piece(i));
    Chunk& parity = chunks_.at(handle);
    if (log_.StoredChunk(handle)->crc32c() != ComputeCrc32c(*parity.bytes)) {
      Violate(absl::StrCat("I3: parity ", handle.ToString(), " is logged with wrong bytes"));
    }
    if (awaited_parity_.contains(handle)) {
      Violate(absl::StrCat("I1: parity ", handle.ToString(), " is logged and was never stored"));
    }
    parity.acked = true;
    parity.acked_on = 1;
  }
  CheckMembersNotLost(shard, bundle);
}

void ChunkChecker::CheckMembersNotLost(ShardId shard, const master::Bundle& bundle) {
  uint32_t sound = 0;
  std::optional<ChunkHandle> missing;
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const ChunkHandle handle(shard, bundle.piece(i));
    const Chunk& piece = chunks_.at(handle);
    if (!piece.sound.empty()) {
      ++sound;
    } else if (bundle.IsLiveMember(i) && piece.acked && Needed(handle, piece)) {
      missing = handle;
    }
  }
  if (missing.has_value() && sound < bundle.profile.data) {
    Violate(absl::StrCat("I1: chunk ", missing->ToString(), " cannot be decoded from ", sound,
                         " pieces of its bundle"));
  }
}

bool ChunkChecker::MayDestroyPiece(DiskId disk, ChunkHandle piece, bool whole_disk) const {
  if (!chunks_.at(piece).sound.contains(disk)) return true;
  const master::Bundle bundle = *BundleOf(piece);
  uint32_t lost = 0;
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const ChunkHandle handle(piece.shard(), bundle.piece(i));
    const DiskId gone = whole_disk || handle == piece ? disk : disks_.size();
    if (OthersThatCount(gone, handle, chunks_.at(handle), std::nullopt) > 0) continue;
    // The entry that dissolves the bundle may be in flight.
    if (handle == piece && bundle.draining && bundle.IsLiveMember(i)) return false;
    ++lost;
  }
  return lost <= bundle.profile.parity;
}

}  // namespace ballast::testing
