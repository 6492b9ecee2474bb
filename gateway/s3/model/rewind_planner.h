// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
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
  // Of kDelete: the key's first object was written without versioning, so it may have replaced one.
  // The step is right only if every entry that was removed after the time is known.
  bool needs_all_removals = false;
  // Of kDelete: when the key's first known entry was written, if that was after the time; otherwise 0.
  uint64_t first_written_unix_ms = 0;
};

// Decides the steps of a rewind. For each key it takes the entries and then the deleted entries, both newest
// first. Of those that were replaced before the time, it holds only a few numbers. Pure.
class RewindPlanner {
 public:
  explicit RewindPlanner(uint64_t to_unix_ms) : to_unix_ms_(to_unix_ms) {}

  void AddEntry(const v1::ObjectInfo& entry);
  void AddDeleted(const v1::DeletedEntry& deleted);
  // Returns the step of the key, and begins the next.
  RewindStep Finish(const std::string& key);

 private:
  static constexpr uint64_t kNever = UINT64_MAX;

  struct Entry {
    uint64_t written_unix_ms = 0;
    uint64_t newest_until_unix_ms = kNever;
    uint64_t removed_unix_ms = kNever;
    uint64_t restored_generation = 0;
    std::unique_ptr<v1::ObjectInfo> object;  // null if newest_until_unix_ms is not after the time
  };

  Entry& Add(const v1::ObjectInfo& object, uint64_t removed_unix_ms);
  // The key's newest entry at the time, of those that are known. Null: it had none.
  const Entry* FindThen() const;

  const uint64_t to_unix_ms_;
  std::optional<v1::ObjectInfo> newest_;
  std::map<uint64_t, Entry, std::greater<>> entries_;  // by generation
};

// The step from a key's newest entry to the version `then`. Null: the key had no object.
RewindStep PlanRewindTo(const v1::ObjectInfo& newest, const v1::ObjectInfo* then);

// "2026-12-24T18:00:00Z" or with an offset; the same without a zone, or a date alone, in `zone`; or a
// time before `now` such as "90m" or "2d". INVALID_ARGUMENT, also for a time in the future.
absl::StatusOr<absl::Time> ParseRewindTime(absl::string_view text, absl::Time now,
                                           absl::TimeZone zone, absl::string_view flag = "--to");

}  // namespace ballast::s3
