// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/chunk_table.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "common/base/check.h"
#include "services/master/metadata/chunks/packed_map.h"
#include "services/master/metadata/chunks/stripe_table.h"

namespace ballast::master {

static_assert(ChunkTable::kPageRecords == RecordPages::kPageRecords);

struct ChunkTable::State {
  // Merges both containers by sequence.
  void Visit(const RecordQuery& query, RecordVisitor visitor) {
    if (stripes.size() == 0) {
      pages.Visit(query, visitor);
      return;
    }
    RecordQuery gap = query;
    const auto visit_gap = [&](uint64_t end) {
      gap.end = end;
      const bool proceed = gap.begin >= end || stripes.Visit(gap, visitor);
      gap.begin = end + 1;
      return proceed;
    };
    const bool proceed = pages.Visit(query, [&](uint64_t sequence, ChunkRecord& record) {
      return visit_gap(sequence) && visitor(sequence, record);
    });
    if (proceed) visit_gap(query.end);
  }

  // False if there is no such record. The query's range is ignored.
  template <typename Fn>
  bool VisitOne(uint64_t sequence, RecordQuery query, const Fn& fn) {
    if (ChunkRecord* const record = pages.Find(sequence)) {
      fn(*record);
      return true;
    }
    query.begin = sequence;
    query.end = sequence + 1;
    return !stripes.Visit(query, [&fn](uint64_t, ChunkRecord& record) {
      fn(record);
      return false;
    });
  }

  std::optional<ChunkContent> ContentOf(uint64_t sequence) {
    const PackedMap::Cursor at = contents.LowerBound(sequence);
    if (at.key() != sequence) return std::nullopt;
    const uint64_t packed = PackedMap::NumberOf(at.value());
    return ChunkContent{static_cast<uint32_t>(packed >> 32), Crc32c{static_cast<uint32_t>(packed)}};
  }

  RecordPages pages;
  StripeTable stripes;
  BundleTable bundles;
  PackedMap contents;     // length << 32 | checksum
  PackedMap heat_epochs;  // by sequence / kPageRecords, for the pages with any heat
  std::vector<ChunkCut*> cuts;
};

ChunkTable::ChunkTable() : state_(std::make_shared<State>()) {}

size_t ChunkTable::chunk_count() const {
  const BundleTable::Counts& bundled = bundles().counts();
  return size_ - fragment_count_ - bundled.parity_chunks - bundled.dead_members;
}

void ChunkTable::Visit(const RecordQuery& query, RecordVisitor visitor) const {
  state_->Visit(query, visitor);
}

std::optional<const ChunkRecord> ChunkTable::Get(uint64_t sequence) const {
  std::optional<const ChunkRecord> found;
  state_->VisitOne(sequence, {}, [&](const ChunkRecord& record) { found.emplace(record); });
  return found;
}

std::optional<const ChunkRecord> ChunkTable::GetChunk(uint64_t sequence) const {
  std::optional<const ChunkRecord> found;
  state_->VisitOne(sequence, {.coded = true},
                   [&](const ChunkRecord& record) { found.emplace(record); });
  return found;
}

bool ChunkTable::Update(uint64_t sequence, absl::FunctionRef<void(ChunkRecord&)> change) {
  return state_->VisitOne(sequence, {.writes = true}, change);
}

std::optional<uint64_t> ChunkTable::FirstFrom(uint64_t sequence) const {
  const std::optional<CodedChunk> stripe = state_->stripes.StripeFrom(sequence);
  const uint64_t end = stripe.has_value() ? stripe->layout.first : sequence_end_;
  const uint64_t first = end <= sequence ? sequence : state_->pages.FirstIn(sequence, end);
  return first < sequence_end_ ? std::optional(first) : std::nullopt;
}

ChunkRecord& ChunkTable::Insert(uint64_t sequence, const ChunkFacts& facts,
                                absl::Span<const ServerIndex> logged) {
  CHECK(facts.length_bytes > 0 && facts.length_bytes <= kChunkBytesMax);
  CHECK(facts.wanted_replicas > 0 && facts.wanted_replicas <= kReplicasMax);
  CHECK(sequence >= sequence_end_ || !GetChunk(sequence).has_value()) << " sequence " << sequence;
  ChunkRecord record;
  Keep(sequence, record);
  record.SetFacts(facts);
  for (ServerIndex server : logged) {
    if (server.value() > 0 && server.value() <= kServerIndexMax) record.AddLogged(server);
  }
  ++size_;
  length_sum_ += facts.length_bytes;
  sequence_end_ = std::max(sequence_end_, sequence + 1);
  CountLayout(record, 1);
  return state_->pages.Insert(sequence, record);
}

bool ChunkTable::Erase(uint64_t sequence) {
  if (!GetChunk(sequence).has_value()) return false;
  const ChunkRecord record = state_->pages.Take(sequence);
  Keep(sequence, record);
  length_sum_ -= record.length_bytes();
  CountLayout(record, -1);
  --size_;
  if (const std::optional<ChunkContent> content = ContentOf(sequence)) {
    for (ChunkCut* const cut : state_->cuts) {
      if (cut->kept_.contains(sequence)) cut->kept_contents_.try_emplace(sequence, *content);
    }
    compression_saved_bytes_ -= content->length_bytes - record.length_bytes();
    state_->contents.Erase(sequence);
  }
  // No walk will come to an empty page and let its heat decay.
  const uint64_t page = sequence / kPageRecords;
  if (state_->heat_epochs.LowerBound(page).key() == page &&
      FirstFrom(page * kPageRecords).value_or(PackedMap::kNoKey) / kPageRecords != page) {
    state_->heat_epochs.Erase(page);
  }
  return true;
}

std::optional<uint64_t> ChunkTable::ChunkOfFragment(uint64_t sequence) const {
  const std::optional<CodedChunk> stripe = StripeOfFragment(sequence);
  return stripe.has_value() ? std::optional(stripe->sequence) : std::nullopt;
}

std::optional<CodedChunk> ChunkTable::StripeOfFragment(uint64_t sequence) const {
  const std::optional<CodedChunk> stripe = state_->stripes.StripeFrom(sequence);
  return stripe.has_value() && stripe->layout.first <= sequence ? stripe : std::nullopt;
}

void ChunkTable::SetStripe(uint64_t sequence, const StripeLayout& stripe) {
  ChunkRecord record = state_->pages.Take(sequence);
  Keep(sequence, record);
  CountLayout(record, -1);
  record.SetStripe(stripe);
  CountLayout(record, 1);
  absl::InlinedVector<ChunkRecord, kFragmentsMax> fragments;
  for (uint64_t fragment = stripe.first; fragment < stripe.end(); ++fragment) {
    CountLayout(fragments.emplace_back(state_->pages.Take(fragment)), -1);
    stripe_extra_bytes_ += fragments.back().length_bytes();
  }
  state_->stripes.Insert(sequence, record, fragments);
  length_sum_ -= record.length_bytes();
  stripe_extra_bytes_ -= record.length_bytes();
  fragment_count_ += stripe.profile.fragments();
  ++coded_count_;
}

void ChunkTable::ClearStripe(uint64_t sequence) {
  ChunkRecord record = GetChunk(sequence).value_or(ChunkRecord());
  CHECK(record.coded()) << " sequence " << sequence;
  const StripeLayout stripe = *record.stripe();
  Keep(sequence, record);
  CountLayout(record, -1);
  record.SetStripe(std::nullopt);
  CountLayout(state_->pages.Insert(sequence, record), 1);
  for (uint64_t fragment = stripe.first; fragment < stripe.end(); ++fragment) {
    const ChunkRecord& piece = state_->pages.Insert(fragment, *Get(fragment));
    CountLayout(piece, 1);
    stripe_extra_bytes_ -= piece.length_bytes();
  }
  state_->stripes.Erase({sequence, stripe});
  length_sum_ += record.length_bytes();
  stripe_extra_bytes_ += record.length_bytes();
  fragment_count_ -= stripe.profile.fragments();
  --coded_count_;
}

std::optional<ChunkContent> ChunkTable::ContentOf(uint64_t sequence) const {
  return state_->ContentOf(sequence);
}

ChunkContent ChunkTable::ContentOf(uint64_t sequence, const ChunkRecord& record) const {
  return ContentOf(sequence).value_or(ChunkContent{record.length_bytes(), record.crc32c()});
}

uint64_t ChunkTable::content_bytes() const {
  const BundleTable::Counts& counts = state_->bundles.counts_;
  return length_sum_ - stripe_extra_bytes_ - counts.parity_bytes - counts.dead_bytes +
         compression_saved_bytes_;
}

void ChunkTable::SetContent(uint64_t sequence, ChunkContent content) {
  const auto record = GetChunk(sequence);
  CHECK(record.has_value() && content.length_bytes > record->length_bytes())
      << " sequence " << sequence;
  compression_saved_bytes_ += content.length_bytes - record->length_bytes();
  state_->contents.PutNumber(sequence, uint64_t{content.length_bytes} << 32 | content.crc32c.value);
}

const BundleTable& ChunkTable::bundles() const { return state_->bundles; }

void ChunkTable::SetBundle(const Bundle& bundle) {
  CHECK(bundle.profile.coded() && bundle.members.size() == bundle.profile.data);
  if (const std::optional<Bundle> before = KeepBundle(bundle.first_parity))
    CountBundle(*before, -1);
  state_->bundles.Put(bundle);
  CountBundle(bundle, 1);
}

void ChunkTable::ClearBundle(uint64_t first_parity) {
  const std::optional<Bundle> bundle = KeepBundle(first_parity);
  CHECK(bundle.has_value()) << " sequence " << first_parity;
  CountBundle(*bundle, -1);
  state_->bundles.Erase(*bundle);
}

std::optional<Bundle> ChunkTable::KeepBundle(uint64_t first_parity) {
  std::optional<Bundle> bundle = bundles().Of(first_parity);
  for (ChunkCut* const cut : state_->cuts) {
    if (first_parity >= cut->next_parity_ && first_parity < cut->end_) {
      cut->kept_bundles_.try_emplace(first_parity, bundle);
    }
  }
  return bundle;
}

void ChunkTable::CountBundle(const Bundle& bundle, int change) {
  BundleTable::Counts& counts = state_->bundles.counts_;
  counts.bundles += change;
  counts.draining += bundle.draining ? change : 0;
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const ChunkRecord* const record = state_->pages.Find(bundle.piece(i));
    CHECK(record != nullptr) << " sequence " << bundle.piece(i);
    const auto count = [&](uint64_t& chunks, uint64_t& bytes) {
      chunks += change;
      bytes += uint64_t{record->length_bytes()} * change;
    };
    if (bundle.IsLiveMember(i)) {
      count(counts.live_members, counts.live_bytes);
      LayoutCount& of_profile = bundled_[bundle.profile];
      count(of_profile.chunks, of_profile.bytes);
      if (of_profile.chunks == 0) bundled_.erase(bundle.profile);
    } else if (i < bundle.profile.data) {
      count(counts.dead_members, counts.dead_bytes);
    } else {
      count(counts.parity_chunks, counts.parity_bytes);
      CountLayout(*record, -change);  // its trailer can make it long enough for a stripe
    }
  }
}

void ChunkTable::CountLayout(const ChunkRecord& record, int change) {
  if (record.length_bytes() < kCodedChunkBytesMin) return;
  const auto it = layouts_.try_emplace(record.stripe().value_or(StripeLayout()).profile).first;
  it->second.chunks += change;
  it->second.bytes += uint64_t{record.length_bytes()} * change;
  if (it->second.chunks == 0) layouts_.erase(it);
}

void ChunkTable::Shrink() { state_->pages.Shrink(); }

bool ChunkTable::ChangeLogged(uint64_t sequence, absl::Span<const ServerIndex> add,
                              absl::Span<const ServerIndex> drop) {
  bool changed = false;
  const bool found = Update(sequence, [&](ChunkRecord& record) {
    Keep(sequence, record);
    for (ServerIndex server : drop) {
      if (server.value() > 0 && server.value() <= kServerIndexMax) {
        changed |= record.DropLogged(server);
      }
    }
    for (ServerIndex server : add) {
      if (server.value() > 0 && server.value() <= kServerIndexMax) {
        changed |= record.AddLogged(server);
      }
    }
  });
  CHECK(found) << " sequence " << sequence;
  return changed;
}

bool ChunkTable::AddReads(uint64_t sequence, uint64_t reads, uint32_t epoch, Rng& rng) {
  DecayHeat(sequence, sequence + 1, epoch);
  const auto heat = [&](ChunkRecord& record) { record.heat_ = HeatedBy(record.heat_, reads, rng); };
  if (!Update(sequence, heat)) return false;
  state_->heat_epochs.PutNumber(sequence / kPageRecords, epoch);
  return true;
}

void ChunkTable::DecayHeat(uint64_t begin, uint64_t end, uint32_t epoch) {
  PackedMap& epochs = state_->heat_epochs;
  for (uint64_t page = begin / kPageRecords;; ++page) {
    const PackedMap::Cursor at = epochs.LowerBound(page);
    page = at.key();
    if (page == PackedMap::kNoKey || page * kPageRecords >= end) return;
    const auto before = static_cast<uint32_t>(PackedMap::NumberOf(at.value()));
    if (epoch <= before) continue;
    bool warm = false;
    ForEach(page * kPageRecords, (page + 1) * kPageRecords, [&](uint64_t, ChunkRecord& record) {
      if (record.heat_ > 0) record.heat_ = DecayedHeat(record.heat_, epoch - before);
      warm |= record.heat_ > 0;
    });
    if (warm) {
      epochs.PutNumber(page, epoch);
    } else {
      epochs.Erase(page);
    }
  }
}

void ChunkTable::SetWanted(uint64_t begin, uint64_t end, uint32_t wanted_replicas,
                           std::optional<StorageClass> storage_class) {
  CHECK(wanted_replicas > 0 && wanted_replicas <= kReplicasMax);
  const auto set = [&](uint64_t sequence, ChunkRecord& record) {
    Keep(sequence, record);
    ChunkFacts facts = record.facts();
    facts.wanted_replicas = wanted_replicas;
    facts.storage_class = storage_class.value_or(facts.storage_class);
    record.SetFacts(facts);
  };
  Visit({.begin = begin, .end = end, .coded = true, .fragments = false, .writes = true},
        [&](uint64_t sequence, ChunkRecord& record) {
          if (const auto stripe = record.stripe(); stripe.has_value() && !stripe->profile.coded()) {
            ForEach(stripe->first, stripe->end(), set);
          } else if (stripe.has_value() && storage_class.has_value()) {
            ForEach(stripe->first, stripe->end(),
                    [this](uint64_t fragment, const ChunkRecord& its) { Keep(fragment, its); });
          }
          set(sequence, record);
          return true;
        });
}

bool ChunkTable::Mark(uint64_t sequence) {
  if (bundles().Owns(sequence)) return false;
  bool marked = false;
  state_->VisitOne(sequence, {.coded = true, .fragments = false, .writes = true},
                   [&marked](ChunkRecord& record) {
                     marked = (record.LengthAndWanted() & ChunkRecord::kMarkBit) == 0;
                     record.length_high_ |= ChunkRecord::kMarkBit >> 16;
                   });
  return marked;
}

void ChunkTable::ClearMarks() {
  Visit({.end = sequence_end_, .coded = true, .fragments = false, .writes = true},
        [](uint64_t, ChunkRecord& record) {
          record.length_high_ &= static_cast<uint16_t>(~(ChunkRecord::kMarkBit >> 16));
          return true;
        });
}

size_t ChunkTable::memory_bytes() const {
  return state_->pages.memory_bytes() + state_->stripes.memory_bytes() +
         state_->heat_epochs.memory_bytes() + state_->bundles.memory_bytes() +
         state_->contents.memory_bytes();
}

void ChunkTable::Keep(uint64_t sequence, const ChunkRecord& before) {
  for (ChunkCut* const cut : state_->cuts) {
    if (sequence >= cut->next_ && sequence < cut->end_) cut->kept_.try_emplace(sequence, before);
  }
}

ChunkCut::ChunkCut(const ChunkTable& table) : state_(table.state_), end_(table.sequence_end_) {
  state_->cuts.push_back(this);
}

ChunkCut::~ChunkCut() { std::erase(state_->cuts, this); }

bool ChunkCut::ReadPage(absl::FunctionRef<void(uint64_t, const ChunkRecord&)> read) {
  uint64_t first = kept_.empty() ? end_ : kept_.begin()->first;
  state_->Visit({.begin = next_, .end = first, .coded = true},
                [&first](uint64_t sequence, ChunkRecord&) {
                  first = sequence;
                  return false;
                });
  if (first == end_) return false;
  next_ = std::min(end_, (first / ChunkTable::kPageRecords + 1) * ChunkTable::kPageRecords);
  auto kept = kept_.begin();
  const auto read_kept = [&](uint64_t end) {
    for (; kept != kept_.end() && kept->first < end; ++kept) {
      if (kept->second.exists()) read(kept->first, kept->second);
    }
  };
  state_->Visit({.begin = first, .end = next_, .coded = true},
                [&](uint64_t sequence, const ChunkRecord& record) {
                  read_kept(sequence);
                  if (kept == kept_.end() || kept->first != sequence) read(sequence, record);
                  return true;
                });
  read_kept(next_);
  kept_.erase(kept_.begin(), kept);
  kept_contents_.erase(kept_contents_.begin(), kept_contents_.lower_bound(next_));
  return true;
}

std::optional<ChunkContent> ChunkCut::ContentOf(uint64_t sequence) const {
  const auto kept = kept_contents_.find(sequence);
  if (kept != kept_contents_.end()) return kept->second;
  return state_->ContentOf(sequence);
}

std::optional<Bundle> ChunkCut::ReadBundle() {
  while (true) {
    std::optional<Bundle> bundle = state_->bundles.FirstFrom(next_parity_);
    uint64_t first = bundle.has_value() ? bundle->first_parity : end_;
    if (const auto kept = kept_bundles_.begin();
        kept != kept_bundles_.end() && kept->first <= first) {
      first = kept->first;
      bundle = std::move(kept->second);
      kept_bundles_.erase(kept);
    }
    if (first >= end_) return std::nullopt;
    next_parity_ = first + 1;
    if (bundle.has_value()) return bundle;
  }
}

namespace {

constexpr double kStepsPerDoubling = 8;
constexpr int kCodes = 256;

double ExactCode(double heat) {
  return std::min(kStepsPerDoubling * std::log2(1 + heat), double{kCodes - 1});
}

struct Tables {
  std::array<double, kCodes> heat;      // of each code
  std::array<uint8_t, kCodes> decayed;  // each code after one half-life
};

const Tables& GetTables() {
  static const Tables tables = [] {
    Tables made;
    for (int code = 0; code < kCodes; ++code) {
      made.heat[code] = std::exp2(code / kStepsPerDoubling) - 1;
    }
    for (int code = 0; code < kCodes; ++code) {
      const uint8_t half = HeatCode(made.heat[code] / 2);
      // Rounding must not keep a chunk warm for ever.
      made.decayed[code] = code == 0 ? 0 : std::min<uint8_t>(half, static_cast<uint8_t>(code - 1));
    }
    return made;
  }();
  return tables;
}

}  // namespace

uint8_t HeatCode(double heat) { return static_cast<uint8_t>(std::lround(ExactCode(heat))); }

double HeatOfCode(uint8_t code) { return GetTables().heat[code]; }

uint8_t DecayedHeat(uint8_t code, uint32_t epochs) {
  const Tables& tables = GetTables();
  for (; epochs > 0 && code > 0; --epochs) {
    code = tables.decayed[code];
  }
  return code;
}

uint8_t HeatedBy(uint8_t code, uint64_t reads, Rng& rng) {
  const double exact = ExactCode(GetTables().heat[code] + static_cast<double>(reads));
  const double below = std::floor(exact);
  const bool up = rng.Fraction() < exact - below;
  return static_cast<uint8_t>(std::min(below + (up ? 1 : 0), double{kCodes - 1}));
}

}  // namespace ballast::master
