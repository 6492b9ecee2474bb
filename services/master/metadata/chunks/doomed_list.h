// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/runs.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

class DoomedCut;

// Chunks of one replaced or deleted generation.
struct DoomedEntry {
  uint64_t due_ms = 0;  // group time; removable from then on
  std::string key;
  Generation generation;
  uint64_t size_bytes = 0;
  uint32_t wanted_replicas = 0;  // of its chunks
  Runs chunks;                   // in object order; what is left
  bool removing = false;         // some are gone: no longer readable
  // An estimate, if it is not size_bytes * wanted_replicas. Not replicated.
  std::optional<uint64_t> disk_bytes = std::nullopt;
  mlog::Doomed::Undo undo = mlog::Doomed::UNDO_UNSPECIFIED;
  ReplicaSource replica_source = {};  // unspecified unless it was restorable at first

  bool retained() const { return undo == mlog::Doomed::UNDO_RETAINED; }
  bool restorable() const { return !removing && undo != mlog::Doomed::UNDO_UNSPECIFIED; }
};

// DoomedEntry::disk_bytes, with the layout of the entry's first chunk.
std::optional<uint64_t> DiskBytesOf(const DoomedEntry& entry, const ChunkTable& table);

// The doomed chunks of one shard, ordered by (due time, generation). They count as referenced, and
// readers that began before the change may go on reading, until their removal is logged.
//
// Concurrency: none.
class DoomedList {
 public:
  using Position = std::pair<uint64_t, Generation>;  // (due_ms, generation)
  using Entries = std::map<Position, DoomedEntry>;

  static constexpr uint64_t kNeverDue = UINT64_MAX;  // due_ms of retained entries

  const Entries& entries() const { return state_->entries; }
  size_t size() const { return entries().size(); }
  uint64_t handle_count() const { return handle_count_; }
  // The retained entries come last.
  Entries::const_iterator first_retained() const {
    return retained_count_ == 0 ? entries().end()
                                : entries().lower_bound({kNeverDue, Generation()});
  }
  size_t retained_count() const { return retained_count_; }
  uint64_t retained_handles() const { return retained_handles_; }
  // The sizes of the entries that cannot be restored, less those whose removal has begun.
  uint64_t expiring_bytes() const { return expiring_bytes_; }
  // What removing the entries will free on disks, about; less those whose removal has begun.
  uint64_t disk_bytes() const { return disk_bytes_; }
  static uint64_t DiskBytes(const DoomedEntry& entry) {
    return entry.removing || entry.retained()
               ? 0
               : entry.disk_bytes.value_or(entry.size_bytes * entry.wanted_replicas);
  }
  // When the first and the last entry are due, without retained ones. Requires: size() > retained_count().
  uint64_t first_due_ms() const { return entries().begin()->first.first; }
  uint64_t last_due_ms() const {
    return first_due_ms() == kNeverDue ? kNeverDue : std::prev(first_retained())->first.first;
  }

  // When the last entry is due that no undo window holds beyond the grace period; 0: there is none.
  uint64_t last_grace_due_ms() const {
    return grace_order_.empty() ? 0 : grace_order_.rbegin()->first;
  }
  // Likewise the first.
  uint64_t first_grace_due_ms() const {
    return grace_order_.empty() ? 0 : grace_order_.begin()->first;
  }

  // Requires: a generation not in the list; at least one chunk.
  void Add(DoomedEntry entry);

  // Requires: a generation in the list.
  DoomedEntry Take(Generation generation);

  // The entry of this key and generation; null if there is none (any more).
  const DoomedEntry* Find(absl::string_view key, Generation generation) const;
  const DoomedEntry* Find(Generation generation) const;

  // Whether the setting gives a restorable entry another number of replicas. Takes constant time.
  bool IsChangedBy(const DefaultReplicas& setting) const;
  // Requires: a generation in the list.
  void SetWanted(Generation generation, uint32_t wanted_replicas);

  // True if some entry is due.
  bool HasDue(uint64_t now_ms) const {
    return !entries().empty() && entries().begin()->first.first <= now_ms;
  }

  // Entries that would be due later become due at `due_ms`: the first kDueByMax of them, so that it
  // takes less than a millisecond however many there are.
  // Unless `keeps_windows`, nothing postpones them again. Those that are due after `until_ms` stay, unless that is 0.
  void DueBy(uint64_t due_ms, bool keeps_windows = false, uint64_t until_ms = 0);
  static constexpr size_t kDueByMax = 1000;

  // Takes up to `handles_max` handles off due entries, earliest due first: fn(uint64_t sequence).
  // First asks remaining_ms(const DoomedEntry&) about each entry that can be restored. If that is
  // not 0, the entry is postponed by it, which counts as one handle.
  template <typename Fn, typename Remaining>
  void TakeDue(uint64_t now_ms, uint64_t handles_max, Fn&& fn, Remaining&& remaining_ms) {
    while (handles_max > 0 && HasDue(now_ms)) {
      DoomedEntry& entry = state_->entries.begin()->second;
      if (const uint64_t delay_ms = entry.restorable() ? remaining_ms(entry) : 0; delay_ms > 0) {
        Reschedule(entry.generation, now_ms + delay_ms, mlog::Doomed::UNDO_WINDOW);
        --handles_max;
        continue;
      }
      Keep({entry.due_ms, entry.generation});
      Count(entry, -1);
      entry.removing = true;
      while (handles_max > 0 && !entry.chunks.empty()) {
        Run& run = entry.chunks.back();
        fn(run.end() - 1);
        --handles_max;
        --handle_count_;
        if (--run.count == 0) entry.chunks.pop_back();
      }
      if (entry.chunks.empty()) Take(entry.generation);
    }
  }

  // Requires: a generation in the list.
  void Reschedule(Generation generation, uint64_t due_ms, mlog::Doomed::Undo undo);

  // --- image ---
  template <typename Fn>
  void Export(Fn&& fn) const {
    for (const auto& [order, entry] : entries()) fn(ToProto(entry));
  }
  // False if it breaks a rule, comes out of order, or names chunks that `table` does not hold or
  // has marked already; its chunks are then marked.
  bool Import(const mlog::Doomed& proto, uint64_t last_generation, ChunkTable& table);

 private:
  static mlog::Doomed ToProto(const DoomedEntry& entry);
  // `change` is 1 or -1. An entry that is being removed counts for nothing.
  void Count(const DoomedEntry& entry, int change);

  friend class DoomedCut;
  struct State {
    Entries entries;
    std::vector<DoomedCut*> cuts;
  };
  // To be called before anything at `position` changes.
  void Keep(const Position& position);

  std::shared_ptr<State> state_ = std::make_shared<State>();  // cuts may outlive the list
  absl::btree_map<Generation, uint64_t> due_of_;
  absl::btree_set<Position> grace_order_;  // of those without UNDO_WINDOW or UNDO_RETAINED
  uint64_t handle_count_ = 0;
  uint64_t disk_bytes_ = 0;
  uint64_t expiring_bytes_ = 0;
  size_t retained_count_ = 0;
  uint64_t retained_handles_ = 0;
  absl::btree_map<std::pair<ReplicaSource, uint32_t>, uint64_t>
      restorable_;  // by source and replicas
};

// A list as it was when this was made, read in order while the list changes or goes. Costs memory for
// the entries that changed and were not read yet.
class DoomedCut {
 public:
  explicit DoomedCut(const DoomedList& list);
  ~DoomedCut();
  DoomedCut(const DoomedCut&) = delete;
  DoomedCut& operator=(const DoomedCut&) = delete;

  // None at the end.
  std::optional<mlog::Doomed> Next();

 private:
  friend class DoomedList;

  std::shared_ptr<DoomedList::State> state_;
  DoomedList::Position read_;  // up to here; no generation is 0
  std::map<DoomedList::Position, std::optional<DoomedEntry>> kept_;  // beyond it: what was there
};

}  // namespace ballast::master
