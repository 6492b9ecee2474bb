// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/record_steps.h"

#include <algorithm>

#include "common/base/check.h"

namespace ballast::testing {
namespace {

// Gives equal texts equal numbers.
class TextNumbers {
 public:
  RecordModel::Fields Of(const RecordOperation::Fields& fields) {
    RecordModel::Fields numbered;
    for (const auto& [name, value] : fields) numbered.emplace_back(Of(name), Of(value));
    std::sort(numbered.begin(), numbered.end());
    return numbered;
  }

 private:
  uint32_t Of(const std::string& text) {
    return numbers_.try_emplace(text, static_cast<uint32_t>(numbers_.size())).first->second;
  }

  std::map<std::string, uint32_t> numbers_ = {{"", 0}};
};

uint32_t GetField(const RecordModel::Fields& record, uint32_t name) {
  const auto at = std::lower_bound(record.begin(), record.end(), std::pair(name, 0u));
  return at != record.end() && at->first == name ? at->second : 0;
}

void SetField(RecordModel::Fields& record, uint32_t name, uint32_t value) {
  auto at = std::lower_bound(record.begin(), record.end(), std::pair(name, 0u));
  if (at != record.end() && at->first == name) at = record.erase(at);
  if (value != 0) record.emplace(at, name, value);
}

}  // namespace

RecordModel::RecordModel(const std::vector<const RecordOperation*>& history) {
  StateOf({});
  TextNumbers numbers;
  for (const RecordOperation* operation : history) {
    CHECK(operation->returned.value_or(operation->invoked) >= operation->invoked);
    Step step;
    step.optional = !operation->returned;
    for (const RecordOperation::Case& c : operation->cases) {
      step.cases.push_back(
          {numbers.Of(c.equal), numbers.Of(c.unequal), numbers.Of(c.copy), numbers.Of(c.set)});
      step.mutates |= !c.copy.empty() || !c.set.empty();
    }
    steps_.push_back({std::move(step), operation->invoked, operation->returned.value_or(0)});
  }
}

bool RecordModel::Apply(const Step& step, State& state) {
  const Fields& before = *records_[state.record];
  const auto holds = [&](const std::pair<uint32_t, uint32_t>& field) {
    return GetField(before, field.first) == field.second;
  };
  const auto found = std::find_if(step.cases.begin(), step.cases.end(), [&](const Case& c) {
    return std::all_of(c.equal.begin(), c.equal.end(), holds) &&
           std::none_of(c.unequal.begin(), c.unequal.end(), holds);
  });
  if (found == step.cases.end()) return false;
  if (step.observes()) return true;
  Fields after = before;
  for (const auto& [name, source] : found->copy) SetField(after, name, GetField(before, source));
  for (const auto& [name, value] : found->set) SetField(after, name, value);
  state = StateOf(std::move(after));
  return true;
}

RecordModel::State RecordModel::StateOf(Fields record) {
  const auto [entry, added] =
      numbers_.try_emplace(std::move(record), static_cast<uint32_t>(records_.size()));
  if (added) records_.push_back(&entry->first);
  return {entry->second};
}

}  // namespace ballast::testing
