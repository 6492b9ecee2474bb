// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/chunk_strength.h"

#include <algorithm>
#include <array>
#include <utility>

namespace ballast::master {
namespace {

// How many replicas or fragments of a chunk each server, device or zone has.
class PiecesByPlace {
 public:
  void Add(uint64_t place) {
    size_t at = 0;
    while (at < size_ && places_[at] != place) ++at;
    if (at == size_) places_[size_++] = place;
    ++pieces_[at];
    ++total_;
  }

  // The fewest places whose loss leaves fewer than `needed` pieces. It removes them.
  int TakeFatalLosses(size_t needed) {
    if (needed == 1) return static_cast<int>(size_);
    int losses = 0;
    for (; total_ >= needed; ++losses) {
      total_ -= std::exchange(*std::max_element(pieces_.begin(), pieces_.begin() + size_), 0);
    }
    return losses;
  }

 private:
  static_assert(ChunkRecord::kSlots <= kFragmentsMax);
  std::array<uint64_t, kFragmentsMax> places_{};
  std::array<uint8_t, kFragmentsMax> pieces_{};
  size_t size_ = 0;
  size_t total_ = 0;
};

}  // namespace

void Strength::LimitTo(const Strength& other) {
  copies = std::min(copies, other.copies);
  devices = std::min(devices, other.devices);
  zones = std::min(zones, other.zones);
  below_wanted |= other.below_wanted;
}

int CopiesNeeded(const ChunkRecord& chunk, uint32_t wanted, std::optional<ErasureProfile> goal) {
  const std::optional<StripeLayout> stripe = chunk.stripe();
  const ErasureProfile profile = stripe.has_value() && stripe->profile.coded()
                                     ? goal.value_or(stripe->profile)
                                     : ErasureProfile();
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
  const std::optional<StripeLayout> stripe = chunk.stripe();
  const bool coded = stripe.has_value() && stripe->profile.coded();
  PiecesByPlace servers;
  PiecesByPlace devices;
  PiecesByPlace zones;
  const auto add = [&](uint64_t stored, const ChunkRecord& record) {
    bool counted = false;
    record.ForEachReplica([&](ServerIndex server, uint8_t flags) {
      if (coded && counted) return;  // each fragment counts once
      Holder holder = HolderOf(server);
      holder.state.trimmed = !shard_.trims().empty() && shard_.trims().Contains(stored, server);
      const ReplicaStatus replica = JudgeReplica(server, flags, holder.state);
      if (!replica.at_hand() || replica.missing) return;
      counted = true;
      servers.Add(server.value());
      devices.Add(holder.device);
      zones.Add(holder.zone);
    });
  };
  if (stripe.has_value()) {
    shard_.chunks().ForEach(stripe->first, stripe->end(), add);
  } else {
    add(sequence, chunk);
  }
  const size_t needed = coded ? stripe->profile.data : 1;
  return {servers.TakeFatalLosses(needed), devices.TakeFatalLosses(needed),
          zones.TakeFatalLosses(needed)};
}

}  // namespace ballast::master
