// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "tests/support/linearizability/operation.h"

namespace ballast::testing {

// What one object may be between two operations. Values are numbers: kAbsentValue, kUnreadValue for
// all that no operation of the history read, others for the rest.
inline constexpr uint32_t kAbsentValue = 0;
inline constexpr uint32_t kUnreadValue = 1;

struct RegisterState {
  uint32_t value = kAbsentValue;
  // exact: `generation` is the object's. Otherwise the object's, or the next one's, is greater.
  bool exact = false;
  uint32_t excluded = 0;  // a set of RegisterModel: generations that it does not have either
  uint64_t generation = 0;

  friend bool operator==(const RegisterState&, const RegisterState&) = default;
  template <typename Hash>
  friend Hash AbslHashValue(Hash hash, const RegisterState& s) {
    return Hash::combine(std::move(hash), s.value, s.exact, s.excluded, s.generation);
  }
};

// What an operation asks of the state at the moment in which it takes effect, and makes of it.
struct Step {
  enum class Needs : uint8_t {
    kNothing,
    kNever,            // an answer that contradicts itself
    kAbsent,           // no object
    kPresent,          // an object; with value_read and generation_read unless they are 0
    kOtherGeneration,  // not generation_read; none at all will do if absent_fits
  };
  enum class Effect : uint8_t { kNone, kWrites, kErases };

  Needs needs = Needs::kNothing;
  Effect effect = Effect::kNone;
  bool optional = false;  // the outcome is unknown
  bool absent_fits = false;
  bool excludes = false;       // of kOtherGeneration: worth remembering, see RegisterModel
  bool claims = false;         // it must happen, and at a known generation
  uint32_t claims_before = 0;  // steps with `claims` that come before it in every order
  uint32_t value_read = 0;
  uint32_t value_written = 0;
  uint64_t generation_read = 0;
  uint64_t generation_written = 0;  // 0: not known

  friend auto operator<=>(const Step&, const Step&) = default;

  bool observes() const { return effect == Effect::kNone; }
  // Legal in every state, and leaves nothing of it but the generation.
  bool WritesBlindly() const {
    return effect == Effect::kWrites && needs == Needs::kNothing && generation_written == 0;
  }
  // A mutation that is legal after any step that WritesBlindly().
  bool CoversBlindWrites() const {
    return effect != Effect::kNone &&
           (needs == Needs::kNothing || (needs == Needs::kPresent && generation_read == 0));
  }
};

// The operations of one key as steps on one register. Generations grow with every put; one that
// nobody reported is taken to fit between its neighbours, whatever whole numbers there are.
class RegisterModel {
 public:
  using State = RegisterState;
  using Step = testing::Step;

  // `history`: of one key, valid, in any order. Operations without consequence have no step.
  explicit RegisterModel(const std::vector<const Operation*>& history);

  struct TimedStep {
    Step step;
    uint64_t invoked = 0;
    uint64_t returned = 0;  // means nothing for optional steps
  };
  const std::vector<TimedStep>& steps() const { return steps_; }

  // Whether the step can never be legal again, whatever follows on `state`.
  static bool IsPast(const Step& step, const RegisterState& state);

  // Takes the step if it is legal in `state`; otherwise false, and `state` is of no use any more.
  bool Apply(const Step& step, RegisterState& state);

  // Whether a mutation that led to `after` does as well if it is taken in `state` instead. It
  // replaces the whole register, so it only has to be legal.
  bool DoesAsWell(const Step& mutation, RegisterState state, const RegisterState& /*after*/) {
    return Apply(mutation, state);
  }

  // After a blind write that something covers: no generation that anybody knows fits it.
  static RegisterState CoveredState(const Step& write);

 private:
  void OrderClaims();
  void FindExclusions();
  bool HasGeneration(uint64_t generation, RegisterState& state) const;
  uint32_t Exclude(uint32_t set, uint64_t generation);

  std::vector<TimedStep> steps_;
  // Sets of generations by number, each sorted; 0 is the empty one.
  std::vector<std::vector<uint64_t>> sets_ = {{}};
  std::map<std::vector<uint64_t>, uint32_t> set_numbers_;
};

}  // namespace ballast::testing
