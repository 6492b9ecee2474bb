// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/chunk_tally.h"

#include <algorithm>
#include <string>

namespace ballast::master {
namespace {

// A visit is the work for one object or stripe.
constexpr size_t kRecordsPerVisit = 8;

}  // namespace

ChunkTally::ChunkTally(const Shard& shard, const ServerDirectory& directory,
                       const ProtectionPolicy& policy)
    : doomed_(std::make_unique<DoomedCut>(shard.doomed())) {
  const DefaultReplicas setting =
      shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version());
  for (const ObjectTable* const table : {&shard.objects(), &shard.versions().records()}) {
    ambiguous_ |= table->CountChangedBy(setting) > 0;
    for (const auto& [kind, count] : table->counts().chunked) {
      objects_ += count;
      const ReplicaRule rule{kind.first, kind.second};
      goals_[rule.wanted].insert(policy.ProfileFor("", rule));
      for (const v1::Protection& protection : directory.settings().protections()) {
        if (table->UsageOf(protection.bucket()).records == 0) continue;
        goals_[rule.wanted].insert(policy.ProfileFor(protection.bucket() + "/key", rule));
      }
    }
  }
  uint64_t others = shard.doomed().handle_count();
  shard.drafts().ForEach([&](const Draft& draft) {
    others += draft.sealed_count();
    draft.ForEachSealedRun([&](const Draft::PositionedRun& part) { Exclude(part.run); });
  });
  one_chunk_each_ = shard.chunks().chunk_count() == objects_ + others;
}

void ChunkTally::Exclude(const Run& run) {
  for (uint64_t i = run.first; i < run.end(); ++i) excluded_[i / 64] |= uint64_t{1} << (i % 64);
}

bool ChunkTally::Step(const Shard& shard, StrengthMeter& meter, size_t& visits, size_t visits_max) {
  if (objects_ == 0 || ambiguous_) return false;
  while (doomed_ != nullptr) {
    if (visits >= visits_max) return true;
    const std::optional<mlog::Doomed> doomed = doomed_->Next();
    if (!doomed.has_value()) break;
    for (const mlog::Run& run : doomed->chunks()) {
      Exclude({run.first_sequence(), run.count()});
      visits += 1 + run.count() / kRecordsPerVisit;
    }
  }
  doomed_.reset();
  size_t records = 0;
  bool paused = false;
  const auto visit = [&](uint64_t sequence, const ChunkRecord& chunk) {
    paused = visits >= visits_max;
    if (paused) return false;
    next_sequence_ = sequence + 1;
    const BundleTable& bundles = shard.chunks().bundles();
    const bool costly = chunk.stripe().has_value() || !bundles.empty();
    if (costly || ++records % kRecordsPerVisit == 0) ++visits;
    if (!bundles.Owns(sequence)) Count(sequence, chunk, meter);
    return !ambiguous_;
  };
  shard.chunks().ForEachWhole(next_sequence_, ChunkHandle::kSequenceMax + 1, visit);
  return paused;
}

void ChunkTally::Count(uint64_t sequence, const ChunkRecord& chunk, StrengthMeter& meter) {
  const auto bits = excluded_.find(sequence / 64);
  if (bits != excluded_.end() && (bits->second >> (sequence % 64) & 1) != 0) return;
  Strength strength = meter.Measure(sequence, chunk);
  const uint32_t wanted = chunk.wanted_replicas();
  if (strength.copies < static_cast<int>(wanted)) {
    bool enough = false;
    for (const ErasureProfile& goal : goals_[wanted]) {
      const int needed = meter.CopiesNeeded(sequence, chunk, wanted, goal);
      (strength.copies < needed ? strength.below_wanted : enough) = true;
    }
    ambiguous_ |= strength.below_wanted == enough;
  }
  ++chunks_[strength];
}

std::optional<ChunkTally::Counts> ChunkTally::Objects() const {
  if (ambiguous_) return std::nullopt;
  if (one_chunk_each_ || chunks_.empty()) return chunks_;
  Strength weakest;
  uint64_t chunks = 0;
  for (const auto& [strength, count] : chunks_) {
    weakest.LimitTo(strength);
    chunks += count;
  }
  // A summary need not tell numbers from 2 on apart.
  const auto coarse = [](const Strength& strength) {
    return Strength{std::min(strength.copies, 2), std::min(strength.devices, 2),
                    std::min(strength.zones, 2), strength.below_wanted};
  };
  for (const auto& [strength, count] : chunks_) {
    if (coarse(strength) != coarse(weakest)) return std::nullopt;
  }
  return Counts{{weakest, std::min(objects_, chunks)}};
}

}  // namespace ballast::master
