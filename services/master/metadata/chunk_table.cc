// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunk_table.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "services/master/metadata/heat.h"

namespace ballast::master {

uint8_t ChunkRecord::FlagsOf(ServerIndex server) const {
  const int slot = SlotOf(static_cast<uint16_t>(server.value()));
  return slot < 0 ? 0 : flags_[slot];
}

int ChunkRecord::CountWith(uint8_t mask) const {
  int count = 0;
  for (int i = 0; i < kSlots; ++i) {
    count += servers_[i] != 0 && (flags_[i] & mask) == mask;
  }
  return count;
}

ServerList ChunkRecord::LoggedServers() const {
  ServerList servers;
  ForEachReplica([&servers](ServerIndex server, uint8_t flags) {
    if (flags & kLogged) servers.push_back(server);
  });
  std::sort(servers.begin(), servers.end());
  return servers;
}

int ChunkRecord::SlotOf(uint16_t server) const {
  for (int i = 0; i < kSlots; ++i) {
    if (servers_[i] == server) return i;
  }
  return -1;
}

int ChunkRecord::SlotForLogged() const {
  const int free_slot = SlotOf(0);
  if (free_slot >= 0) return free_slot;
  for (int i = 0; i < kSlots; ++i) {
    if (!(flags_[i] & kLogged)) return i;
  }
  return -1;
}

bool ChunkRecord::SetLiveFlags(ServerIndex server, uint8_t flags) {
  CHECK(server.value() > 0 && server.value() <= kServerIndexMax) << " server " << server;
  const auto number = static_cast<uint16_t>(server.value());
  flags &= kLiveViewMask;
  int slot = SlotOf(number);
  if (slot < 0) {
    if (flags == 0) return true;
    slot = SlotOf(0);
    if (slot < 0) return false;
    servers_[slot] = number;
    flags_[slot] = 0;
  }
  flags_[slot] = (flags_[slot] & kLogged) | flags;
  if (flags_[slot] == 0) servers_[slot] = 0;
  return true;
}

std::optional<StripeLayout> ChunkRecord::stripe() const {
  if (!coded()) return std::nullopt;
  const uint32_t profile = flags_[kSlots - 1];
  StripeLayout stripe{0, {profile >> 4, profile & 0xF}};
  for (int i = 0; i < kSlots - 1; ++i) stripe.first |= uint64_t{flags_[i]} << (8 * i);
  return stripe;
}

void ChunkRecord::SetStripe(const std::optional<StripeLayout>& stripe) {
  static_assert(ChunkHandle::kSequenceMax >> (8 * (kSlots - 1)) == 0 && kDataFragmentsMax < 16);
  servers_ = {};
  flags_ = {};
  heat_ = 0;
  length_high_ &= static_cast<uint16_t>(~(kCodedBit >> 16));
  if (!stripe.has_value()) return;
  length_high_ |= kCodedBit >> 16;
  for (int i = 0; i < kSlots - 1; ++i) flags_[i] = static_cast<uint8_t>(stripe->first >> (8 * i));
  flags_[kSlots - 1] = static_cast<uint8_t>(stripe->profile.data << 4 | stripe->profile.parity);
}

void ChunkRecord::ClearLiveView() {
  if (coded()) return;
  for (int i = 0; i < kSlots; ++i) {
    flags_[i] &= kLogged;
    if (flags_[i] == 0) servers_[i] = 0;
  }
  heat_ = 0;
}

void ChunkRecord::SetFacts(const ChunkFacts& facts) {
  const uint32_t packed =
      facts.length_bytes | (facts.wanted_replicas << kLengthBits) | (LengthAndWanted() & kCodedBit);
  length_low_ = static_cast<uint16_t>(packed);
  length_high_ = static_cast<uint16_t>(packed >> 16);
  crc_low_ = static_cast<uint16_t>(facts.crc32c.value);
  crc_high_ = static_cast<uint16_t>(facts.crc32c.value >> 16);
}

bool ChunkRecord::AddLogged(ServerIndex server) {
  const auto number = static_cast<uint16_t>(server.value());
  int slot = SlotOf(number);
  if (slot >= 0 && (flags_[slot] & kLogged)) return false;
  if (CountWith(kLogged) >= static_cast<int>(kReplicasMax)) return false;
  if (slot < 0) {
    slot = SlotForLogged();
    CHECK_GE(slot, 0);
    servers_[slot] = number;
    flags_[slot] = 0;
  }
  flags_[slot] |= kLogged;
  return true;
}

bool ChunkRecord::DropLogged(ServerIndex server) {
  const int slot = SlotOf(static_cast<uint16_t>(server.value()));
  if (slot < 0 || !(flags_[slot] & kLogged)) return false;
  flags_[slot] &= kLiveViewMask & ~kAwaited;
  if (flags_[slot] == 0) servers_[slot] = 0;
  return true;
}

const ChunkRecord* ChunkTable::Find(uint64_t sequence) const {
  const ChunkRecord* const record = FindChunk(sequence);
  return record == nullptr || record->coded() ? nullptr : record;
}

const ChunkRecord* ChunkTable::FindChunk(uint64_t sequence) const {
  const auto it = state_->pages.find(sequence / kPageRecords);
  if (it == state_->pages.end()) return nullptr;
  return it->second->Find(sequence % kPageRecords);
}

ChunkRecord* ChunkTable::Find(uint64_t sequence) {
  return const_cast<ChunkRecord*>(static_cast<const ChunkTable*>(this)->Find(sequence));
}

std::optional<uint64_t> ChunkTable::FirstFrom(uint64_t sequence) const {
  for (auto it = state_->pages.lower_bound(sequence / kPageRecords); it != state_->pages.end();
       ++it) {
    const uint64_t base = it->first * kPageRecords;
    for (uint64_t i = base < sequence ? sequence - base : 0; i < kPageRecords; ++i) {
      if (it->second->FindStored(i) != nullptr) return base + i;
    }
  }
  return std::nullopt;
}

ChunkRecord& ChunkTable::Insert(uint64_t sequence, const ChunkFacts& facts,
                                absl::Span<const ServerIndex> logged) {
  CHECK(facts.length_bytes > 0 && facts.length_bytes <= kChunkBytesMax);
  CHECK(facts.wanted_replicas > 0 && facts.wanted_replicas <= kReplicasMax);
  Keep(sequence / kPageRecords);
  std::unique_ptr<Page>& page = state_->pages[sequence / kPageRecords];
  if (page == nullptr) {
    page = std::make_unique<Page>();
    const auto it = state_->pages.find(sequence / kPageRecords);
    if (it != state_->pages.begin()) unchecked_.push_back(std::prev(it)->first);
    unchecked_.push_back(it->first);
  } else if (!page->has_slot[sequence % kPageRecords]) {
    page->Repack(/*all=*/true);
    unchecked_.push_back(sequence / kPageRecords);
  }
  ChunkRecord& record = page->records[page->SlotOf(sequence % kPageRecords)];
  CHECK(!record.exists()) << " sequence " << sequence;
  record.SetFacts(facts);
  for (ServerIndex server : logged) {
    if (server.value() > 0 && server.value() <= kServerIndexMax) record.AddLogged(server);
  }
  ++page->used;
  ++size_;
  length_sum_ += facts.length_bytes;
  CountLayout(record, 1);
  return record;
}

bool ChunkTable::Erase(uint64_t sequence) {
  const auto it = state_->pages.find(sequence / kPageRecords);
  if (it == state_->pages.end()) return false;
  ChunkRecord* const record = it->second->Find(sequence % kPageRecords);
  if (record == nullptr) return false;
  Keep(it->first);
  CHECK(!record->coded()) << " sequence " << sequence;
  length_sum_ -= record->length_bytes();
  CountLayout(*record, -1);
  *record = ChunkRecord();
  --size_;
  if (--it->second->used == 0) {
    state_->pages.erase(it);
  } else if (it->second->used == it->second->records.size() / 2) {
    unchecked_.push_back(it->first);
  }
  return true;
}

std::optional<uint64_t> ChunkTable::ChunkOfFragment(uint64_t sequence) const {
  const auto after = chunk_of_.upper_bound(sequence);
  if (after == chunk_of_.begin()) return std::nullopt;
  const auto [first, chunk] = *std::prev(after);
  return sequence - first < kFragmentsMax && sequence < FindChunk(chunk)->stripe()->end()
             ? std::optional(chunk)
             : std::nullopt;
}

void ChunkTable::SetStripe(uint64_t sequence, const StripeLayout& stripe) {
  ChunkRecord* const record = Find(sequence);
  CHECK(record != nullptr) << " sequence " << sequence;
  Keep(sequence / kPageRecords);
  CountLayout(*record, -1);
  record->SetStripe(stripe);
  CountLayout(*record, 1);
  CountFragments(stripe, 1);
  length_sum_ -= record->length_bytes();
  chunk_of_[stripe.first] = sequence;
}

void ChunkTable::ClearStripe(uint64_t sequence) {
  ChunkRecord* const record = FindAny(sequence);
  CHECK(record != nullptr && record->coded()) << " sequence " << sequence;
  const StripeLayout stripe = *record->stripe();
  Keep(sequence / kPageRecords);
  CountLayout(*record, -1);
  record->SetStripe(std::nullopt);
  CountLayout(*record, 1);
  CountFragments(stripe, -1);
  length_sum_ += record->length_bytes();
  chunk_of_.erase(stripe.first);
}

void ChunkTable::CountLayout(const ChunkRecord& record, int change) {
  if (record.length_bytes() < kCodedChunkBytesMin) return;
  const auto it = layouts_.try_emplace(record.stripe().value_or(StripeLayout()).profile).first;
  it->second.chunks += change;
  it->second.bytes += uint64_t{record.length_bytes()} * change;
  if (it->second.chunks == 0) layouts_.erase(it);
}

void ChunkTable::CountFragments(const StripeLayout& stripe, int change) {
  for (uint64_t sequence = stripe.first; sequence < stripe.end(); ++sequence) {
    CountLayout(*Find(sequence), -change);
    fragment_count_ += change;
  }
}

void ChunkTable::Page::Repack(bool all) {
  std::bitset<kPageRecords> slots;
  std::vector<ChunkRecord> packed;
  packed.reserve(all ? kPageRecords : used);
  for (uint64_t i = 0; i < kPageRecords; ++i) {
    const ChunkRecord* const record = Find(i);
    slots[i] = all || record != nullptr;
    if (slots[i]) packed.push_back(record != nullptr ? *record : ChunkRecord());
  }
  has_slot = slots;
  records = std::move(packed);
}

void ChunkTable::Shrink() {
  for (const uint64_t number : std::exchange(unchecked_, {})) {
    const auto it = state_->pages.find(number);
    if (it != state_->pages.end() && std::next(it) != state_->pages.end() &&
        it->second->used <= it->second->records.size() / 2) {
      it->second->Repack(/*all=*/false);
    }
  }
}

bool ChunkTable::ChangeLogged(uint64_t sequence, absl::Span<const ServerIndex> add,
                              absl::Span<const ServerIndex> drop) {
  ChunkRecord* record = Find(sequence);
  CHECK(record != nullptr) << " sequence " << sequence;
  Keep(sequence / kPageRecords);
  bool changed = false;
  for (ServerIndex server : drop) {
    if (server.value() > 0 && server.value() <= kServerIndexMax) {
      changed |= record->DropLogged(server);
    }
  }
  for (ServerIndex server : add) {
    if (server.value() > 0 && server.value() <= kServerIndexMax) {
      changed |= record->AddLogged(server);
    }
  }
  return changed;
}

void ChunkTable::Page::DecayHeat(uint32_t epoch) {
  if (epoch <= heat_epoch) return;
  for (ChunkRecord& record : records) {
    if (record.heat_ > 0) record.heat_ = DecayedHeat(record.heat_, epoch - heat_epoch);
  }
  heat_epoch = epoch;
}

bool ChunkTable::AddReads(uint64_t sequence, uint64_t reads, uint32_t epoch, Rng& rng) {
  const auto it = state_->pages.find(sequence / kPageRecords);
  if (it == state_->pages.end()) return false;
  ChunkRecord* const record = it->second->FindStored(sequence % kPageRecords);
  if (record == nullptr) return false;
  it->second->DecayHeat(epoch);
  record->heat_ = HeatedBy(record->heat_, reads, rng);
  return true;
}

void ChunkTable::DecayHeat(uint64_t begin, uint64_t end, uint32_t epoch) {
  for (auto it = state_->pages.lower_bound(begin / kPageRecords);
       it != state_->pages.end() && it->first * kPageRecords < end; ++it) {
    it->second->DecayHeat(epoch);
  }
}

void ChunkTable::SetWanted(uint64_t begin, uint64_t end, uint32_t wanted_replicas) {
  CHECK(wanted_replicas > 0 && wanted_replicas <= kReplicasMax);
  const auto set = [this, wanted_replicas](uint64_t sequence, ChunkRecord& record) {
    Keep(sequence / kPageRecords);
    ChunkFacts facts = record.facts();
    facts.wanted_replicas = wanted_replicas;
    record.SetFacts(facts);
    if (const auto stripe = record.stripe(); stripe.has_value() && !stripe->profile.coded()) {
      SetWanted(stripe->first, stripe->end(), wanted_replicas);
    }
  };
  Visit(*this, begin, end, /*with_coded=*/true, set);
}

bool ChunkTable::Mark(uint64_t sequence) {
  ChunkRecord* record = FindAny(sequence);
  if (record == nullptr || (record->LengthAndWanted() & ChunkRecord::kMarkBit)) return false;
  record->length_high_ |= ChunkRecord::kMarkBit >> 16;
  return true;
}

void ChunkTable::ClearMarks() {
  for (auto& [number, page] : state_->pages) {
    for (ChunkRecord& record : page->records) {
      record.length_high_ &= static_cast<uint16_t>(~(ChunkRecord::kMarkBit >> 16));
    }
  }
}

size_t ChunkTable::memory_bytes() const {
  size_t bytes = state_->pages.size() * (sizeof(Page) + sizeof(uint64_t) + sizeof(void*));
  for (const auto& [number, page] : state_->pages) {
    bytes += page->records.capacity() * sizeof(ChunkRecord);
  }
  return bytes + chunk_of_.size() * 2 * sizeof(uint64_t);
}

void ChunkTable::Keep(uint64_t page) {
  for (ChunkCut* const cut : state_->cuts) {
    const auto it = state_->pages.find(page);
    cut->Keep(page, it == state_->pages.end() ? nullptr : it->second.get());
  }
}

ChunkCut::ChunkCut(const ChunkTable& table) : state_(table.state_) { state_->cuts.push_back(this); }

ChunkCut::~ChunkCut() { std::erase(state_->cuts, this); }

void ChunkCut::Keep(uint64_t number, const ChunkTable::Page* page) {
  if (number >= next_ && !kept_.contains(number)) {
    kept_.emplace(number, page == nullptr ? nullptr : std::make_unique<ChunkTable::Page>(*page));
  }
}

}  // namespace ballast::master
