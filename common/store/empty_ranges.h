// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace ballast::store {

// Ranges of a store that are known to hold no key, so that cursors can jump over erased keys instead of
// skipping them one by one until a compaction removes them.
//
// A cursor reads a past moment, so what it finds is only a candidate. That is confirmed by a cursor that
// was created later, if no key was put into it in between. Concurrency: none.
class EmptyRanges {
 public:
  void OnPut(absl::string_view key);
  // A cursor has found no key in [from, to). `at_creation`: a copy of this as of the cursor's moment.
  void OnEmpty(absl::string_view from, absl::string_view to, const EmptyRanges& at_creation);

  // The least key from `key` on that may exist. A view of `key`, or valid until the next change.
  absl::string_view Skip(absl::string_view key) const;

 private:
  struct Range {
    uint64_t id = 0;
    std::string from;
    std::string to;
    bool confirmed = false;
  };

  std::vector<Range> ranges_;  // oldest first; they may overlap
  uint64_t last_id_ = 0;
};

}  // namespace ballast::store
