// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/register_steps.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/string_view.h"

namespace ballast::testing {
namespace {

using Kind = Operation::Kind;
using Outcome = Operation::Outcome;
using Needs = Step::Needs;
using Effect = Step::Effect;

struct ValueFacts {
  uint32_t number = kUnreadValue;
  uint32_t writers = 0;
  uint64_t generation = 0;  // at which it was read, if anybody knows
  // Some read of it may have seen a put that did not learn its generation.
  bool is_open = false;
};
using Values = absl::flat_hash_map<absl::string_view, ValueFacts>;

Values CollectValues(const std::vector<const Operation*>& history) {
  absl::flat_hash_set<uint64_t> put;  // generations that puts were told
  for (const Operation* operation : history) {
    if (operation->kind == Kind::kPut) put.insert(operation->generation);
  }
  Values values;
  uint32_t last = kUnreadValue;
  for (const Operation* operation : history) {
    if (!operation->value) continue;
    ValueFacts& facts = values[*operation->value];
    if (operation->kind == Kind::kPut) {
      facts.writers +=
          operation->outcome == Outcome::kOk || operation->outcome == Outcome::kUnknown;
      continue;
    }
    if (facts.number == kUnreadValue) facts.number = ++last;
    if (operation->generation != 0) facts.generation = operation->generation;
    facts.is_open |= operation->generation == 0 || !put.contains(operation->generation);
  }
  return values;
}

Step ReadStep(const Operation& read, const Values& values) {
  Step step;
  step.needs = read.outcome == Outcome::kOk ? Needs::kPresent : Needs::kAbsent;
  if (read.value) step.value_read = values.at(*read.value).number;
  step.generation_read = read.generation;
  return step;
}

Step RefusedStep(const Operation& mutation) {
  Step step;
  step.needs = *mutation.if_generation == 0 ? Needs::kPresent : Needs::kOtherGeneration;
  step.generation_read = *mutation.if_generation;
  // A delete that finds no object says so, whatever its condition was.
  step.absent_fits = mutation.kind == Kind::kPut;
  return step;
}

Step PutStep(const Operation& put, const Values& values) {
  Step step;
  step.effect = Effect::kWrites;
  if (put.if_generation) {
    step.needs = *put.if_generation == 0 ? Needs::kAbsent : Needs::kPresent;
    step.generation_read = *put.if_generation;
  }
  const ValueFacts& value = values.at(*put.value);
  step.value_written = value.number;
  step.generation_written = put.generation;
  if (put.generation == 0) {
    // Whoever read the value read what this put wrote, if nobody else wrote it.
    if (value.writers == 1) step.generation_written = value.generation;
    if (!value.is_open) step.value_written = kUnreadValue;
  }
  return step;
}

Step DeleteStep(const Operation& erase) {
  Step step;
  if (erase.outcome == Outcome::kAbsent) {
    step.needs = Needs::kAbsent;
    return step;
  }
  step.effect = Effect::kErases;
  step.needs = Needs::kPresent;
  step.generation_read = erase.generation;
  if (erase.if_generation) {
    const uint64_t wanted = *erase.if_generation;
    if (wanted == 0 || (erase.generation != 0 && erase.generation != wanted)) {
      step.needs = Needs::kNever;
    }
    step.generation_read = wanted;
  }
  return step;
}

// Absent: it has no consequence whatever happened.
std::optional<Step> StepOf(const Operation& operation, const Values& values) {
  const bool reads = operation.kind == Kind::kGet || operation.kind == Kind::kStat;
  if (operation.outcome == Outcome::kFailed) return std::nullopt;
  if (operation.outcome == Outcome::kUnknown && reads) return std::nullopt;
  if (reads) return ReadStep(operation, values);
  if (operation.outcome == Outcome::kRefused) return RefusedStep(operation);
  Step step = operation.kind == Kind::kPut ? PutStep(operation, values) : DeleteStep(operation);
  step.optional = operation.outcome == Outcome::kUnknown;
  return step;
}

// Where in the life of a generation a step has its place: its put, what sees it, what ends it.
using Place = std::pair<uint64_t, int>;

Place PlaceOf(const Step& step) {
  if (step.generation_written != 0) return {step.generation_written, 0};
  if (step.needs != Needs::kPresent || step.generation_read == 0) return {0, 0};
  return {step.generation_read, step.observes() ? 1 : 2};
}

}  // namespace

RegisterModel::RegisterModel(const std::vector<const Operation*>& history) {
  const Values values = CollectValues(history);
  steps_.reserve(history.size());
  for (const Operation* operation : history) {
    if (const std::optional<Step> step = StepOf(*operation, values)) {
      steps_.push_back({*step, operation->invoked, operation->returned});
    }
  }
  OrderClaims();
  FindExclusions();
}

// Generations only grow, so steps at known generations happen in the order of their places. A step
// is not tried before all that must happen in earlier places has happened.
void RegisterModel::OrderClaims() {
  std::vector<Place> places;
  for (TimedStep& timed : steps_) {
    timed.step.claims = !timed.step.optional && PlaceOf(timed.step).first != 0;
    if (timed.step.claims) places.push_back(PlaceOf(timed.step));
  }
  std::sort(places.begin(), places.end());
  for (TimedStep& timed : steps_) {
    const auto place = std::lower_bound(places.begin(), places.end(), PlaceOf(timed.step));
    timed.step.claims_before = static_cast<uint32_t>(place - places.begin());
  }
}

// That an object of unknown generation does not have generation x matters only if somebody may say
// later that it does: if x is seen somewhere and is not the generation of a known put. (If it is,
// then no other object can have it: before that put OrderClaims forbids it, or the put's own reader
// finds its generation taken; afterwards generations are greater.)
void RegisterModel::FindExclusions() {
  std::set<uint64_t> open;
  for (const TimedStep& timed : steps_) {
    if (timed.step.needs == Needs::kPresent) open.insert(timed.step.generation_read);
  }
  for (const TimedStep& timed : steps_) open.erase(timed.step.generation_written);
  for (TimedStep& timed : steps_) {
    timed.step.excludes =
        timed.step.needs == Needs::kOtherGeneration && open.count(timed.step.generation_read) != 0;
  }
}

uint32_t RegisterModel::Exclude(uint32_t set, uint64_t generation) {
  std::vector<uint64_t> more = sets_[set];
  const auto place = std::lower_bound(more.begin(), more.end(), generation);
  if (place != more.end() && *place == generation) return set;
  more.insert(place, generation);
  const auto [entry, added] = set_numbers_.try_emplace(more, static_cast<uint32_t>(sets_.size()));
  if (added) sets_.push_back(std::move(more));
  return entry->second;
}

bool RegisterModel::HasGeneration(uint64_t generation, RegisterState& state) const {
  if (state.exact) return state.generation == generation;
  const std::vector<uint64_t>& excluded = sets_[state.excluded];
  if (generation <= state.generation ||
      std::binary_search(excluded.begin(), excluded.end(), generation)) {
    return false;
  }
  state.exact = true;
  state.excluded = 0;
  state.generation = generation;
  return true;
}

bool RegisterModel::IsPast(const Step& step, const RegisterState& state) {
  const bool is_now = state.exact && state.generation == step.generation_read;
  return (step.needs == Needs::kPresent && step.generation_read != 0 && !is_now &&
          step.generation_read <= state.generation) ||
         (step.generation_written != 0 && step.generation_written <= state.generation);
}

RegisterState RegisterModel::CoveredState(const Step& write) {
  return {.value = write.value_written, .generation = std::numeric_limits<uint64_t>::max()};
}

bool RegisterModel::Apply(const Step& step, RegisterState& state) {
  const bool absent = state.value == kAbsentValue;
  switch (step.needs) {
    case Needs::kNothing:
      break;
    case Needs::kNever:
      return false;
    case Needs::kAbsent:
      if (!absent) return false;
      break;
    case Needs::kPresent:
      if (absent || (step.value_read != 0 && step.value_read != state.value)) return false;
      if (step.generation_read != 0 && !HasGeneration(step.generation_read, state)) return false;
      break;
    case Needs::kOtherGeneration:
      if (absent) return step.absent_fits;
      if (state.exact) return state.generation != step.generation_read;
      if (step.excludes && step.generation_read > state.generation) {
        state.excluded = Exclude(state.excluded, step.generation_read);
      }
      return true;
  }
  if (step.effect == Effect::kNone) return true;
  const uint64_t generation = step.generation_written;
  if (generation != 0 && generation <= state.generation) return false;
  state.exact = generation != 0;
  state.excluded = 0;
  state.value = step.effect == Effect::kWrites ? step.value_written : kAbsentValue;
  if (generation != 0) state.generation = generation;
  return true;
}

}  // namespace ballast::testing
