// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/node_hash_map.h"

namespace ballast::testing {

// One atomic operation on a record of named fields. A field holds text, and is empty at first.
struct RecordOperation {
  using Fields = std::map<std::string, std::string>;
  struct Case {
    Fields equal = {};    // the case applies if each of these fields has its value
    Fields unequal = {};  // and none of these has
    Fields copy = {};     // then each of these gets the previous value of the field that it names
    Fields set = {};      // and after that each of these gets its value
  };

  std::string key;
  std::string text;  // for people
  // The first case that applies takes effect. The operation is legal only if there is one.
  std::vector<Case> cases;
  // On one monotonic clock, in any unit. Calls that touch in one instant count as concurrent.
  uint64_t invoked = 0;
  // Absent: it takes effect at most once, at any time after it was invoked, or never.
  std::optional<uint64_t> returned = {};
};

// The operations of one key as steps on one record, for KeySearch. A record has no generations and
// no step replaces all of it, so rules 2 and 4 of the search never apply.
class RecordModel {
 public:
  // Pairs of numbers that stand for texts, sorted by the first. 0 stands for the empty text.
  using Fields = std::vector<std::pair<uint32_t, uint32_t>>;

  struct State {
    uint32_t record = 0;  // equal records have equal numbers; 0 is the empty one

    friend bool operator==(const State&, const State&) = default;
    template <typename Hash>
    friend Hash AbslHashValue(Hash hash, const State& state) {
      return Hash::combine(std::move(hash), state.record);
    }
  };

  struct Case {
    Fields equal;
    Fields unequal;
    Fields copy;
    Fields set;
    friend bool operator==(const Case&, const Case&) = default;
  };

  struct Step {
    std::vector<Case> cases;
    bool optional = false;  // the outcome is unknown
    bool mutates = false;
    static constexpr bool claims = false;
    static constexpr uint32_t claims_before = 0;

    friend bool operator==(const Step&, const Step&) = default;
    bool observes() const { return !mutates; }
    static bool WritesBlindly() { return false; }
    static bool CoversBlindWrites() { return false; }
  };

  struct TimedStep {
    Step step;
    uint64_t invoked = 0;
    uint64_t returned = 0;  // means nothing for optional steps
  };

  // `history`: of one key, in any order; none returned before it was invoked (CHECK).
  explicit RecordModel(const std::vector<const RecordOperation*>& history);
  RecordModel(RecordModel&&) = default;

  // One for each operation, in the same order.
  const std::vector<TimedStep>& steps() const { return steps_; }

  // These mean what they do in RegisterModel.
  bool Apply(const Step& step, State& state);
  bool DoesAsWell(const Step& mutation, State state, const State& after) {
    return Apply(mutation, state) && state == after;
  }
  static bool IsPast(const Step& /*step*/, const State& /*state*/) { return false; }
  static State CoveredState(const Step& /*write*/) { return {}; }

 private:
  State StateOf(Fields record);

  std::vector<TimedStep> steps_;
  // Records omit their empty fields. numbers_[*records_[n]] == n.
  absl::node_hash_map<Fields, uint32_t> numbers_;
  std::vector<const Fields*> records_;
};

}  // namespace ballast::testing
