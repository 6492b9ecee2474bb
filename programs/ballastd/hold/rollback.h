// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace ballast::hold {

inline constexpr char kAfterHoldName[] = "after-hold";

// Returns a directory that no process uses to its state at the start of the hold `name`, and discards
// its holds. Newer files are moved to DIRECTORY/after-hold. Durable on return. After a failure or a crash
// the hold is still listed as active, and another call completes the work.
absl::Status RollBack(const std::string& directory, const std::string& name);

// What a start knows about directories that were copied from a running store.
struct CopiedStore {
  std::string rolled_back;  // a note for the operator; empty: they were not
  std::string defect;       // why data may be missing; empty: there is no such reason

  // Requires a defect. `unreadable_objects` is absent while they have not been counted.
  std::string DefectNote(std::optional<uint64_t> unreadable_objects) const;
  // Adds the defect to a failure of the start that it may have caused.
  absl::Status Explain(const absl::Status& failure) const;
};

// Rolls a copy that was made under a hold back to the start of that hold. Another copy of a running store
// loses its chunk indexes, so that the start finds out what is missing. Changes nothing in an original, also
// after a crash, or in directories that a process uses. A hold that was interrupted according to the
// state directory `host` has no valid copy, so files that list it are the moved original.
//   FAILED_PRECONDITION   the operator must say whether this is a copy; or the rollback failed
absl::StatusOr<CopiedStore> PrepareCopiedStore(const std::vector<std::string>& directories,
                                               const std::string& host);

}  // namespace ballast::hold
