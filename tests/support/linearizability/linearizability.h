// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "tests/support/linearizability/key_search.h"
#include "tests/support/linearizability/operation.h"
#include "tests/support/linearizability/record_steps.h"

namespace ballast::testing {

struct Judgement {
  Verdict verdict = Verdict::kLinearizable;
  // Lines for people. Not linearizable: a key and a few of its operations that no order explains.
  // Undecided: the key whose search came to its limits.
  std::string explanation;
  size_t keys = 0;

  bool linearizable() const { return verdict == Verdict::kLinearizable; }
};

// Judges what clients saw of an object store: whether every operation can have taken effect at one
// moment between its invocation and its return, each key being a register that is empty at first
// (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects", 1990). Only
// kLinearizable is a pass; a test must not take kUndecided for one.
//
// A history is linearizable if that of each key is, so keys are judged one by one. The search is
// that of Wing and Gong ("Testing and verifying concurrent objects", 1993) with the memory of
// configurations and the just-in-time order of Lowe ("Testing for linearizability", 2017), level by
// level; key_search.h says what was added.
//
// `history`: in any order; each must pass ValidateOperation (CHECK). `limits` are for each key.
// The same history has the same judgement, to the letter.
Judgement JudgeHistory(const std::vector<Operation>& history, const SearchLimits& limits = {});

// The same for keys that are records of several fields, each empty at first. The explanation is
// the first operation that no order explains, with the last ones invoked before it returned.
Judgement JudgeRecordHistory(const std::vector<RecordOperation>& history,
                             const SearchLimits& limits = {});

}  // namespace ballast::testing
