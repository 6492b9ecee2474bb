// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"

namespace ballast::testing {

// One way in which the operations so far may have taken effect, as far as the future can tell: the
// state they left, and which of those that are still open have happened.
template <typename State>
struct Configuration {
  State state;
  // By slot: steps that were invoked, have not returned and have happened.
  absl::InlinedVector<uint64_t, 2> done;
  // By class of optional steps: how many of it have happened, first invoked first.
  absl::InlinedVector<uint32_t, 8> spent;
  uint32_t claims_done = 0;  // follows from what has happened
  // The event at which the last step that CoversBlindWrites() happened. Whatever was invoked before
  // can still be put in front of that step.
  uint32_t cover = 0;

  // Only within a sequence that is being tried: whether its last step can be left out (rule 3 of
  // KeySearch) or can wait (rule 4) if the next one is legal in `before`, the state without it.
  struct LastStep {
    bool can_go = false;
    bool can_wait = false;
    State before = {};
    friend bool operator==(const LastStep&, const LastStep&) = default;
  };
  LastStep last;

  bool IsDone(uint32_t slot) const { return (done[slot / 64] >> (slot % 64) & 1) != 0; }
  void SetDone(uint32_t slot) { done[slot / 64] |= uint64_t{1} << (slot % 64); }
  void ClearDone(uint32_t slot) { done[slot / 64] &= ~(uint64_t{1} << (slot % 64)); }
};

// Configurations without those that another one makes superfluous: one with the same state and the
// same steps done that has spent no more optional steps and has no earlier cover can do whatever
// the other can. Keeps the order in which they came.
template <typename State>
class ConfigurationSet {
 public:
  // Adds it, or puts it in the place of one that it makes superfluous, `replaceable` or later.
  // Returns with how many it was compared.
  size_t Insert(Configuration<State> configuration, size_t replaceable = 0);
  void Clear();

  size_t size() const { return items_.size(); }
  const Configuration<State>& operator[](size_t i) const { return items_[i]; }
  std::vector<Configuration<State>> Take();

 private:
  std::vector<Configuration<State>> items_;
  std::vector<uint32_t> next_;                      // of the same hash; 0: none, else index + 1
  absl::flat_hash_map<uint64_t, uint32_t> newest_;  // by hash; index + 1
};

}  // namespace ballast::testing
