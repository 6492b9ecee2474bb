// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "gateway/replication/recovery/format.h"

// Decisions about the inventory and the journal of a bucket. Pure.

namespace ballast::recovery {

using FileSizes = std::map<std::string, uint64_t>;  // by name

std::set<std::string> GenerationsIn(const FileSizes& files);
// The files to replay on the inventory, in order.
std::vector<std::string> JournalOf(const BucketCopy& copy, const FileSizes& files);
// Whether it has an inventory, and every file that it counts exists.
bool HasAllFiles(const BucketCopy& copy, const FileSizes& files);
// `expires`: lifecycle rules change the bucket, which the journal does not show.
bool NeedsInventory(const BucketCopy& copy, const FileSizes& files, bool expires, uint64_t unix_ms);
// Keeps the copies that `current` no longer has for a week, so that a deleted bucket can be restored.
void RetireCopies(const Catalog& previous, uint64_t unix_ms, Catalog& current);
// The files of targets that neither catalog needs.
std::vector<std::string> UnusedFiles(const Catalog& previous, const Catalog& current,
                                     const FileSizes& files);

// What the source had under one key.
struct KeyState {
  using Entries = std::map<uint64_t, v1::ObjectInfo>;  // by generation

  void Add(const v1::ObjectInfo& entry);
  // The inventory may already include the change.
  void Apply(const v1::PendingKey& change);

  Entries live;
  Entries replaced;  // null versions
  Entries deleted;
};

}  // namespace ballast::recovery
