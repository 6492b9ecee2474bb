// SPDX-License-Identifier: Apache-2.0
#include "tests/support/linearizability/linearizability.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/base/check.h"
#include "common/base/printable.h"
#include "tests/support/linearizability/register_steps.h"

namespace ballast::testing {
namespace {

using KeyHistory = std::vector<const Operation*>;

constexpr ptrdiff_t kLinesMax = 50;  // of an explanation

bool Mutates(const Operation& operation) {
  return operation.kind == Operation::Kind::kPut || operation.kind == Operation::Kind::kDelete;
}

// Finds operations of a key that no order explains, whatever the others did: the others are
// weakened, and the history is still not linearizable. Weakening takes nothing away from what is
// possible: answers are forgotten, and mutations may have happened at any time or never. Reads are
// weakened first, since what was written says more to people.
class Explanation {
 public:
  Explanation(KeyHistory history, const SearchLimits& limits)
      : history_(std::move(history)), limits_(limits), strong_(history_.size(), true) {
    std::stable_sort(history_.begin(), history_.end(), [](const Operation* a, const Operation* b) {
      return std::pair(Mutates(*a), a->invoked) < std::pair(Mutates(*b), b->invoked);
    });
    for (const Operation* operation : history_) {
      Operation& weak = weak_.emplace_back(*operation);
      const bool happened = operation->outcome == Operation::Outcome::kOk ||
                            operation->outcome == Operation::Outcome::kUnknown;
      weak.outcome = Mutates(*operation) && happened ? Operation::Outcome::kUnknown
                                                     : Operation::Outcome::kFailed;
      weak.if_generation.reset();
      weak.generation = 0;
      weak.invoked = 0;
    }
  }

  // Ends early, with more operations than needed, when the steps of one search are used up.
  KeyHistory Find() {
    const auto mutation = std::find_if(history_.begin(), history_.end(),
                                       [](const Operation* o) { return Mutates(*o); });
    Weaken(static_cast<size_t>(mutation - history_.begin()));
    Weaken(history_.size());
    KeyHistory found;
    for (size_t i = 0; i < history_.size(); ++i) {
      if (strong_[i]) found.push_back(history_[i]);
    }
    return found;
  }

 private:
  // The first `count` in halves, quarters and so on, at last one by one until none can be spared.
  void Weaken(size_t count) {
    for (size_t part = count; part > 1;) {
      part = (part + 1) / 2;
      WeakenParts(count, part);
    }
    while (WeakenParts(count, 1)) {
    }
  }

  bool WeakenParts(size_t count, size_t part) {
    std::vector<size_t> rest;
    for (size_t i = 0; i < count; ++i) {
      if (strong_[i]) rest.push_back(i);
    }
    bool any = false;
    for (size_t begin = 0; begin < rest.size(); begin += part) {
      const size_t end = std::min(begin + part, rest.size());
      const auto set = [&](bool strong) {
        for (size_t i = begin; i < end; ++i) strong_[rest[i]] = strong;
      };
      set(false);
      const bool spared = IsStillWrong();
      any |= spared;
      if (!spared) set(true);
    }
    return any;
  }

  bool IsStillWrong() {
    if (steps_tried_ >= limits_.steps_max) return false;
    KeyHistory history;
    for (size_t i = 0; i < history_.size(); ++i) {
      if (strong_[i]) {
        history.push_back(history_[i]);
      } else if (weak_[i].outcome == Operation::Outcome::kUnknown) {
        history.push_back(&weak_[i]);
      }
    }
    SearchLimits limits = limits_;
    limits.steps_max -= steps_tried_;
    KeySearch search(RegisterModel{history}, limits);
    const Verdict verdict = search.Run();
    steps_tried_ += search.steps_tried() + history.size();
    return verdict == Verdict::kNotLinearizable;
  }

  KeyHistory history_;
  const SearchLimits limits_;
  std::vector<bool> strong_;
  std::vector<Operation> weak_;
  uint64_t steps_tried_ = 0;
};

std::string Explain(absl::string_view key, const KeyHistory& history, const SearchLimits& limits) {
  KeyHistory found = Explanation(history, limits).Find();
  std::stable_sort(found.begin(), found.end(), [](const Operation* a, const Operation* b) {
    return std::tie(a->invoked, a->returned) < std::tie(b->invoked, b->returned);
  });
  std::string text =
      absl::StrCat("key ", PrintableKey(key), ": no order explains ",
                   found.size() == 1 ? "this operation" : "these operations",
                   ", whatever the other ", history.size() - found.size(), " of the key did:\n");
  if (found.size() > size_t{kLinesMax}) {
    absl::StrAppend(&text, "  ... ", found.size() - kLinesMax, " earlier ones\n");
    found.erase(found.begin(), found.end() - kLinesMax);
  }
  for (const Operation* operation : found) {
    absl::StrAppend(&text, "  ", DescribeOperation(*operation), "\n");
  }
  return text;
}

std::string ExplainRecord(absl::string_view key, std::vector<const RecordOperation*> history,
                          const RecordOperation& unexplained) {
  std::erase_if(history,
                [&](const RecordOperation* o) { return o->invoked > *unexplained.returned; });
  std::stable_sort(
      history.begin(), history.end(),
      [](const RecordOperation* a, const RecordOperation* b) { return a->invoked < b->invoked; });
  // A call that consists of several operations gets one line.
  const auto same_call = [](const RecordOperation* a, const RecordOperation* b) {
    return a->invoked == b->invoked && a->text == b->text;
  };
  history.erase(std::unique(history.begin(), history.end(), same_call), history.end());
  std::string text =
      absl::StrCat("key ", PrintableKey(key), ": no order explains the operation marked with *:\n");
  for (auto at = history.begin(); at != history.end(); ++at) {
    const RecordOperation& operation = **at;
    const bool marked = same_call(&operation, &unexplained);
    if (!marked && operation.returned && history.end() - at > kLinesMax) continue;
    absl::StrAppend(&text, marked ? "* [" : "  [", operation.invoked, ", ",
                    operation.returned ? absl::StrCat(*operation.returned) : "?", "]  ",
                    PrintableText(operation.text), "\n");
  }
  return text;
}

// `judge_key` takes a key and its operations, and explains only kNotLinearizable.
template <typename AnyOperation, typename Function>
Judgement JudgeEachKey(const std::vector<AnyOperation>& history, Function judge_key) {
  std::map<absl::string_view, std::vector<const AnyOperation*>> keys;
  for (const AnyOperation& operation : history) keys[operation.key].push_back(&operation);
  Judgement judgement;
  judgement.keys = keys.size();
  for (const auto& [key, of_key] : keys) {
    std::string explanation;
    const Verdict verdict = judge_key(key, of_key, explanation);
    if (verdict == Verdict::kNotLinearizable) {
      judgement.verdict = verdict;
      judgement.explanation = std::move(explanation);
      return judgement;
    }
    if (verdict == Verdict::kUndecided) {
      judgement.verdict = verdict;
      absl::StrAppend(&judgement.explanation, "key ", PrintableKey(key), ": undecided: its ",
                      of_key.size(), " operations have too many possible orders\n");
    }
  }
  return judgement;
}

}  // namespace

Judgement JudgeHistory(const std::vector<Operation>& history, const SearchLimits& limits) {
  for (const Operation& operation : history) CHECK_OK(ValidateOperation(operation));
  return JudgeEachKey(
      history, [&](absl::string_view key, const KeyHistory& of_key, std::string& explanation) {
        const Verdict verdict = KeySearch(RegisterModel(of_key), limits).Run();
        if (verdict == Verdict::kNotLinearizable) explanation = Explain(key, of_key, limits);
        return verdict;
      });
}

Judgement JudgeRecordHistory(const std::vector<RecordOperation>& history,
                             const SearchLimits& limits) {
  return JudgeEachKey(
      history, [&](absl::string_view key, const std::vector<const RecordOperation*>& of_key,
                   std::string& explanation) {
        KeySearch search(RecordModel{of_key}, limits);
        const Verdict verdict = search.Run();
        if (verdict == Verdict::kNotLinearizable) {
          explanation = ExplainRecord(key, of_key, *of_key[search.unexplained_step()]);
        }
        return verdict;
      });
}

}  // namespace ballast::testing
