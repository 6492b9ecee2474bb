// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/history.pb.h"
#include "protos/master_service.pb.h"
#include "protos/object_info.pb.h"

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

struct UndeleteOptions {
  uint64_t since_unix_ms = 0;  // what was deleted earlier stays deleted
  // Likewise for a key that was already behind a delete marker when all its entries were removed.
  uint64_t purged_since_unix_ms = 0;
  std::optional<uint64_t> generation =
      std::nullopt;  // this deleted entry, whatever the other options say
  bool overwrite = false;
  bool expired = false;  // also what lifecycle rules removed
  // Of a key that has lost them all. With since_unix_ms, also the markers from before that time.
  bool all_versions = false;
  bool keeps_markers = false;  // a hidden version is copied instead
};

// What brings one key back.
struct UndeleteStep {
  enum class Kind {
    kNone,           // nothing was deleted that the options select
    kDone,           // it has been restored before
    kOccupied,       // the key has another object now
    kRestore,        // restore the deleted `entries`
    kRemoveMarkers,  // remove `markers`, which hide the one entry
    kCopy,           // copy the one entry, which is behind a marker
  };
  Kind kind = Kind::kNone;
  std::string key;
  bool has_deleted = false;         // something of this key is deleted, replaced or hidden
  uint64_t current_generation = 0;  // of the object that the step expects; 0: none
  uint64_t current_bytes = 0;
  bool stays_deleted = false;                // it had an object, and has none after the step
  std::vector<v1::ObjectInfo> entries = {};  // oldest first
  std::vector<v1::ObjectInfo> markers = {};  // oldest first
};

// Decides how to undelete keys. For each it takes the key's entries and then its deleted entries, both newest
// first. A step that was made, or begun, is not planned again. Pure.
class UndeletePlanner {
 public:
  explicit UndeletePlanner(const UndeleteOptions& options) : options_(options) {}

  void AddEntry(const v1::ObjectInfo& entry);
  void AddDeleted(const v1::DeletedEntry& deleted);
  // Returns the step of the key, and begins the next.
  UndeleteStep Finish(const std::string& key);

 private:
  struct Key {
    std::vector<v1::ObjectInfo> markers;     // above `version`, newest first
    std::optional<v1::ObjectInfo> version;   // the newest that it has
    std::optional<v1::DeletedEntry> wanted;  // the deleted entry that would be restored
    bool has_deleted = false;
    // With all_versions: the deleted ones that are newer than any that was restored, newest first.
    std::vector<v1::ObjectInfo> missing;
    bool is_restored = false;  // its newest entry, as one of those
    std::optional<v1::ObjectInfo>
        purged_marker;  // the oldest that hid `wanted`, and was removed with it
    std::map<uint64_t, v1::ObjectInfo> restored_markers;  // by the generation that they became

    bool exists() const { return markers.empty() && version.has_value(); }
    // 0: it has no entry.
    uint64_t newest_generation() const;
    // Restoring a marker does not change this.
    uint64_t DeletedUnixMs(const v1::ObjectInfo& marker) const;
  };

  bool Selects(const v1::DeletedEntry& deleted) const;
  void PlanExisting(Key& key, UndeleteStep& step) const;
  void PlanAbsent(Key& key, UndeleteStep& step) const;

  const UndeleteOptions options_;
  Key key_;
};

// Finds when the last deletion of a folder or a bucket began. S3 has no request for one, so it is the
// last series of deletions without a pause. Undoing it does not change the result.
//
// For each key it takes the entries and then the deleted entries, both newest first. Pure.
class LastDeletion {
 public:
  // Longer than the pauses of a client that deletes batch after batch, also during an election.
  static constexpr uint64_t kPauseMs = 30'000;

  // Later deletions are ignored.
  explicit LastDeletion(uint64_t until_unix_ms = UINT64_MAX) : until_unix_ms_(until_unix_ms) {}

  void AddEntry(const v1::ObjectInfo& entry);
  void AddDeleted(const v1::DeletedEntry& deleted);
  void FinishKey();

  // None if nothing was deleted.
  std::optional<uint64_t> BeginUnixMs() const;

 private:
  struct Times {
    uint64_t first_unix_ms = UINT64_MAX;
    uint64_t last_unix_ms = 0;
  };

  void Add(uint64_t unix_ms);

  const uint64_t until_unix_ms_;
  std::map<uint64_t, uint64_t> markers_;  // of the key: when they were written, by generation
  std::map<uint64_t, Times> times_;       // by time / kPauseMs
};

}  // namespace ballast::s3
