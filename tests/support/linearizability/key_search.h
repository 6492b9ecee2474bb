// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "tests/support/linearizability/configurations.h"

namespace ballast::testing {

enum class Verdict { kLinearizable, kNotLinearizable, kUndecided };

struct SearchLimits {
  uint64_t steps_max = 100'000'000;  // steps tried and configurations compared: some seconds
  size_t bytes_max = 256 << 20;      // for configurations
};

// Looks for an order of one key's operations that explains all answers. `Model` says what the key
// holds and what the operations do to it: RegisterModel or RecordModel.
//
// It goes through invocations and returns in the order of time and keeps every configuration that
// the operations so far can have led to. When an operation returns and has not happened yet in some
// configuration, that one is replaced by all that sequences of open steps ending in it lead to; if
// none is left, there is no order.
//
// Four rules keep them few. None loses an order, and each proof has the same form: whatever an order
// does that is passed over here, another one does that is not.
//
//  1. A read that is legal and tells nothing new about the state happens at once. Moved here from
//     its later place it changes nothing for the steps between.
//  2. Steps at known generations happen in their order (RegisterModel::OrderClaims).
//  3. An optional step is taken only for the sake of the next one: if that is a mutation that does
//     as well without it, and no read has seen it, then the order without it leads to the same
//     state. So lost writes that nobody read cost nothing. Of optional steps that do the same, the
//     one invoked first is taken first, as it can stand wherever the others can.
//  4. A blind write followed by a mutation that would be legal without it can wait: as long as it
//     has not returned it can still be put in front of that mutation (`cover`), with the reads that
//     see it, and nobody else can tell. So concurrent writes need not be tried in all their orders.
template <typename Model>
class KeySearch {
 public:
  KeySearch(Model model, const SearchLimits& limits);

  Verdict Run();  // once
  uint64_t steps_tried() const { return steps_tried_; }
  // After kNotLinearizable: the index of the first step at whose return no order was left.
  uint32_t unexplained_step() const { return events_[now_ - 1].step; }

 private:
  using State = typename Model::State;
  using Step = typename Model::Step;
  using Configuration = testing::Configuration<State>;

  struct Event {
    uint64_t time;
    bool returns;
    uint32_t step;
    friend auto operator<=>(const Event&, const Event&) = default;
  };
  // Invoked and not returned; it must happen.
  struct OpenStep {
    const Step* step;
    uint32_t invoked;  // event
    uint32_t slot;
  };
  // Optional steps that do the same.
  struct OptionalClass {
    Step step;
    std::vector<uint32_t> invoked;  // events
  };
  // One that has not happened yet in some configuration.
  struct Choice {
    const Step& step;
    uint32_t invoked;
    uint32_t place;  // slot or class
  };

  void AssignSlots();
  void Invoke(uint32_t index);
  bool Return(uint32_t index);
  bool IsWithinLimits() const;
  void Forget(uint32_t slot);
  void DropSpentClasses();

  template <typename Function>
  void ForEachChoice(const Configuration& configuration, Function function) const;
  static void Take(const Choice& choice, Configuration& configuration);
  // Rule 1, for reads invoked before the event `before`. True if there were any.
  bool TakeReads(Configuration& configuration, const State& state, uint32_t before);
  void Extend(const Configuration& from, uint32_t due, size_t tried);
  void PutBeforeCover(const Configuration& from, const OpenStep& due);
  bool IsUseless(const typename Configuration::LastStep& last, const Step& next,
                 const State& after);
  bool IsLegalUnseen(const Step& read, const State& state);

  const SearchLimits limits_;
  Model model_;
  std::vector<Event> events_;
  std::vector<uint32_t> slots_;  // by step

  uint32_t now_ = 0;  // event
  uint64_t steps_tried_ = 0;
  std::vector<OpenStep> open_;
  std::vector<OptionalClass> optional_;
  std::vector<Configuration> configurations_;
  ConfigurationSet<State> trying_;  // sequences that have not come to the step that is due
  ConfigurationSet<State> next_;
};

}  // namespace ballast::testing
