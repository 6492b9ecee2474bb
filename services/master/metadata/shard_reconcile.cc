// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "services/master/metadata/kept_ids.h"
#include "services/master/metadata/lost_entries.h"
#include "services/master/metadata/shard.h"

// Restores a shard's invariants after a salvage has lost entries, or kept outdated ones.

namespace ballast::master {

class Shard::Reconciler {
 public:
  Reconciler(Shard& shard, uint64_t unix_ms)
      : shard_(shard),
        objects_(shard.objects_),
        versions_(shard.versions_.records_),
        unix_ms_(unix_ms) {}

  void Reconcile(const EntryLosses& losses) {
    const std::map<std::string, int64_t> before = CountByBucket();
    objects_.Recount();
    versions_.Recount();
    shard_.versions_.null_entries_.Recount();
    if (losses.may_be_outdated) {
      ReturnWithheld(losses.withheld);
      DiscardDeleted();
    }
    std::string key;
    Visit(versions_, [&](const ObjectRecord& version) {
      if (version.key() == key) return;
      key = std::string(version.key());
      RepairNewest(key);
      RepairOlder(key);
    });
    std::map<std::string, int64_t> after = CountByBucket();
    for (const auto& [bucket, count] : before) {
      if (count > after[bucket]) RecordLoss(UnnamedPrefix(bucket, count - after[bucket]));
    }
    if (losses.may_be_outdated) RecordLoss(kOutdatedPrefix);
    AdoptChunks();
  }

 private:
  // Visits the table as it is now; `visit` may change it.
  void Visit(const ObjectTable& table, absl::FunctionRef<void(const ObjectRecord&)> visit,
             absl::string_view prefix = "") {
    table.Scan(prefix, "", [&](const ObjectRecord& entry) {
      shard_.database_->TrimCache();
      visit(entry);
      return true;
    });
  }
  void VisitAll(absl::FunctionRef<void(const ObjectRecord&)> visit) {
    Visit(objects_, visit);
    Visit(versions_, visit);
  }

  // Keys outside buckets count for the empty name.
  std::map<std::string, int64_t> CountByBucket() const {
    std::map<std::string, int64_t> counts;
    for (const ObjectTable* table : {&objects_, &versions_}) {
      counts[""] += static_cast<int64_t>(table->size());
      for (const auto& [bucket, usage] : table->counts().usage) {
        counts[bucket] += static_cast<int64_t>(usage.records);
        counts[""] -= static_cast<int64_t>(usage.records);
      }
    }
    return counts;
  }

  // False if a chunk is gone or has another owner.
  bool Claim(Generation owner, absl::Span<const Run> runs) {
    if (!runs.empty()) owners_.insert(owner.value());
    bool claimed = true;
    ForEachInRuns(runs, 0, CountOf(runs),
                  [&](uint64_t, uint64_t sequence) { claimed &= shard_.chunks_.Mark(sequence); });
    return claimed;
  }
  void MarkOwnedChunks() {
    owners_.clear();
    for (const auto& [due, entry] : shard_.doomed_.entries()) Claim(entry.generation, entry.chunks);
    VisitAll([this](const ObjectRecord& entry) { Claim(entry.generation(), entry.chunks()); });
  }

  void Discard(const ObjectRecord& outdated) {
    if (outdated.in_history()) {
      versions_.Erase(outdated.position());
    } else {
      objects_.Put(ObjectRecord(PlaceholderFor(outdated)));
    }
  }

  void ReturnWithheld(const std::vector<ObjectRecord>& withheld) {
    MarkOwnedChunks();
    for (const ObjectRecord& entry : withheld) {
      shard_.database_->TrimCache();
      ObjectTable& table = entry.in_history() ? versions_ : objects_;
      if (table.Find(entry.position()) != nullptr) continue;
      if (Claim(entry.generation(), entry.chunks())) {
        table.Put(entry.Copy());
      } else {
        Discard(entry);
      }
    }
    shard_.chunks_.ClearMarks();
  }

  void DiscardDeleted() {
    VisitAll([this](const ObjectRecord& entry) {
      if (shard_.deleted_.Find(shard_.auxiliary_, entry.key(), entry.generation())) Discard(entry);
    });
  }

  // Afterwards the newest entry is the object, or a current delete marker.
  void RepairNewest(const std::string& key) {
    const ObjectRecord* const version = shard_.versions_.Newest(key);
    if (version == nullptr) return;
    const Generation newest = version->generation();
    const bool had_successor = version->noncurrent_unix_ms() != 0;
    if (const ObjectRecord* const object = objects_.Find(key)) {
      if (object->generation() > newest) return;
      if (!IsPlaceholder(*object) && shard_.versions_.Find(key, object->generation()) == nullptr) {
        MakeNoncurrent(*object);
      }
      objects_.Erase(key);
    }
    if (!had_successor) return;
    ObjectFacts successor = Placeholder(key, Generation(newest.value() + 1), unix_ms_);
    successor.has_version_id = true;
    objects_.Put(ObjectRecord(successor));
  }

  // Afterwards the others are noncurrent, and at most one entry is the null version.
  void RepairOlder(const std::string& key) {
    const ObjectRecord* const object = objects_.Find(key);
    bool has_newer = object != nullptr;
    bool has_null = has_newer && object->version_id() == 0;
    const auto repair = [&](const ObjectRecord& version) {
      const bool is_null = version.version_id() == 0;
      if (is_null && std::exchange(has_null, true)) return Discard(version);
      if (std::exchange(has_newer, true) && version.noncurrent_unix_ms() == 0) {
        MakeNoncurrent(version);
      } else if (IsIndexedId(PublicIdOf(version))) {
        shard_.versions_.Put(version.ToFacts());  // indexes it
      }
    };
    Visit(versions_, repair, key + '\0');
  }

  void MakeNoncurrent(const ObjectRecord& entry) {
    ObjectFacts facts = entry.ToFacts();
    facts.noncurrent_unix_ms = unix_ms_;
    shard_.versions_.Put(std::move(facts));
  }

  std::string UnusedKey(absl::string_view prefix) const {
    for (uint64_t number = 0;; ++number) {
      std::string key = absl::StrCat(prefix, number);
      if (shard_.CheckKey(key).ok() && objects_.Find(key) == nullptr) return key;
    }
  }

  void RecordLoss(absl::string_view prefix) {
    objects_.Put(ObjectRecord(Placeholder(UnusedKey(prefix), Generation(1), unix_ms_)));
  }

  void AdoptChunks() {
    ChunkTable& chunks = shard_.chunks_;
    MarkOwnedChunks();
    std::vector<uint64_t> orphans;
    chunks.ForEachChunk(0, shard_.allocated_mark_ + 1, [&](uint64_t sequence, const ChunkRecord&) {
      if (!chunks.ChunkOfFragment(sequence) && !shard_.drafts_.Owns(sequence) &&
          chunks.Mark(sequence)) {
        orphans.push_back(sequence);
      }
    });
    chunks.ClearMarks();
    for (size_t at = 0; at < orphans.size(); at += kChunksPerObjectMax) {
      AddOwner(absl::MakeConstSpan(orphans).subspan(at, kChunksPerObjectMax));
    }
  }

  void AddOwner(absl::Span<const uint64_t> sequences) {
    // Owners of chunks need distinct generations, and the lost ones have left enough unused.
    uint64_t generation = 1;
    while (!owners_.insert(generation).second) ++generation;
    ObjectFacts facts;
    facts.key = UnusedKey(kLostChunksPrefix);
    facts.generation = Generation(generation);
    facts.modified_unix_ms = unix_ms_;
    facts.replica_source = mlog::REPLICA_SOURCE_DEFAULT;
    for (const uint64_t sequence : sequences) {
      const ChunkRecord record = *shard_.chunks_.GetChunk(sequence);
      const ChunkContent chunk = shard_.chunks_.ContentOf(sequence, record);
      AppendRun(facts.chunks, {sequence, 1});
      facts.size_bytes += chunk.length_bytes;
      facts.crc32c = ConcatCrc32c(facts.crc32c, chunk.crc32c, chunk.length_bytes);
      facts.wanted_replicas = std::max(facts.wanted_replicas, record.wanted_replicas());
    }
    for (const Run& run : facts.chunks) {
      shard_.chunks_.SetWanted(run.first, run.end(), facts.wanted_replicas);
    }
    objects_.Put(ObjectRecord(facts));
  }

  Shard& shard_;
  ObjectTable& objects_;
  ObjectTable& versions_;
  const uint64_t unix_ms_;
  absl::flat_hash_set<uint64_t> owners_;  // the generations that have chunks
};

void Shard::ReconcileEntries(const EntryLosses& losses, uint64_t unix_ms) {
  Reconciler(*this, unix_ms).Reconcile(losses);
}

}  // namespace ballast::master
