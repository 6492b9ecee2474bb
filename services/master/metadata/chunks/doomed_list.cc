// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunks/doomed_list.h"

#include <algorithm>
#include <limits>

#include "common/base/check.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/history/deleted_entries.h"

namespace ballast::master {
namespace {

constexpr Generation kLastGeneration(std::numeric_limits<uint64_t>::max());

}  // namespace

void DoomedList::Add(DoomedEntry entry) {
  CHECK(!entry.chunks.empty());
  CHECK(due_of_.emplace(entry.generation, entry.due_ms).second);
  handle_count_ += CountOf(entry.chunks);
  Count(entry, 1);
  const auto order = std::make_pair(entry.due_ms, entry.generation);
  if (entry.undo != mlog::Doomed::UNDO_WINDOW && !entry.retained()) grace_order_.insert(order);
  Keep(order);
  state_->entries.emplace(order, std::move(entry));
}

DoomedEntry DoomedList::Take(Generation generation) {
  const auto order = std::make_pair(due_of_.extract(generation).mapped(), generation);
  Keep(order);
  DoomedEntry entry = std::move(state_->entries.extract(order).mapped());
  grace_order_.erase(order);
  handle_count_ -= CountOf(entry.chunks);
  Count(entry, -1);
  return entry;
}

void DoomedList::Count(const DoomedEntry& entry, int change) {
  if (GivesWay(entry)) disk_bytes_ += DiskBytes(entry) * change;
  if (!entry.removing && !entry.restorable()) expiring_bytes_ += entry.size_bytes * change;
  if (entry.retained()) {
    retained_count_ += change;
    retained_handles_ += CountOf(entry.chunks) * change;
  }
  if (entry.restorable()) restorable_[{entry.replica_source, entry.wanted_replicas}] += change;
}

bool DoomedList::IsChangedBy(const DefaultReplicas& setting) const {
  return std::any_of(restorable_.begin(), restorable_.end(), [&](const auto& counted) {
    const auto [source, wanted] = counted.first;
    return counted.second > 0 && setting.For(source, wanted) != wanted;
  });
}

void DoomedList::SetWanted(Generation generation, uint32_t wanted_replicas) {
  DoomedEntry entry = Take(generation);
  entry.wanted_replicas = wanted_replicas;
  Add(std::move(entry));
}

void DoomedList::Reschedule(Generation generation, uint64_t due_ms, mlog::Doomed::Undo undo) {
  DoomedEntry entry = Take(generation);
  entry.due_ms = due_ms;
  entry.undo = undo;
  Add(std::move(entry));
}

const DoomedEntry* DoomedList::Find(absl::string_view key, Generation generation) const {
  const DoomedEntry* const entry = Find(generation);
  return entry != nullptr && entry->key == key ? entry : nullptr;
}

const DoomedEntry* DoomedList::Find(Generation generation) const {
  const auto due = due_of_.find(generation);
  return due == due_of_.end() ? nullptr : &entries().at({due->second, generation});
}

void DoomedList::DueBy(uint64_t due_ms, bool keeps_windows, uint64_t until_ms) {
  const auto bound = std::make_pair(due_ms, kLastGeneration);
  for (size_t i = 0; i < kDueByMax; ++i) {
    auto next = entries().upper_bound(bound);
    if (keeps_windows) {
      const auto order = grace_order_.upper_bound(bound);
      next = order == grace_order_.end() ? entries().end() : entries().find(*order);
    }
    if (next == entries().end() || (until_ms != 0 && next->second.due_ms > until_ms)) return;
    if (next->second.retained()) return;
    const mlog::Doomed::Undo undo = next->second.undo;
    const bool ends = !keeps_windows && undo != mlog::Doomed::UNDO_UNSPECIFIED;
    Reschedule(next->second.generation, due_ms, ends ? mlog::Doomed::UNDO_ENDED : undo);
  }
}

mlog::Doomed DoomedList::ToProto(const DoomedEntry& entry) {
  mlog::Doomed proto;
  proto.set_due_ms(entry.due_ms);
  proto.set_key(entry.key);
  proto.set_generation(entry.generation.value());
  proto.set_size_bytes(entry.size_bytes);
  for (const Run& run : entry.chunks) *proto.add_chunks() = ToLogged(run);
  proto.set_removing(entry.removing);
  proto.set_undo(entry.undo);
  proto.set_replica_source(entry.replica_source);
  return proto;
}

std::optional<uint64_t> DiskBytesOf(const DoomedEntry& entry, const ChunkTable& table) {
  const uint64_t first = entry.chunks.front().first;
  const std::optional<Bundle> bundle = table.bundles().Of(first);
  const ErasureProfile profile =
      bundle ? bundle->profile : table.GetChunk(first)->stripe().value_or(StripeLayout()).profile;
  uint64_t saved = 0;
  const auto add_saved = [&](uint64_t sequence, const ChunkRecord& record) {
    saved += table.ContentOf(sequence, record).length_bytes - record.length_bytes();
  };
  for (const Run& run : entry.chunks) {
    if (table.compression_saved_bytes() > 0) table.ForEachChunk(run.first, run.end(), add_saved);
  }
  const uint64_t stored = entry.size_bytes - saved;
  if (profile.coded()) return stored * profile.fragments() / profile.data;
  return saved == 0 ? std::nullopt : std::optional(stored * entry.wanted_replicas);
}

bool DoomedList::Import(const mlog::Doomed& proto, uint64_t last_generation, ChunkTable& table) {
  DoomedEntry entry;
  entry.due_ms = proto.due_ms();
  entry.key = proto.key();
  entry.generation = Generation(proto.generation());
  entry.size_bytes = proto.size_bytes();
  entry.removing = proto.removing();
  entry.undo = proto.undo();
  entry.replica_source = proto.replica_source();
  if (!mlog::Doomed::Undo_IsValid(entry.undo) ||
      (entry.retained() && (entry.due_ms != kNeverDue || entry.removing)) ||
      !mlog::ReplicaSource_IsValid(entry.replica_source)) {
    return false;
  }
  const auto order = std::make_pair(entry.due_ms, entry.generation);
  if (!entries().empty() && entries().rbegin()->first >= order) return false;
  if (!ValidateKey(entry.key).ok() || proto.generation() == 0 ||
      proto.generation() > last_generation || proto.chunks_size() == 0 ||
      due_of_.contains(entry.generation)) {
    return false;
  }
  uint64_t bytes = 0;
  uint64_t count = 0;
  for (const mlog::Run& run : proto.chunks()) {
    if (run.count() == 0 || run.count() > kChunksPerObjectMax) return false;
    count += run.count();
    if (count > kChunksPerObjectMax) return false;
    for (uint64_t i = 0; i < run.count(); ++i) {
      const uint64_t sequence = run.first_sequence() + i;
      if (!table.Mark(sequence)) return false;
      bytes += table.ContentOf(sequence, *table.GetChunk(sequence)).length_bytes;
    }
    entry.chunks.push_back({run.first_sequence(), run.count()});
  }
  entry.wanted_replicas = table.GetChunk(entry.chunks.front().first)->wanted_replicas();
  entry.disk_bytes = DiskBytesOf(entry, table);
  if (entry.removing ? bytes > entry.size_bytes : bytes != entry.size_bytes) return false;
  Add(std::move(entry));
  return true;
}

void DoomedList::Keep(const Position& position) {
  for (DoomedCut* const cut : state_->cuts) {
    if (position <= cut->read_) continue;
    const auto [kept, is_new] = cut->kept_.try_emplace(position);
    const auto now = entries().find(position);
    if (is_new && now != entries().end()) kept->second = now->second;
  }
}

DoomedCut::DoomedCut(const DoomedList& list) : state_(list.state_) { state_->cuts.push_back(this); }

DoomedCut::~DoomedCut() { std::erase(state_->cuts, this); }

std::optional<mlog::Doomed> DoomedCut::Next() {
  while (true) {
    const auto now = state_->entries.upper_bound(read_);
    if (now != state_->entries.end() && (kept_.empty() || now->first < kept_.begin()->first)) {
      read_ = now->first;
      return DoomedList::ToProto(now->second);
    }
    if (kept_.empty()) return std::nullopt;
    const auto node = kept_.extract(kept_.begin());
    read_ = node.key();
    if (node.mapped().has_value()) return DoomedList::ToProto(*node.mapped());
  }
}

}  // namespace ballast::master
