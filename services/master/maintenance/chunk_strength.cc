// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/chunk_strength.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "services/master/fleet/piece_set.h"

namespace ballast::master {
namespace {

// Which pieces of a set each server, device or zone has. Masks have a bit for each piece.
class PiecesByPlace {
 public:
  void Add(uint64_t place, uint32_t piece) {
    auto at = std::ranges::find(places_, place, &Place::id);
    if (at == places_.end()) at = places_.insert(at, Place{place, 0});
    at->pieces |= 1u << piece;
  }

  // The fewest places whose loss destroys the pieces in `lost` and leaves fewer than `needed`.
  int FatalLosses(uint32_t lost, int needed) const {
    if (needed == 1) return static_cast<int>(places_.size());
    uint32_t left = 0;
    uint32_t replicated = 0;
    int losses = 0;
    absl::InlinedVector<int, kFragmentsMax> counts;
    for (const Place& place : places_) {
      if ((place.pieces & lost) != 0) {
        ++losses;
        continue;
      }
      replicated |= left & place.pieces;
      left |= place.pieces;
      counts.push_back(std::popcount(place.pieces));
    }
    int excess = std::popcount(left) + 1 - needed;
    if (replicated != 0) return SearchLosses(lost, left, excess);
    for (; excess > 0; ++losses) excess -= std::exchange(*std::ranges::max_element(counts), 0);
    return losses;
  }

 private:
  struct Place {
    uint64_t id;
    uint32_t pieces;
  };

  // The fewest places that have all replicas of `lost` and of `count` pieces of `choices`.
  int SearchLosses(uint32_t lost, uint32_t choices, int count) const {
    if (count <= 0) {
      return static_cast<int>(std::ranges::count_if(
          places_, [lost](const Place& place) { return (place.pieces & lost) != 0; }));
    }
    int fewest = static_cast<int>(places_.size());
    while (std::popcount(choices) >= count) {
      const uint32_t piece = std::bit_floor(choices);
      choices ^= piece;
      fewest = std::min(fewest, SearchLosses(lost | piece, choices, count - 1));
    }
    return fewest;
  }

  absl::InlinedVector<Place, kFragmentsMax> places_;
};

}  // namespace

void Strength::LimitTo(const Strength& other) {
  copies = std::min(copies, other.copies);
  devices = std::min(devices, other.devices);
  zones = std::min(zones, other.zones);
  below_wanted |= other.below_wanted;
}

int StrengthMeter::CopiesNeeded(uint64_t sequence, const ChunkRecord& chunk, uint32_t wanted,
                                std::optional<ErasureProfile> goal) const {
  const ErasureProfile stored = PiecesOf(shard_.chunks(), sequence, chunk).layout.profile;
  const ErasureProfile profile = stored.coded() ? goal.value_or(stored) : stored;
  return static_cast<int>(profile.coded() ? std::min(wanted, profile.parity + 1) : wanted);
}

const StrengthMeter::Holder& StrengthMeter::HolderOf(ServerIndex server) {
  if (holders_.size() <= server.value()) holders_.resize(server.value() + 1);
  std::optional<Holder>& cached = holders_[server.value()];
  if (cached.has_value()) return *cached;
  Holder holder;
  const ClusterView& view = fleet_.Servers();
  if (const ServerView* const own = view.Find(server);
      own != nullptr && !failed_.contains(server)) {
    const ServerReport* const report = fleet_.FindReport(server);
    holder.state = {.live = own->live,
                    .away = own->away,
                    .known = fleet_.replicas.IsKnown(server, shard_.id())};
    holder.device = report == nullptr ? 0 : report->device_id;
    holder.zone = view.ZoneAt(static_cast<size_t>(view.PositionOf(server)));
  }
  return cached.emplace(holder);
}

Strength StrengthMeter::Measure(uint64_t sequence, const ChunkRecord& chunk) {
  const PieceSet pieces = PiecesOf(shard_.chunks(), sequence, chunk);
  const bool bundled = pieces.bundle.has_value();
  const bool striped = pieces.layout.profile.coded() && !bundled;
  const bool wrong_parity =
      fleet_.wrong_parity.contains(ChunkHandle(shard_.id(), pieces.layout.first));
  uint32_t found = 0;  // a bit for each piece
  PiecesByPlace servers;
  PiecesByPlace devices;
  PiecesByPlace zones;
  const auto add = [&](uint32_t index, const ChunkRecord& record) {
    const uint64_t stored = pieces.piece(index);
    bool counted = false;
    record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
      if (striped && counted) return;  // each fragment counts once
      Holder holder = HolderOf(server);
      holder.state.trimmed = !shard_.trims().empty() && shard_.trims().Contains(stored, server);
      const ReplicaStatus replica = JudgeReplica(server, flags, holder.state);
      if (!replica.at_hand() || replica.missing) return;
      counted = true;
      found |= 1u << index;
      if (wrong_parity && index >= pieces.layout.profile.data) return;
      servers.Add(server.value(), index);
      devices.Add(holder.device, index);
      zones.Add(holder.zone, index);
    });
  };
  if (bundled || chunk.stripe().has_value()) {
    pieces.ForEach(shard_.chunks(), add);
  } else {
    add(0, chunk);
  }
  // A member survives on its own replica, whatever becomes of its bundle.
  const uint32_t own = bundled ? 1u << pieces.IndexOf(sequence) : 0;
  const auto needed = static_cast<int>(pieces.layout.profile.data);
  Strength strength;
  strength.LimitTo({servers.FatalLosses(own, needed), devices.FatalLosses(own, needed),
                    zones.FatalLosses(own, needed)});
  if (wrong_parity && strength.copies == 0) {
    // It may still decode, unless that takes every parity piece.
    const bool has_all_parity =
        std::popcount(found >> needed) == static_cast<int>(pieces.layout.profile.parity);
    if (std::popcount(found) - (has_all_parity ? 1 : 0) >= needed) return {1, 1, 1};
  }
  return strength;
}

}  // namespace ballast::master
