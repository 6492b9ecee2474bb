// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/master_service.pb.h"

namespace ballast::s3 {

// What brings one key back to its earlier state.
struct RewindStep {
  enum class Kind {
    kUnchanged,
    kRestore,  // copy `version` to the key
    kDelete,   // add a delete marker
    kLost,     // the entry of that time has been deleted permanently
  };
  Kind kind = Kind::kUnchanged;
  std::string key;
  uint64_t current_generation = 0;  // of the object that the step expects; 0: none
  v1::ObjectInfo version = {};
};

// Decides the steps of a rewind from entries in the order of ListVersions. Memory does not depend on the
// number of versions. Pure.
class RewindPlanner {
 public:
  explicit RewindPlanner(uint64_t to_unix_ms) : to_unix_ms_(to_unix_ms) {}

  // Both return the step of the previous key once all its entries have been added.
  std::optional<RewindStep> Add(const v1::ObjectInfo& entry);
  std::optional<RewindStep> Finish();

 private:
  const uint64_t to_unix_ms_;
  std::optional<v1::ObjectInfo> newest_;
  std::optional<v1::ObjectInfo> then_;  // the newest entry that is not after the time
  uint64_t successor_unix_ms_ = 0;      // the modification time of the entry that was added last
};

// "2026-12-24T18:00:00Z" or with an offset; the same without a zone, or a date alone, in `zone`; or a
// time before `now` such as "90m" or "2d". INVALID_ARGUMENT, also for a time in the future.
absl::StatusOr<absl::Time> ParseRewindTime(absl::string_view text, absl::Time now,
                                           absl::TimeZone zone);

}  // namespace ballast::s3
