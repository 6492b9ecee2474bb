// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/stripe_search.h"

#include <utility>

#include "common/types/stripe.h"
#include "services/master/metadata/stripe_codec.h"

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
  v1::master_log::Command command;
  command.set_shard(shard.value());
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

}  // namespace ballast::master
