// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/objects/version_commands.h"
#include "services/master/metadata/shard/image_records.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Restores a shard's invariants after a salvage has lost entries, or kept outdated ones.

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
      shard_.chunks_.SetWanted(run.first, run.end(), facts.wanted_replicas, facts.storage_class);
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

// Writing a shard's image.

namespace {

auto DoomedRecordsOf(const DoomedList& list) {
  return [cut = std::make_unique<DoomedCut>(list)](mlog::ImageRecord& record) {
    std::optional<mlog::Doomed> doomed = cut->Next();
    if (!doomed.has_value()) return false;
    *record.mutable_doomed() = *std::move(doomed);
    return true;
  };
}

auto RuleRecordsOf(RuleTable::Entries entries) {
  return [entries = std::move(entries), next = size_t{0}](mlog::ImageRecord& record) mutable {
    if (next == entries.size()) return false;
    *record.mutable_bucket_rules() = *entries[next++];
    return true;
  };
}

}  // namespace

std::unique_ptr<ShardPieces> Shard::BeginImage(const ImageStamp& stamp) const {
  return BeginPieces(stamp, /*with_tables=*/true);
}

void Shard::ListTables(std::vector<ObjectDatabase::OwnedTable>& tables) const {
  for (const ObjectTable* table : TablesOf(*this)) {
    if (table->id() != 0) tables.push_back({id_, table->id(), &table->counts()});
  }
}

std::unique_ptr<ShardPieces> Shard::BeginCheckpoint(
    const ImageStamp& stamp, std::vector<ObjectDatabase::OwnedTable>& tables) const {
  ListTables(tables);
  return BeginPieces(stamp, /*with_tables=*/false);
}

std::unique_ptr<ShardPieces> Shard::BeginPieces(const ImageStamp& stamp, bool with_tables) const {
  ImageWriter head;
  mlog::ImageRecord record;
  mlog::ShardHeader& header = *record.mutable_shard_header();
  header.set_format(with_tables ? kShardImageFormat : kShardCheckpointFormat);
  header.set_shard(id_.value());
  header.set_applied_index(stamp.applied.value());
  header.set_group_time_ms(stamp.group_time_ms);
  header.set_state(state_);
  header.set_acquired_config_version(acquired_version_.value());
  header.set_allocated_mark(allocated_mark_);
  header.set_last_draft(last_draft_);
  header.set_followed_registry_version(followed_registry_version_);
  header.set_write_epoch(write_epoch_);
  header.set_last_session(last_session_);
  header.set_last_generation(last_generation_);
  header.set_quarantined_below(quarantined_below_);
  for (const Run& run : quarantine_exempt_) *header.add_quarantine_exempt() = ToLogged(run);
  header.set_fence_base(fence_base_);
  for (const auto& [first, end] : reserved_) {
    *header.add_reserved() = ToLogged(Run{first, end - first});
  }
  header.set_lock_clock_offset_ms(lock_clock_offset_ms_);
  header.set_retained_until_clock_ms(retained_until_clock_ms_);
  clock_periods_.Export(header);
  header.set_peer_group(move_.peer.value());
  header.set_moving_version(move_.version.value());
  header.set_received_bytes(move_.received_bytes);
  header.set_received_all(move_.received_all);
  header.set_replayed(move_.replayed);
  header.set_digest(digest_);
  header.set_time_offset_ms(time_offset_ms_);
  header.set_kept(move_.kept);
  header.set_shares_rules(stamp.shares_rules);
  head.Append(record);
  ImageWriter tail;
  drafts_.Export([&](mlog::Draft draft) {
    record.Clear();
    *record.mutable_draft() = std::move(draft);
    tail.Append(record);
  });
  std::list<ShardPieces::Section> sections;
  sections.push_back({std::exchange(tail, {}), DoomedRecordsOf(doomed_)});
  trims_.ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
    record.Clear();
    record.mutable_trim()->set_handle(ChunkHandle(id_, sequence).value());
    record.mutable_trim()->set_server_index(server.value());
    record.mutable_trim()->set_keep_replicas(keep);
    tail.Append(record);
  });
  sessions_.Export([&](mlog::Session session) {
    record.Clear();
    *record.mutable_session() = std::move(session);
    tail.Append(record);
  });
  sections.push_back({std::exchange(tail, {}),
                      RuleRecordsOf(stamp.shares_rules ? rules_.differences() : rules_.entries())});
  for (const auto& [target, queue] : events_.queues()) {
    for (const auto& [sequence, bytes] : queue.events) {
      *record.mutable_event() = EventQueues::Parse(bytes);
      tail.Append(record);
    }
  }
  for (const auto& [bucket, state] : deleted_.states()) {
    *record.mutable_undo_state() = state;
    tail.Append(record);
  }
  for (const auto& [id, state] : targets_) {
    *record.mutable_target_state() = state;
    tail.Append(record);
  }
  for (const auto& [number, state] : stored_events_.states()) {
    *record.mutable_event_queue() = state;
    tail.Append(record);
  }
  const ObjectTable none;
  auto pieces =
      with_tables
          ? std::make_unique<ShardPieces>(
                std::move(head), objects_, versions_.records(), chunks_, std::move(tail), received_,
                received_.size() == 0 ? 0 : move_.received_bytes, auxiliary_.records())
          : std::make_unique<ShardPieces>(std::move(head), none, none, chunks_, std::move(tail),
                                          none, 0);
  pieces->AddBeforeTail(std::move(sections));
  return pieces;
}

}  // namespace ballast::master
