// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/replication/core/key_stores.h"
#include "gateway/replication/core/source_entry.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// The histories of one key in the source and in a versioned destination, and which of their entries correspond.
//
// A version is recognized by its receipt or its origin. A marker has no origin: without a receipt it is recognized
// by its place among the versions, and at a Ballast also by its time.
class RemoteHistory {
 public:
  // `rules` and `stores` outlive it.
  RemoteHistory(const KeyRules& rules, KeyStores& stores) : rules_(rules), stores_(stores) {}
  RemoteHistory(const RemoteHistory&) = delete;
  RemoteHistory& operator=(const RemoteHistory&) = delete;

  // Once. `known` has further receipts: the destination's version ids by generation.
  absl::Status Read(const std::map<uint64_t, std::string>& known);

  // Looks for the replicas of these entries, which are in order.
  absl::Status Search(const std::vector<SourceEntry>& entries);

  // These answer for entries that were searched.
  bool IsInSource(const SourceEntry& entry) const { return SourceHas(entry.generation()); }
  const RemoteEntry* ReplicaOf(const SourceEntry& entry) const;  // null: none
  bool HasNewerThan(const SourceEntry& entry) const;
  // After Search. Described if it is a version; null if there is none.
  const RemoteEntry* newest() const { return remote_.empty() ? nullptr : &remote_.back(); }
  // Whether that is a version which has nothing to do with the source.
  bool NewestIsForeign() const;

  // The version id of the entry that the removal is about, or empty. Returns no entry twice.
  absl::StatusOr<std::string> Take(const v1::PendingKey::Removal& removal);

 private:
  std::optional<size_t> IndexOf(const std::string& version_id, bool is_marker) const;
  void Pair(uint64_t generation, size_t index);
  absl::Status Describe(size_t index);
  // Pairs versions from the newest down, and returns the index after those that are older than `first`.
  absl::StatusOr<size_t> SearchVersions(const SourceEntry& first);
  bool IsCopyByOtherMeans(const SourceEntry& entry, const RemoteEntry& remote) const;
  void SearchMarkers(const std::vector<SourceEntry>& entries, size_t begin);
  // The first unclaimed marker in the range that can be the one with this origin.
  std::optional<size_t> FindMarker(const ReplicaOrigin& origin, size_t begin, size_t end) const;
  // Among the markers directly before `end`, one whose original has left the source.
  std::optional<size_t> FindRemovedMarker(size_t end) const;
  // A marker whose receipt names nothing, with no replica of a version between it and `generation`.
  const SourceEntry* FindAdjacentMarkerWithoutReplica(uint64_t generation) const;
  bool SourceHas(uint64_t generation) const;

  const KeyRules& rules_;
  KeyStores& stores_;
  std::vector<v1::ObjectInfo> objects_;
  std::vector<SourceEntry> source_;  // of `objects_`
  std::vector<RemoteEntry> remote_;
  std::map<std::string, size_t> indexes_;  // of `remote_`, by version id
  std::map<uint64_t, size_t> replicas_;    // indexes of `remote_`, by generation
  std::map<size_t, uint64_t> claims_;      // the reverse
};

}  // namespace ballast::replication
