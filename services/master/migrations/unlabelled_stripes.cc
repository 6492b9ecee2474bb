// SPDX-License-Identifier: Apache-2.0
#include "services/master/migrations/unlabelled_stripes.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/types/chunks/stripe.h"
#include "common/types/limits.h"

namespace ballast::master {
namespace {

// A chunk that was deleted after the backup has the checksum of one that was written after it by chance, once
// in 2^32 pairs of the same length. This many pairs make that one in 100,000.
constexpr uint64_t kUnmatchedPairsMax = 43'000;

using Content = std::pair<uint32_t, uint32_t>;  // a chunk's length and checksum

class ChecksumSearch {
 public:
  explicit ChecksumSearch(const std::map<uint64_t, Stray>& strays) : strays_(strays) {
    for (const auto& [sequence, stray] : strays) {
      const auto found = stray.label.has_value() ? StripeOfLabel(*stray.label) : std::nullopt;
      if (!found.has_value()) continue;
      for (uint64_t at = found->layout.first; at < found->layout.end(); ++at) labelled_.insert(at);
    }
  }

  // The stripe of each chunk that has one, by sequence.
  std::map<uint64_t, FoundStripe> Match(const std::map<uint64_t, LostChunk>& lost) const {
    std::map<Content, std::vector<uint64_t>> wanted;
    for (const auto& [sequence, chunk] : lost) {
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
    std::map<uint64_t, FoundStripe> found;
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
      for (size_t i = 0; i < chunks.size(); ++i) found[chunks[i]] = stripes[stripes.size() - 1 - i];
    }
    return found;
  }

 private:
  const Stray* Find(uint64_t sequence) const {
    const auto found = strays_.find(sequence);
    return found == strays_.end() ? nullptr : &found->second;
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

  const std::map<uint64_t, Stray>& strays_;
  std::set<uint64_t> labelled_;  // sequences that some label accounts for
};

}  // namespace

size_t AddUnlabelledAdoptions(ShardId shard, std::map<uint64_t, LostChunk> lost,
                              const std::map<uint64_t, Stray>& strays,
                              std::vector<v1::master_log::Command>& commands) {
  const size_t labelled = commands.size();
  for (const v1::master_log::Command& command : commands) {
    lost.erase(ChunkHandle(command.convert_chunk().handle()).sequence());
  }
  for (const auto& [sequence, found] : ChecksumSearch(strays).Match(lost)) {
    if (auto command = PlanAdoption(shard, sequence, lost.at(sequence), found, strays)) {
      commands.push_back(*std::move(command));
    }
  }
  return commands.size() - labelled;
}

}  // namespace ballast::master
