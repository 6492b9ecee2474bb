// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/types/span.h"
#include "common/types/ids.h"
#include "protos/internal/master_log.pb.h"

namespace ballast::master {

// `count` consecutive chunk sequences of one shard: [first, first + count).
struct Run {
  uint64_t first = 0;
  uint64_t count = 0;
  uint64_t end() const { return first + count; }
  friend bool operator==(const Run&, const Run&) = default;
};
using Runs = std::vector<Run>;

inline v1::master_log::Run ToLogged(const Run& run) {
  v1::master_log::Run logged;
  logged.set_first_sequence(run.first);
  logged.set_count(run.count);
  return logged;
}

// Appends a run, extending the last one if it continues it. Requires: count > 0.
inline void AppendRun(Runs& runs, Run run) {
  if (!runs.empty() && runs.back().end() == run.first) {
    runs.back().count += run.count;
  } else {
    runs.push_back(run);
  }
}

inline uint64_t CountOf(absl::Span<const Run> runs) {
  uint64_t count = 0;
  for (const Run& run : runs) count += run.count;
  return count;
}

// fn(uint64_t position, uint64_t sequence) for positions [first, first + count) of the list that
// the runs spell out, as far as it goes.
template <typename Fn>
void ForEachInRuns(absl::Span<const Run> runs, uint64_t first, uint64_t count, Fn&& fn) {
  uint64_t position = 0;
  for (const Run& run : runs) {
    if (position + run.count > first) {
      for (uint64_t i = first > position ? first - position : 0; i < run.count; ++i) {
        if (count-- == 0) return;
        fn(position + i, run.first + i);
      }
    }
    position += run.count;
  }
}

// Replicas of one shard's chunks that neither count nor are served from their log entry on, by
// (chunk sequence, server), until revoked or finished; and for each how many other verified
// replicas there must be before it is deleted. Concurrency: none.
class TrimSet {
 public:
  using Key = std::pair<uint64_t, ServerIndex>;  // sequence, server

  size_t size() const { return trims_.size(); }
  bool empty() const { return trims_.empty(); }
  bool Contains(uint64_t sequence, ServerIndex server) const {
    return trims_.contains({sequence, server});
  }
  // As logged: 1..5, or 0 for the chunk's wanted number. None if there is no such trim.
  std::optional<uint32_t> KeepOf(uint64_t sequence, ServerIndex server) const {
    const auto it = trims_.find({sequence, server});
    return it == trims_.end() ? std::nullopt : std::optional<uint32_t>(it->second);
  }
  // False if it was in the set; the first one's number stands.
  bool Add(uint64_t sequence, ServerIndex server, uint32_t keep) {
    return trims_.try_emplace({sequence, server}, keep).second;
  }
  // False if it was not in the set.
  bool Remove(uint64_t sequence, ServerIndex server) {
    return trims_.erase({sequence, server}) > 0;
  }
  // Forgets all trims of a chunk that is gone. False if there were none.
  bool RemoveChunk(uint64_t sequence) {
    const size_t before = trims_.size();
    if (before > 0) {
      trims_.erase(trims_.lower_bound({sequence, ServerIndex(0)}),
                   trims_.lower_bound({sequence + 1, ServerIndex(0)}));
    }
    return trims_.size() < before;
  }
  // fn(uint64_t sequence, ServerIndex, uint32_t keep) for each, in order.
  template <typename Fn>
  void ForEach(Fn&& fn) const {
    for (const auto& [key, keep] : trims_) fn(key.first, key.second, keep);
  }
  // The same from `begin` on, while fn returns true.
  template <typename Fn>
  void ForEachFrom(Key begin, Fn&& fn) const {
    for (auto it = trims_.lower_bound(begin); it != trims_.end(); ++it) {
      if (!fn(it->first.first, it->first.second, it->second)) return;
    }
  }
  // True if (sequence, server) comes after all in the set.
  bool IsLast(uint64_t sequence, ServerIndex server) const {
    return trims_.empty() || trims_.rbegin()->first < Key(sequence, server);
  }

 private:
  absl::btree_map<Key, uint32_t> trims_;
};

}  // namespace ballast::master
