// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/remote_history.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"

namespace ballast::replication {
namespace {

// Unlike Precedes, it trusts the clocks where the generations do not decide.
bool IsEarlier(const ReplicaOrigin& a, const ReplicaOrigin& b) {
  return a.unix_ms < b.unix_ms || a.Precedes(b);
}

}  // namespace

absl::Status RemoteHistory::Read(const std::map<uint64_t, std::string>& known) {
  // In this order, an entry that has arrived in the listing of the destination is also in the source's.
  ASSIGN_OR_RETURN(remote_, stores_.ListRemote());
  ASSIGN_OR_RETURN(objects_, stores_.ListSource());
  for (size_t i = 0; i < remote_.size(); ++i) indexes_[remote_[i].version_id] = i;
  for (const v1::ObjectInfo& object : objects_) {
    const SourceEntry& entry = source_.emplace_back(object, rules_);
    if (entry.remote_version_id.empty()) continue;
    if (const auto index = IndexOf(entry.remote_version_id, entry.is_marker())) {
      Pair(entry.generation(), *index);
    }
  }
  for (const auto& [generation, id] : known) {
    if (const auto found = indexes_.find(id); found != indexes_.end()) {
      Pair(generation, found->second);
    }
  }
  return absl::OkStatus();
}

std::optional<size_t> RemoteHistory::IndexOf(const std::string& version_id, bool is_marker) const {
  const auto found = indexes_.find(version_id);
  if (found == indexes_.end() || remote_[found->second].is_marker != is_marker) return std::nullopt;
  return found->second;
}

void RemoteHistory::Pair(uint64_t generation, size_t index) {
  replicas_[generation] = index;
  claims_[index] = generation;
}

absl::Status RemoteHistory::Describe(size_t index) {
  RemoteEntry& entry = remote_[index];
  if (entry.is_marker || entry.is_described) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<RemoteEntry> found, stores_.Head(entry.version_id));
  if (!found.has_value()) return absl::AbortedError("the destination changed while it was read");
  found->version_id = entry.version_id;
  entry = *std::move(found);
  return absl::OkStatus();
}

absl::Status RemoteHistory::Search(const std::vector<SourceEntry>& entries) {
  if (remote_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(Describe(remote_.size() - 1));
  for (const SourceEntry& entry : entries) {
    if (entry.is_rewritten) replicas_.erase(entry.generation());
  }
  ASSIGN_OR_RETURN(const size_t begin, SearchVersions(entries.front()));
  SearchMarkers(entries, begin);
  return absl::OkStatus();
}

absl::StatusOr<size_t> RemoteHistory::SearchVersions(const SourceEntry& first) {
  const std::optional<size_t> outdated =
      IndexOf(first.remote_version_id.empty() ? kNullVersionId : first.remote_version_id,
              /*is_marker=*/false);
  for (size_t end = remote_.size(); end > 0; --end) {
    const size_t index = end - 1;
    if (!claims_.contains(index) && !remote_[index].is_marker) {
      RETURN_IF_ERROR(Describe(index));
      const RemoteEntry& remote = remote_[index];
      if (remote.origin.has_value() && remote.origin->Precedes(first.origin)) return end;
      // A damaged replica has the origin too, so only one that is newer than it is its replacement.
      if (first.is_rewritten && first.IsOriginOf(remote) && outdated.has_value() &&
          index <= *outdated) {
        continue;
      }
      const auto original = std::find_if(source_.rbegin(), source_.rend(), [&](const auto& entry) {
        return !replicas_.contains(entry.generation()) &&
               ((entry.IsOriginOf(remote) && !entry.Contradicts(remote)) ||
                IsCopyByOtherMeans(entry, remote));
      });
      if (original != source_.rend()) Pair(original->generation(), index);
    }
    const auto claim = claims_.find(index);
    if (claim != claims_.end() && claim->second < first.generation()) return end;
  }
  return 0;
}

// Either the source has imported it from the destination, or another tool has copied the source's only version.
bool RemoteHistory::IsCopyByOtherMeans(const SourceEntry& entry, const RemoteEntry& remote) const {
  // The receipt of a null version ends with the next write, which would then find a foreign object.
  return remote.is_foreign && entry.MayTakeOver(remote, rules_) &&
         entry.object->version_id() != 0 && (source_.size() == 1 || entry.version.is_imported);
}

void RemoteHistory::SearchMarkers(const std::vector<SourceEntry>& entries, size_t begin) {
  bool follows_gap = false;  // an older entry has yet to be sent
  for (const SourceEntry& entry : entries) {
    if (!IsInSource(entry)) continue;
    size_t end = remote_.size();
    for (const auto& [generation, index] : replicas_) {
      if (generation < entry.generation()) begin = std::max(begin, index + 1);
      if (generation > entry.generation()) end = std::min(end, index);
    }
    if (entry.is_marker() && ReplicaOf(entry) == nullptr && !follows_gap) {
      std::optional<size_t> index = FindMarker(entry.origin, begin, end);
      // An attempt that had not fetched a marker's removal may have taken its replica for this one.
      if (!index.has_value() && rules_.remote_id.empty() && HasNewerThan(entry)) {
        index = FindRemovedMarker(begin);
      }
      if (index.has_value()) Pair(entry.generation(), *index);
    }
    follows_gap |= ReplicaOf(entry) == nullptr && !HasNewerThan(entry);
  }
}

std::optional<size_t> RemoteHistory::FindMarker(const ReplicaOrigin& origin, size_t begin,
                                                size_t end) const {
  std::optional<size_t> found;
  for (size_t index = end; index > begin; --index) {
    const RemoteEntry& remote = remote_[index - 1];
    if (remote.origin.has_value() && IsEarlier(*remote.origin, origin)) break;
    if (remote.is_marker && !claims_.contains(index - 1) &&
        (rules_.remote_id.empty() || remote.modified_unix_ms == origin.unix_ms)) {
      found = index - 1;
    }
  }
  return found;
}

std::optional<size_t> RemoteHistory::FindRemovedMarker(size_t end) const {
  for (size_t index = end; index > 0 && remote_[index - 1].is_marker; --index) {
    const auto claim = claims_.find(index - 1);
    if (claim != claims_.end() && !SourceHas(claim->second)) return index - 1;
  }
  return std::nullopt;
}

bool RemoteHistory::SourceHas(uint64_t generation) const {
  return absl::c_any_of(source_,
                        [&](const SourceEntry& one) { return one.generation() == generation; });
}

const RemoteEntry* RemoteHistory::ReplicaOf(const SourceEntry& entry) const {
  const auto found = replicas_.find(entry.generation());
  return found == replicas_.end() ? nullptr : &remote_[found->second];
}

bool RemoteHistory::HasNewerThan(const SourceEntry& entry) const {
  return std::any_of(source_.rbegin(), source_.rend(), [&](const SourceEntry& one) {
    return one.generation() > entry.generation() && replicas_.contains(one.generation());
  });
}

bool RemoteHistory::NewestIsForeign() const {
  const RemoteEntry* const remote = newest();
  return remote != nullptr && !remote->is_marker && remote->is_foreign &&
         !claims_.contains(remote_.size() - 1) && absl::c_none_of(source_, [&](const auto& entry) {
           return entry.MayTakeOver(*remote, rules_);
         });
}

const SourceEntry* RemoteHistory::FindAdjacentMarkerWithoutReplica(uint64_t generation) const {
  for (const SourceEntry& marker : source_) {
    if (!marker.is_marker() || marker.remote_version_id.empty() || ReplicaOf(marker) != nullptr ||
        marker.generation() == generation) {
      continue;
    }
    const uint64_t low = std::min(generation, marker.generation());
    const uint64_t high = std::max(generation, marker.generation());
    const bool is_adjacent =
        std::all_of(replicas_.upper_bound(low), replicas_.lower_bound(high),
                    [&](const auto& replica) { return remote_[replica.second].is_marker; });
    if (is_adjacent) return &marker;
  }
  return nullptr;
}

absl::StatusOr<std::string> RemoteHistory::Take(const v1::PendingKey::Removal& removal) {
  const ReplicaOrigin origin{rules_.source_id, removal.generation(), removal.modified_unix_ms()};
  const std::string id = RemoteVersionIn(removal.remote_version_id());
  std::optional<size_t> found;
  if (!id.empty()) found = IndexOf(id, removal.is_delete_marker());
  // If a marker was removed during an attempt, the next one may have claimed its replica, which then has to stay.
  const bool is_shared =
      found.has_value() && absl::c_any_of(source_, [&](const SourceEntry& entry) {
        return ReplicaOf(entry) == &remote_[*found];
      });
  // Its acknowledgement may have been lost. A late one may also name another of several adjacent markers.
  if (id.empty() || is_shared || (!found.has_value() && removal.is_delete_marker())) {
    found.reset();
    size_t begin = remote_.size();
    size_t end = remote_.size();
    for (; begin > 0; --begin) {
      const auto claim = claims_.find(begin - 1);
      if (claim != claims_.end()) {
        if (claim->second < removal.generation()) break;
        // Adjacent markers are alike, and a newer one may have claimed this one's replica.
        if (claim->second > removal.generation() && !remote_[begin - 1].is_marker) end = begin - 1;
        continue;
      }
      RETURN_IF_ERROR(Describe(begin - 1));
      const std::optional<ReplicaOrigin>& other = remote_[begin - 1].origin;
      if (!other.has_value()) continue;
      if (other->Precedes(origin)) break;
      if (origin.Precedes(*other)) end = begin - 1;
      // The removed entry may have been a replica itself, of whose origin only the time is known.
      const auto is_kept = [&](const SourceEntry& one) { return one.origin.IsSameEntry(*other); };
      if (other->IsSameEntry(origin) ||
          (other->bucket_id != origin.bucket_id && other->unix_ms == origin.unix_ms &&
           !remote_[begin - 1].is_foreign && absl::c_none_of(source_, is_kept))) {
        found = begin - 1;
      }
    }
    if (removal.is_delete_marker()) found = FindMarker(origin, begin, end);
  }
  if (!found.has_value()) return "";
  // An earlier attempt may have removed a neighbor's replica in place of this one, which then replaces it.
  if (removal.is_delete_marker() && rules_.remote_id.empty()) {
    if (const SourceEntry* const neighbor =
            FindAdjacentMarkerWithoutReplica(removal.generation())) {
      Pair(neighbor->generation(), *found);
      return Take(removal);
    }
  }
  RETURN_IF_ERROR(Describe(*found));
  const RemoteEntry& remote = remote_[*found];
  // A destination that was set up again may have given the id to another version.
  if (!remote.is_marker && (remote.is_foreign || !remote.origin.has_value() ||
                            remote.origin->unix_ms != origin.unix_ms)) {
    return "";
  }
  Pair(removal.generation(), *found);
  return remote.version_id;
}

}  // namespace ballast::replication
