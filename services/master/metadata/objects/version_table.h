// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "services/master/metadata/objects/object_table.h"

namespace ballast::master {

// The noncurrent versions and the delete markers of one shard, by key and then newest first. Every
// lookup costs one search, however many entries its key has.
//
// Concurrency: none. Pointers to records stay valid until the next change of the table.
class VersionTable {
 public:
  VersionTable() = default;
  // `database` may be null.
  explicit VersionTable(const std::shared_ptr<ObjectDatabase>& database)
      : records_(database, TableKind::kVersions),
        null_entries_(database, TableKind::kNullVersions) {}

  const ObjectTable& records() const { return records_; }

  // These return null if there is no such entry.
  const ObjectRecord* Find(absl::string_view key, Generation generation) const;
  const ObjectRecord* FindNull(absl::string_view key) const;
  const ObjectRecord* Newest(absl::string_view key) const;

  // The number of the key's entries that satisfy fn(const ObjectRecord&), from the newest up to the
  // first that does not, and at most `limit`.
  template <typename Fn>
  size_t CountLeading(absl::string_view key, size_t limit, Fn&& fn) const {
    size_t count = 0;
    records_.Scan(std::string(key) + '\0', "", [&](const ObjectRecord& entry) {
      return count < limit && fn(entry) && ++count < limit;
    });
    return count;
  }

  // Inserts, or replaces the entry of the same generation. Requires: no other null entry of its key,
  // if it is one.
  void Put(ObjectFacts facts);
  // Requires: a record of this table.
  void Erase(const ObjectRecord& record);
  void SetRule(const ObjectRecord& record, const ReplicaRule& rule);

 private:
  friend class Shard;  // for checkpoints

  ObjectTable records_;
  ObjectTable null_entries_;  // of each, only the key and the generation
};

}  // namespace ballast::master
