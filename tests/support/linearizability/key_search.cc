// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/key_search.h"

#include <algorithm>
#include <functional>
#include <queue>
#include <utility>

#include "common/base/check.h"
#include "tests/support/linearizability/record_steps.h"
#include "tests/support/linearizability/register_steps.h"

namespace ballast::testing {

template <typename Model>
KeySearch<Model>::KeySearch(Model model, const SearchLimits& limits)
    : limits_(limits), model_(std::move(model)) {
  const auto& steps = model_.steps();
  for (uint32_t i = 0; i < steps.size(); ++i) {
    events_.push_back({steps[i].invoked, false, i});
    if (!steps[i].step.optional) events_.push_back({steps[i].returned, true, i});
  }
  std::sort(events_.begin(), events_.end());
  AssignSlots();
}

// Each step that must happen has the lowest number that is free while it is open.
template <typename Model>
void KeySearch<Model>::AssignSlots() {
  slots_.resize(model_.steps().size());
  std::priority_queue<uint32_t, std::vector<uint32_t>, std::greater<>> free;
  uint32_t count = 0;
  for (const Event& event : events_) {
    if (model_.steps()[event.step].step.optional) continue;
    if (event.returns) {
      free.push(slots_[event.step]);
    } else if (free.empty()) {
      slots_[event.step] = count++;
    } else {
      slots_[event.step] = free.top();
      free.pop();
    }
  }
  Configuration first;
  first.done.resize(count / 64 + 1);
  configurations_.push_back(std::move(first));
}

template <typename Model>
Verdict KeySearch<Model>::Run() {
  for (const Event& event : events_) {
    ++now_;
    if (!event.returns) {
      Invoke(event.step);
    } else if (!Return(event.step)) {
      return Verdict::kUndecided;
    } else if (configurations_.empty()) {
      return Verdict::kNotLinearizable;
    }
  }
  return Verdict::kLinearizable;
}

template <typename Model>
void KeySearch<Model>::Invoke(uint32_t index) {
  const Step& step = model_.steps()[index].step;
  if (step.optional) {
    const auto same = std::find_if(optional_.begin(), optional_.end(),
                                   [&](const OptionalClass& c) { return c.step == step; });
    if (same != optional_.end()) {
      same->invoked.push_back(now_);
      return;
    }
    optional_.push_back({step, {now_}});
    for (Configuration& c : configurations_) c.spent.push_back(0);
    return;
  }
  open_.push_back({&step, now_, slots_[index]});
  if (!step.observes()) return;
  for (Configuration& c : configurations_) {
    if (step.claims_before <= c.claims_done && IsLegalUnseen(step, c.state)) {
      Take({step, now_, slots_[index]}, c);
    }
  }
}

// False if the limits do not let it come to an end.
template <typename Model>
bool KeySearch<Model>::Return(uint32_t index) {
  const uint32_t slot = slots_[index];
  const auto due = std::find_if(open_.begin(), open_.end(),
                                [&](const OpenStep& open) { return open.slot == slot; });
  CHECK(due != open_.end());
  const auto is_done = [&](const Configuration& c) { return c.IsDone(slot); };
  if (!std::all_of(configurations_.begin(), configurations_.end(), is_done)) {
    for (Configuration& c : configurations_) {
      if (is_done(c)) {
        steps_tried_ += next_.Insert(std::move(c));
      } else {
        PutBeforeCover(c, *due);
        steps_tried_ += trying_.Insert(std::move(c));
      }
    }
    for (size_t i = 0; i < trying_.size(); ++i) {
      Extend(Configuration(trying_[i]), slot, i + 1);
      if (!IsWithinLimits()) return false;
    }
    trying_.Clear();
    configurations_ = next_.Take();
    DropSpentClasses();
  }
  open_.erase(due);
  for (Configuration& c : configurations_) c.ClearDone(slot);
  return true;
}

template <typename Model>
bool KeySearch<Model>::IsWithinLimits() const {
  const size_t bytes = sizeof(Configuration) + optional_.size() * sizeof(uint32_t) + 64;
  return steps_tried_ <= limits_.steps_max &&
         (configurations_.size() + trying_.size() + next_.size()) * bytes <= limits_.bytes_max;
}

// Optional steps that have happened in every configuration.
template <typename Model>
void KeySearch<Model>::DropSpentClasses() {
  for (size_t i = optional_.size(); i-- > 0;) {
    const auto is_spent = [&](const Configuration& c) {
      return c.spent[i] == optional_[i].invoked.size();
    };
    if (!std::all_of(configurations_.begin(), configurations_.end(), is_spent)) continue;
    optional_.erase(optional_.begin() + static_cast<ptrdiff_t>(i));
    for (Configuration& c : configurations_) {
      c.spent.erase(c.spent.begin() + static_cast<ptrdiff_t>(i));
    }
  }
}

template <typename Model>
template <typename Function>
void KeySearch<Model>::ForEachChoice(const Configuration& configuration, Function function) const {
  for (const OpenStep& open : open_) {
    if (!configuration.IsDone(open.slot)) function(Choice{*open.step, open.invoked, open.slot});
  }
  for (uint32_t i = 0; i < optional_.size(); ++i) {
    const uint32_t spent = configuration.spent[i];
    if (spent < optional_[i].invoked.size()) {
      function(Choice{optional_[i].step, optional_[i].invoked[spent], i});
    }
  }
}

template <typename Model>
void KeySearch<Model>::Take(const Choice& choice, Configuration& configuration) {
  if (choice.step.optional) {
    ++configuration.spent[choice.place];
  } else {
    configuration.SetDone(choice.place);
    configuration.claims_done += choice.step.claims;
  }
}

template <typename Model>
bool KeySearch<Model>::IsLegalUnseen(const Step& read, const State& state) {
  State after = state;
  return model_.Apply(read, after) && after == state;
}

template <typename Model>
bool KeySearch<Model>::TakeReads(Configuration& configuration, const State& state,
                                 uint32_t before) {
  bool any = false;
  for (const OpenStep& open : open_) {
    if (open.step->observes() && open.invoked < before && !configuration.IsDone(open.slot) &&
        open.step->claims_before <= configuration.claims_done && IsLegalUnseen(*open.step, state)) {
      Take({*open.step, open.invoked, open.slot}, configuration);
      any = true;
    }
  }
  return any;
}

// Tries every step that can come next after `from`, the `tried`-th sequence of this event.
template <typename Model>
void KeySearch<Model>::Extend(const Configuration& from, uint32_t due, size_t tried) {
  ForEachChoice(from, [&](const Choice& choice) {
    const Step& step = choice.step;
    ++steps_tried_;
    State state = from.state;
    if (step.claims_before > from.claims_done || !model_.Apply(step, state) ||
        IsUseless(from.last, step, state)) {
      return;
    }
    Configuration to = from;
    to.state = state;
    to.last = {};
    Take(choice, to);
    if (step.CoversBlindWrites()) to.cover = now_;
    for (size_t i = 0; i < optional_.size(); ++i) {
      if (Model::IsPast(optional_[i].step, state)) {
        to.spent[i] = static_cast<uint32_t>(optional_[i].invoked.size());
      }
    }
    const bool seen = TakeReads(to, state, now_);
    if (to.IsDone(due)) {
      steps_tried_ += next_.Insert(std::move(to));
      return;
    }
    to.last.can_go = step.optional && !seen;
    to.last.can_wait = step.WritesBlindly();
    if (to.last.can_go || to.last.can_wait) to.last.before = from.state;
    steps_tried_ += trying_.Insert(std::move(to), tried);
  });
}

// Rules 3 and 4: whether a sequence is not worth trying with `next` after `last`, which
// leads to the state `after`.
template <typename Model>
bool KeySearch<Model>::IsUseless(const typename Configuration::LastStep& last, const Step& next,
                                 const State& after) {
  if (next.observes() || !(last.can_go || (last.can_wait && next.CoversBlindWrites()))) {
    return false;
  }
  return model_.DoesAsWell(next, last.before, after);
}

// Rule 4: what waited for the step that is due now, or for a read of it, has its place in front of
// the cover. The state stays as it is.
template <typename Model>
void KeySearch<Model>::PutBeforeCover(const Configuration& from, const OpenStep& due) {
  if (due.invoked >= from.cover) return;
  ForEachChoice(from, [&](const Choice& choice) {
    const Step& write = choice.step;
    if (!write.WritesBlindly() || choice.invoked >= from.cover) return;
    const State covered = Model::CoveredState(write);
    if (&write != due.step && !(due.step->observes() && IsLegalUnseen(*due.step, covered))) return;
    Configuration to = from;
    Take(choice, to);
    TakeReads(to, covered, from.cover);
    steps_tried_ += next_.Insert(std::move(to));
  });
}

template class KeySearch<RecordModel>;
template class KeySearch<RegisterModel>;

}  // namespace ballast::testing
