// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/history.pb.h"
#include "protos/master_service.pb.h"

namespace ballast::s3 {

// What brings one key back to its earlier state.
struct RewindStep {
  enum class Kind {
    kUnchanged,
    kRestore,   // copy `version` to the key
    kDelete,    // add a delete marker, or delete the object of an unversioned bucket
    kLost,      // the entry of that time has been deleted permanently
    kUndelete,  // restore the deleted entry `version`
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

// The same for an unversioned bucket. For each key it takes the object, if there is one, and then the deleted
// entries, newest first. These must include all that were removed after the time. Pure.
class UnversionedRewindPlanner {
 public:
  explicit UnversionedRewindPlanner(uint64_t to_unix_ms) : to_unix_ms_(to_unix_ms) {}

  void AddEntry(const v1::ObjectInfo& object) { current_ = object; }
  void AddDeleted(const v1::DeletedEntry& deleted);
  // Returns the step of the key, and begins the next.
  RewindStep Finish(const std::string& key);

 private:
  const uint64_t to_unix_ms_;
  std::optional<v1::ObjectInfo> current_;
  std::optional<v1::DeletedEntry> first_removed_;  // after the time
};

// The step from a key's newest entry to the version `then`. Null: the key had no object.
RewindStep PlanRewindTo(const v1::ObjectInfo& newest, const v1::ObjectInfo* then);

// "2026-12-24T18:00:00Z" or with an offset; the same without a zone, or a date alone, in `zone`; or a
// time before `now` such as "90m" or "2d". INVALID_ARGUMENT, also for a time in the future.
absl::StatusOr<absl::Time> ParseRewindTime(absl::string_view text, absl::Time now,
                                           absl::TimeZone zone, absl::string_view flag = "--to");

}  // namespace ballast::s3
