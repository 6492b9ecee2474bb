// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/stripe_search.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/limits.h"
#include "common/types/stripe.h"
#include "services/master/metadata/stripe_codec.h"

namespace ballast::master {
namespace {

// A chunk that was deleted after the backup has the checksum of one that was written after it by chance, once
// in 2^32 pairs of the same length. This many pairs make that one in 100,000.
constexpr uint64_t kUnmatchedPairsMax = 43'000;

struct FoundStripe {
  StripeLayout layout;
  std::vector<uint32_t> checksums;  // of the fragments
};

using Content = std::pair<uint32_t, uint32_t>;  // a chunk's length and checksum

class StripeSearch {
 public:
  StripeSearch(ShardId shard, std::map<uint64_t, LostChunk> lost,
               const std::map<uint64_t, Stray>& strays)
      : shard_(shard), lost_(std::move(lost)), strays_(strays) {}

  std::vector<v1::master_log::Command> Run() && {
    for (auto it = strays_.rbegin(); it != strays_.rend(); ++it) {  // the latest conversion first
      if (it->second.label.has_value()) UseLabel(*it->second.label);
    }
    UseChecksums();
    return std::move(commands_);
  }

 private:
  const Stray* Find(uint64_t sequence) const {
    const auto found = strays_.find(sequence);
    return found == strays_.end() ? nullptr : &found->second;
  }

  void UseLabel(const v1::StripeLabel& label) {
    const FoundStripe found{
        {ChunkHandle(label.first_fragment()).sequence(), ErasureProfile::Of(label)},
        {label.crc32c().begin(), label.crc32c().end()}};
    const StripeGeometry geometry{found.layout.profile, label.length_bytes()};
    if (!geometry.valid() || found.checksums.size() != geometry.profile.fragments()) return;
    for (uint64_t at = found.layout.first; at < found.layout.end(); ++at) labelled_.insert(at);
    const auto chunk = lost_.find(ChunkHandle(label.chunk_handle()).sequence());
    if (chunk != lost_.end() && chunk->second.facts.length_bytes == label.length_bytes() &&
        chunk->second.facts.crc32c.value == CombineFragments(geometry, found.checksums)) {
      Adopt(chunk->first, found);
    }
  }

  // The stripe with this many data fragments that would begin at `first`, and the content of its chunk.
  std::optional<std::pair<Content, FoundStripe>> Guess(uint64_t first, uint32_t data) const {
    FoundStripe found{{first, {data, 0}}, {}};
    const uint32_t piece = Find(first)->length_bytes;
    uint64_t length = 0;
    for (uint32_t i = 0; i < data + (data == 1 ? 0 : std::min(data, kParityFragmentsMax)); ++i) {
      const Stray* const stray = Find(first + i);
      if (stray == nullptr || labelled_.contains(first + i) ||
          (i + 1 != data && stray->length_bytes != piece)) {
        break;
      }
      found.checksums.push_back(stray->crc32c);
      length += i < data ? stray->length_bytes : 0;
      found.layout.profile.parity += i < data ? 0 : 1;
    }
    const StripeGeometry geometry{found.layout.profile, length};
    if (found.checksums.size() < data || length < kCodedChunkBytesMin || !geometry.valid() ||
        geometry.FragmentBytes(0) != piece || Find(found.layout.end()) != nullptr) {
      return std::nullopt;
    }
    const Content content(length, CombineFragments(geometry, found.checksums));
    return std::pair(content, std::move(found));
  }

  void UseChecksums() {
    std::map<Content, std::vector<uint64_t>> wanted;
    for (const auto& [sequence, chunk] : lost_) {
      wanted[{chunk.facts.length_bytes, chunk.facts.crc32c.value}].push_back(sequence);
    }
    std::map<Content, std::vector<FoundStripe>> matches;
    std::map<uint32_t, uint64_t> unmatched_stripes;  // by length
    for (const auto& [first, stray] : strays_) {
      for (uint32_t data = 1; data <= kDataFragmentsMax; ++data) {
        auto guess = Guess(first, data);
        if (!guess.has_value()) continue;
        if (wanted.contains(guess->first)) {
          matches[guess->first].push_back(std::move(guess->second));
        } else {
          ++unmatched_stripes[guess->first.first];
        }
      }
    }
    std::map<uint32_t, uint64_t> unmatched_chunks;
    for (const auto& [content, chunks] : wanted) {
      unmatched_chunks[content.first] += matches.contains(content) ? 0 : chunks.size();
    }
    for (const auto& [content, stripes] : matches) {
      const std::vector<uint64_t>& chunks = wanted[content];
      const auto same_bytes = [&first = stripes.front()](const FoundStripe& other) {
        const auto data = static_cast<ptrdiff_t>(first.layout.profile.data);
        return other.layout.profile.data == first.layout.profile.data &&
               std::equal(first.checksums.begin(), first.checksums.begin() + data,
                          other.checksums.begin());
      };
      if (stripes.size() < chunks.size() || !absl::c_all_of(stripes, same_bytes) ||
          unmatched_chunks[content.first] * unmatched_stripes[content.first] > kUnmatchedPairsMax) {
        continue;
      }
      for (size_t i = 0; i < chunks.size(); ++i) Adopt(chunks[i], stripes[stripes.size() - 1 - i]);
    }
  }

  // Does nothing if too few fragments are present.
  void Adopt(uint64_t sequence, const FoundStripe& found) {
    const LostChunk chunk = lost_.at(sequence);
    const ErasureProfile profile = found.layout.profile;
    v1::master_log::Command command;
    command.set_shard(shard_.value());
    v1::master_log::Command::ConvertChunk& op = *command.mutable_convert_chunk();
    op.set_handle(ChunkHandle(shard_, sequence).value());
    op.set_if_first_fragment(chunk.first_fragment);
    op.set_if_wanted_replicas(chunk.facts.wanted_replicas);
    op.set_adopts(true);
    v1::master_log::SealedStripe& stripe = *op.mutable_stripe();
    *stripe.mutable_layout() = ToLogged(found.layout);
    uint32_t present = 0;
    for (uint32_t i = 0; i < profile.fragments(); ++i) {
      const Stray* const stray = Find(found.layout.first + i);
      const bool holds = stray != nullptr && stray->crc32c == found.checksums[i];
      present += holds ? 1 : 0;
      stripe.add_crc32c(found.checksums[i]);
      stripe.add_server_indexes(holds ? stray->servers.front().value() : 0);
    }
    if (present < profile.data) return;
    lost_.erase(sequence);
    commands_.push_back(std::move(command));
  }

  const ShardId shard_;
  std::map<uint64_t, LostChunk> lost_;
  const std::map<uint64_t, Stray>& strays_;
  std::set<uint64_t> labelled_;  // sequences that some label accounts for
  std::vector<v1::master_log::Command> commands_;
};

}  // namespace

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

std::vector<v1::master_log::Command> PlanAdoptions(ShardId shard,
                                                   const std::map<uint64_t, LostChunk>& lost,
                                                   const std::map<uint64_t, Stray>& strays) {
  return StripeSearch(shard, lost, strays).Run();
}

}  // namespace ballast::master
