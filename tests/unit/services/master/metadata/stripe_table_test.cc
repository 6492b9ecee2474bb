// SPDX-License-Identifier: Apache-2.0
// Packed stripes, as ChunkTable shows them.
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "gtest/gtest.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/packed_map.h"
#include "tests/support/scaled.h"

namespace ballast::master {
namespace {

TEST(PackedMapTest, AgreesWithAMapWhileItGrowsAndShrinks) {
  // Leaves end at their number of keys, at their bytes, and at the reach of their keys.
  for (const auto& [spacing, width] : {std::pair(1u, 3u), {7u, 100u}, {9000u, 20u}}) {
    SCOPED_TRACE(spacing);
    Rng rng(spacing);
    PackedMap map;
    std::map<uint64_t, std::vector<uint8_t>> model;
    for (int step = 0; step < 24'000; ++step) {
      const uint64_t key = rng.Below(3000) * spacing;
      if (rng.OneIn(8) == (step / 6000 % 2 == 1)) {
        std::vector<uint8_t> value(rng.Between(1, rng.OneIn(200) ? width : width / 2));
        for (uint8_t& byte : value) byte = static_cast<uint8_t>(rng.Below(4));
        map.Put(key, value);
        value.resize(width);
        model[key] = value;
      } else {
        map.Erase(key);
        model.erase(key);
      }
      ASSERT_EQ(map.size(), model.size());
      const uint64_t from = rng.OneIn(2) ? key : rng.Below(uint64_t{3001} * spacing);
      PackedMap::Cursor at = map.LowerBound(from);
      auto expected = model.lower_bound(from);
      for (int i = 0; i < 3 && expected != model.end(); ++i, ++expected, at.Next()) {
        ASSERT_EQ(at.key(), expected->first);
        std::vector<uint8_t> value(at.value().begin(), at.value().end());
        value.resize(width);
        ASSERT_EQ(value, expected->second);
      }
      ASSERT_EQ(at.key(), expected == model.end() ? PackedMap::kNoKey : expected->first);
    }
    for (const auto& [key, value] : model) map.Erase(key);
    EXPECT_EQ(map.memory_bytes(), 0u);
  }
}

struct PlainRecord {
  ChunkFacts facts;
  uint64_t first = 0;  // 0: not coded
  ErasureProfile profile = {};
  std::map<ServerIndex, uint8_t> replicas = {};
  uint8_t heat = 0;
  friend bool operator==(const PlainRecord&, const PlainRecord&) = default;

  static PlainRecord Of(const ChunkRecord& record) {
    const StripeLayout layout = record.stripe().value_or(StripeLayout());
    PlainRecord plain{record.facts(), layout.first, layout.profile, {}, record.heat()};
    record.ForEachReplica(
        [&](ServerIndex server, uint8_t flags) { plain.replicas[server] = flags; });
    return plain;
  }
  void SetFlags(ServerIndex server, int keep, int add) {
    replicas[server] = static_cast<uint8_t>((replicas[server] & keep) | add);
    if (replicas[server] == 0) replicas.erase(server);
  }
  PlainRecord Durable() const {
    PlainRecord durable{facts, first, profile};
    for (const auto& [server, flags] : replicas)
      durable.SetFlags(server, 0, flags & ChunkRecord::kLogged);
    return durable;
  }
};

// Applies the same random operations to a ChunkTable and to a map with one entry for each sequence.
class TableBesideModel {
 public:
  explicit TableBesideModel(uint64_t seed) : rng_(seed) {}

  void Step() {
    const auto it = model_.lower_bound(AnySequence());
    if (it == model_.end() || rng_.OneIn(8)) return AddChunk();
    const uint64_t sequence = it->first;
    const uint64_t chunk = owners_.contains(sequence) ? owners_[sequence] : sequence;
    const uint64_t stored = it->second.first == 0 ? sequence : it->second.first;
    switch (rng_.Below(12)) {
      case 0:
        EraseFragments(chunk);
        Erase(chunk);
        break;
      case 1:
        EraseFragments(chunk);
        AddFragments(chunk);
        break;
      case 2:
        SetWanted(chunk, chunk + rng_.Below(20));
        break;
      case 3:
        Heat(stored);
        break;
      case 4:
        Mark(sequence);
        break;
      case 5:
        ReadCut();
        break;
      case 6:
        if (rng_.OneIn(2)) Sweep(stored, stored + rng_.Below(40));
        break;
      case 7:
        table_.Shrink();
        break;
      case 8:
        ChangeLogged(stored);
        break;
      default:
        Report(stored);
    }
    Compare(sequence - std::min(sequence, rng_.Below(8)), sequence + rng_.Below(12));
    ComparePoint(rng_.OneIn(2) ? sequence : AnySequence());
  }

  void Finish() {
    Compare(0, ChunkHandle::kSequenceMax + 1);
    uint64_t stored = 0;
    uint64_t bytes = 0;
    for (const auto& [sequence, record] : model_) {
      stored += record.first == 0 ? 1 : 0;
      bytes += record.first == 0 ? record.facts.length_bytes : 0;
    }
    EXPECT_EQ(table_.stored_count(), stored);
    EXPECT_EQ(table_.length_sum(), bytes);
    EXPECT_EQ(table_.chunk_count(), model_.size() - owners_.size());
    while (!owners_.empty()) EraseFragments(owners_.begin()->second);
    while (!model_.empty()) Erase(model_.begin()->first);
    EXPECT_TRUE(table_.layouts().empty());
    EXPECT_EQ(table_.memory_bytes(), 0u);
    table_ = ChunkTable();
    while (cut_ != nullptr) ReadCut();
  }

 private:
  using Listing = std::vector<std::pair<uint64_t, PlainRecord>>;

  uint64_t AnySequence() {
    return rng_.OneIn(20) ? ChunkHandle::kSequenceMax - kFragmentsMax - rng_.Below(2000)
                          : rng_.Between(1, 12'000);
  }
  uint64_t FreeRun(uint64_t count) {
    while (true) {
      const uint64_t first = AnySequence();
      if (model_.lower_bound(first) == model_.lower_bound(first + count)) return first;
    }
  }
  // Few enough that a record has slots for all.
  ServerIndex AnyServer(uint64_t among) {
    constexpr uint32_t kIndexes[ChunkRecord::kSlots] = {1, 2, 255, 256, kServerIndexMax, 3, 512};
    return ServerIndex(kIndexes[rng_.Below(among)]);
  }

  void Insert(uint64_t sequence, uint64_t length, uint64_t wanted) {
    PlainRecord& record = model_[sequence];
    record.facts = {static_cast<uint32_t>(length),
                    Crc32c{rng_.OneIn(4) ? 0 : static_cast<uint32_t>(rng_.Next())},
                    static_cast<uint32_t>(wanted)};
    ServerList servers;
    if (!rng_.OneIn(8))
      record.replicas[servers.emplace_back(AnyServer(kReplicasMax))] = ChunkRecord::kLogged;
    table_.Insert(sequence, record.facts, servers);
  }
  void Erase(uint64_t sequence) {
    EXPECT_TRUE(table_.Erase(sequence));
    model_.erase(sequence);
    owners_.erase(sequence);
  }
  void AddChunk() {
    const uint64_t chunk = FreeRun(1);
    Insert(chunk,
           rng_.OneIn(4) ? kChunkBytesMax : rng_.Between(kCodedChunkBytesMin, kChunkBytesMax),
           rng_.Between(1, kReplicasMax));
    if (!rng_.OneIn(3)) AddFragments(chunk);
  }
  void AddFragments(uint64_t chunk) {
    constexpr ErasureProfile kProfiles[] = {{4, 2}, {4, 2}, {2, 1}, {8, 4}, {1, 0}};
    const ErasureProfile profile = kProfiles[rng_.Below(std::size(kProfiles))];
    const uint64_t first = FreeRun(profile.fragments());
    const ChunkFacts facts = model_[chunk].facts;
    for (uint32_t i = 0; i < profile.fragments(); ++i) {
      Insert(first + i, StripeGeometry{profile, facts.length_bytes}.FragmentBytes(i),
             profile.coded() ? 1 : facts.wanted_replicas);
      if (rng_.OneIn(2)) Report(first + i);
      owners_[first + i] = chunk;
    }
    table_.SetStripe(chunk, {first, profile});
    model_[chunk] = {facts, first, profile};
  }
  void EraseFragments(uint64_t chunk) {
    const StripeLayout layout{model_[chunk].first, model_[chunk].profile};
    if (layout.first == 0) return;
    table_.ClearStripe(chunk);
    model_[chunk] = {model_[chunk].facts};
    Compare(layout.first, layout.end());
    for (uint64_t sequence = layout.first; sequence < layout.end(); ++sequence) Erase(sequence);
  }

  void Report(uint64_t sequence) {
    constexpr uint8_t kFlags[] = {0, ChunkRecord::kLive,
                                  ChunkRecord::kLive | ChunkRecord::kVerified,
                                  ChunkRecord::kCorrupt, ChunkRecord::kAwaited};
    for (int i = rng_.OneIn(20) ? 30 : 1; i > 0; --i) {
      const ServerIndex server = AnyServer(ChunkRecord::kSlots);
      const uint8_t flags = kFlags[rng_.Below(std::size(kFlags))];
      model_[sequence].SetFlags(server, ChunkRecord::kLogged, flags);
      table_.Update(sequence, [&](ChunkRecord& record) { record.SetLiveFlags(server, flags); });
    }
  }
  void ChangeLogged(uint64_t sequence) {
    const ServerIndex add = AnyServer(kReplicasMax);
    const ServerIndex drop = AnyServer(kReplicasMax);
    PlainRecord& record = model_[sequence];
    if (record.Durable().replicas.contains(drop)) {
      record.SetFlags(drop, ~(ChunkRecord::kLogged | ChunkRecord::kAwaited), 0);
    }
    record.SetFlags(add, 0xFF, ChunkRecord::kLogged);
    table_.ChangeLogged(sequence, {add}, {drop});
  }
  void Sweep(uint64_t begin, uint64_t end) {
    const ServerIndex server = AnyServer(ChunkRecord::kSlots);
    std::vector<uint64_t> expected;
    for (auto it = model_.lower_bound(begin); it != model_.lower_bound(end); ++it) {
      if (it->second.replicas.contains(server)) expected.push_back(it->first);
      it->second.SetFlags(server, ChunkRecord::kLogged, 0);
    }
    std::vector<uint64_t> seen;
    table_.ForEachOn(server, begin, end, [&](uint64_t sequence, ChunkRecord& record) {
      seen.push_back(sequence);
      ComparePoint(end + rng_.Below(3000));
      record.SetLiveFlags(server, 0);
    });
    EXPECT_EQ(seen, expected);
  }
  void SetWanted(uint64_t begin, uint64_t end) {
    const auto wanted = static_cast<uint32_t>(rng_.Between(1, kReplicasMax));
    table_.SetWanted(begin, end, wanted);
    for (auto it = model_.lower_bound(begin); it != model_.lower_bound(end); ++it) {
      PlainRecord& record = it->second;
      if (!owners_.contains(it->first)) record.facts.wanted_replicas = wanted;
      if (record.first != 0 && !record.profile.coded())
        model_[record.first].facts.wanted_replicas = wanted;
    }
  }
  void Heat(uint64_t sequence) {
    const uint64_t reads = rng_.Below(500);
    Rng same = rng_;
    model_[sequence].heat = HeatedBy(model_[sequence].heat, reads, same);
    EXPECT_TRUE(table_.AddReads(sequence, reads, epoch_, rng_));
    if (!rng_.OneIn(30)) return;
    epoch_ += 3;
    table_.DecayHeat(0, ChunkHandle::kSequenceMax + 1, epoch_);
    for (auto& [at, record] : model_) record.heat = DecayedHeat(record.heat, 3);
  }
  void Mark(uint64_t sequence) {
    EXPECT_EQ(table_.Mark(sequence), !owners_.contains(sequence));
    EXPECT_FALSE(table_.Mark(sequence));
    ComparePoint(sequence);
    table_.ClearMarks();
  }
  void ReadCut() {
    if (cut_ == nullptr) {
      cut_ = std::make_unique<ChunkCut>(table_);
      for (const auto& [sequence, record] : model_)
        at_cut_.emplace_back(sequence, record.Durable());
    }
    const bool more = cut_->ReadPage([this](uint64_t sequence, const ChunkRecord& record) {
      from_cut_.emplace_back(sequence, PlainRecord::Of(record).Durable());
    });
    if (more) return;
    EXPECT_EQ(std::exchange(from_cut_, {}), std::exchange(at_cut_, {}));
    cut_.reset();
  }

  void Compare(uint64_t begin, uint64_t end) {
    Listing expected(model_.lower_bound(begin), model_.lower_bound(end));
    Listing seen;
    table_.ForEachChunk(begin, end, [&](uint64_t sequence, const ChunkRecord& record) {
      seen.emplace_back(sequence, PlainRecord::Of(record));
    });
    EXPECT_EQ(std::exchange(seen, {}), expected);
    std::erase_if(expected, [](const auto& entry) { return entry.second.first != 0; });
    const size_t limit = rng_.Between(1, 10);
    expected.resize(std::min(limit, expected.size()));
    table_.ForEach(begin, end, [&](uint64_t sequence, const ChunkRecord& record) {
      seen.emplace_back(sequence, PlainRecord::Of(record));
      return seen.size() < limit;
    });
    EXPECT_EQ(seen, expected);
  }
  void ComparePoint(uint64_t sequence) {
    auto next = model_.lower_bound(sequence);
    while (next != model_.end() && next->second.first != 0) ++next;
    EXPECT_EQ(table_.FirstFrom(sequence),
              next == model_.end() ? std::nullopt : std::optional(next->first));
    EXPECT_EQ(table_.Get(sequence).has_value(), next != model_.end() && next->first == sequence);
    EXPECT_EQ(table_.ChunkOfFragment(sequence),
              owners_.contains(sequence) ? std::optional(owners_[sequence]) : std::nullopt);
    const auto record = table_.GetChunk(sequence);
    ASSERT_EQ(record.has_value(), model_.contains(sequence));
    if (record.has_value()) {
      EXPECT_EQ(PlainRecord::Of(*record), model_[sequence]);
    }
  }

  Rng rng_;
  ChunkTable table_;
  std::map<uint64_t, PlainRecord> model_;
  std::map<uint64_t, uint64_t> owners_;  // by fragment
  uint32_t epoch_ = 0;
  std::unique_ptr<ChunkCut> cut_;
  Listing at_cut_;
  Listing from_cut_;
};

TEST(StripeTableTest, AgreesWithAPlainRecordForEachFragment) {
  const uint64_t seeds = testing::Scaled(1, 100);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    TableBesideModel both(seed);
    for (int step = 0; step < 12'000; ++step) {
      both.Step();
      ASSERT_FALSE(HasFailure()) << "seed " << seed << ", step " << step;
    }
    SCOPED_TRACE(seed);
    both.Finish();
  }
}

class StripeMemoryTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kStripes = 30'000;

  // The i-th of a permutation of [0, kStripes).
  static uint64_t Scattered(uint64_t i) { return i * 7919 % kStripes; }

  void AddChunk(uint64_t chunk) { table_.Insert(chunk, {MiB(8), Crc32c{1}, 3}, {}); }
  // As a serving leader holds it: every fragment is logged, reported, verified and has been read.
  void Code(uint64_t chunk, uint64_t first) {
    for (uint32_t i = 0; i < 6; ++i) {
      const ServerIndex server(kServerIndexMax - i);
      table_.Insert(first + i, {MiB(2), Crc32c{~i}, 1}, {server})
          .SetLiveFlags(server, ChunkRecord::kLive | ChunkRecord::kVerified);
      table_.AddReads(first + i, 100, 1, rng_);
    }
    table_.SetStripe(chunk, {first, {4, 2}});
    table_.Shrink();
  }
  void Fill() {
    for (uint64_t i = 0; i < kStripes; ++i) {
      AddChunk(7 * i + 1);
      Code(7 * i + 1, 7 * i + 2);
    }
  }
  double BytesPerStripe() const {
    return static_cast<double>(table_.memory_bytes()) / static_cast<double>(table_.chunk_count());
  }

  Rng rng_{1};
  ChunkTable table_;
};

TEST_F(StripeMemoryTest, AStripeTakesAtMost64BytesAlsoAfterMostWereDeleted) {
  Fill();
  for (uint64_t i = 0; i < kStripes * 4 / 5; ++i) {
    if (i % 1000 == 0) {
      ASSERT_LE(BytesPerStripe(), 64) << "after " << i;
    }
    const uint64_t chunk = 7 * Scattered(i) + 1;
    table_.ClearStripe(chunk);
    for (uint64_t sequence = chunk; sequence < chunk + 7; ++sequence) table_.Erase(sequence);
    table_.Shrink();
  }
}

TEST_F(StripeMemoryTest, AConvertedChunkTakesAtMost64Bytes) {
  for (uint64_t i = 0; i < kStripes; ++i) AddChunk(i + 1);
  for (uint64_t i = 0; i < kStripes; ++i) Code(Scattered(i) + 1, kStripes + 1 + 7 * i);
  EXPECT_LE(BytesPerStripe(), 64);
}

TEST_F(StripeMemoryTest, ASecondHolderTakesAFewBytesUntilItIsGone) {
  Fill();
  const double before = BytesPerStripe();
  for (uint64_t i = 0; i < kStripes; ++i)
    table_.ChangeLogged(7 * Scattered(i) + 2, {ServerIndex(9)}, {});
  EXPECT_LE(BytesPerStripe(), before + 7);
  for (uint64_t i = 0; i < kStripes; ++i) {
    table_.ChangeLogged(7 * i + 2, {}, {ServerIndex(kServerIndexMax)});
    table_.Update(7 * i + 2, [](ChunkRecord& record) {
      record.SetLiveFlags(ServerIndex(kServerIndexMax), 0);
    });
  }
  EXPECT_EQ(BytesPerStripe(), before);
}

}  // namespace
}  // namespace ballast::master
