// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "protos/history.pb.h"
#include "protos/object_info.pb.h"

namespace ballast::s3 {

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

}  // namespace ballast::s3
