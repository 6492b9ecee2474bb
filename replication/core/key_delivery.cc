// SPDX-License-Identifier: Apache-2.0
#include "replication/core/key_delivery.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/history.h"

namespace ballast::replication {
namespace {

// It is not foreign, although neither of the two buckets has written or sent it.
bool IsFromPredecessor(const RemoteEntry& remote, const KeyRules& rules) {
  return !remote.is_foreign && remote.origin.has_value() &&
         !remote.origin->CameFrom(rules.source_id) && remote.origin->bucket_id != rules.remote_id;
}

// The state of one call of DeliverKey.
struct KeyAttempt {
  // The destination's newest entry. It is first assumed to have none if a wrong guess is cheap and harmless.
  absl::StatusOr<std::optional<RemoteEntry>> ReadNewest() {
    if (std::exchange(may_guess, false)) return std::nullopt;
    return stores.Head("");
  }

  // Sends the recorded deletion of an unversioned object.
  absl::Status SendDeletion() {
    ASSIGN_OR_RETURN(const std::optional<RemoteEntry> newest, stores.Head(""));
    // A later version was sent before the source was restored. One from the future was merely postdated.
    if (!newest.has_value() || newest->is_marker || newest->is_foreign ||
        (newest->origin.has_value() &&
         (newest->origin->bucket_id == rules.source_id || IsFromPredecessor(*newest, rules)) &&
         newest->origin->unix_ms > key.deleted_unix_ms() &&
         newest->origin->unix_ms <= rules.now_unix_ms)) {
      return absl::OkStatus();
    }
    // If the destination had a replica of a later write, the source would show that write now.
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> objects, stores.ListSource());
    for (const v1::ObjectInfo& object : objects) {
      if (SourceEntry(object, rules).IsOriginOf(*newest)) return absl::OkStatus();
    }
    if (rules.retains && !rules.remote_versioned) return stores.Retain(*newest);
    return stores.Delete(key.deleted_unix_ms(), *newest);
  }

  // Each takes the first of `entries` out, and the first two acknowledge it.
  void Delivered(const std::string& version_id) {
    Acknowledge(entries.front(), version_id, /*skipped=*/false);
    Gone();
  }

  void Skipped(const std::string& version_id = "") {
    Acknowledge(entries.front(), version_id, /*skipped=*/true);
    Gone();
  }

  void Gone() { entries.erase(entries.begin()); }
  // The same for an entry that the destination has. Its attributes may have changed since it was sent.
  absl::Status Found(const RemoteEntry& replica) {
    const SourceEntry& entry = entries.front();
    if (entry.came_from_remote) {
      if (rules.promoted) RETURN_IF_ERROR(stores.Update(*entry.object, replica.version_id));
      Skipped(replica.version_id);
      return absl::OkStatus();
    }
    if (!entry.is_marker() && !(replica.is_described && replica.is_foreign)) {
      RETURN_IF_ERROR(stores.Update(*entry.object, replica.version_id));
    }
    Delivered(replica.version_id);
    return absl::OkStatus();
  }

  void Acknowledge(const SourceEntry& entry, const std::string& version_id, bool skipped) {
    v1::AcknowledgePendingKeysRequest::Delivery& delivery = *acknowledgement.add_deliveries();
    delivery.set_generation(entry.generation());
    for (const v1::PendingKey::Entry& pending : key.entries()) {
      if (&pending.object() == entry.object) delivery.set_revision(pending.revision());
    }
    delivery.set_skipped(skipped);
    if (version_id.empty()) return;
    delivery.set_remote_version_id(ReceiptText{version_id, rules.remote_id}.Text());
    if (version_id != kNullVersionId) receipts[entry.generation()] = version_id;
  }

  const v1::PendingKey& key;
  const KeyRules& rules;
  KeyStores& stores;
  std::vector<SourceEntry> entries = {};  // that remain to be sent, oldest first
  std::vector<const v1::PendingKey::Removal*> removals = {};  // likewise
  // The destination's version ids by generation, from this attempt and from the removals.
  std::map<uint64_t, std::string> receipts = {};
  bool may_guess = false;
  v1::AcknowledgePendingKeysRequest::Key acknowledgement = {};
};

// Whether the store from whose copy the source was restored wrote `remote` after `entry`. Their
// generations can be those of different stores, so only the times can tell.
bool IsLaterFromPredecessor(const RemoteEntry& remote, const SourceEntry& entry,
                            const KeyRules& rules) {
  if (!IsFromPredecessor(remote, rules) || remote.origin->unix_ms <= entry.origin.unix_ms)
    return false;
  // Neither an imported time nor one in the future says when an object was written.
  return entry.version.origin.has_value() ||
         (!entry.version.is_imported && remote.origin->unix_ms <= rules.now_unix_ms);
}

absl::Status LaterObjectError() {
  return absl::FailedPreconditionError(
      "the destination has a later version that the source no longer has; it is kept until it is "
      "deleted there, or the key is written again");
}

absl::Status ForeignObjectError() {
  absl::Status status = absl::FailedPreconditionError(
      "the destination has an object of this name that somebody else wrote; it is kept until it "
      "is deleted there");
  status.SetPayload(kForeignObjectPayload, absl::Cord());
  return status;
}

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

// Unlike Precedes, it trusts the clocks where the generations do not decide.
bool IsEarlier(const ReplicaOrigin& a, const ReplicaOrigin& b) {
  return a.unix_ms < b.unix_ms || a.Precedes(b);
}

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

constexpr int kConflictsMax = 4;
constexpr uint64_t kGuessedBytesMax = KiB(256);
constexpr uint32_t kPausedRetryMs = 5'000;
constexpr uint32_t kRetryMsMin = 1'000;
constexpr uint32_t kRetryMsMax = 300'000;

constexpr char kPausedPayload[] = "ballast/paused-rule";

absl::Status PausedError() {
  absl::Status status = absl::FailedPreconditionError("its rule is disabled");
  status.SetPayload(kPausedPayload, absl::Cord());
  return status;
}

// Without versioning at the destination, every DELETE destroys data.
bool SendsDeletions(const KeyRules& rules) {
  return rules.deletions == Selection::kSend && (rules.remote_versioned || rules.removes_data());
}

// Fills the attempt's lists, and finishes what needs no comparison. `left` is why something stays pending.
absl::Status Classify(KeyAttempt& attempt, absl::Status& left) {
  const KeyRules& rules = attempt.rules;
  for (const v1::PendingKey::Entry& pending : attempt.key.entries()) {
    SourceEntry entry(pending.object(), rules);
    const bool updates = pending.only_attributes() && entry.was_delivered();
    entry.is_rewritten = !pending.only_attributes() && entry.was_delivered();
    if (entry.version.selection == Selection::kPaused) return PausedError();
    if (updates && rules.remote_versioned && entry.object->version_id() != 0 &&
        !entry.remote_version_id.empty()) {
      RETURN_IF_ERROR(attempt.stores.Update(*entry.object, entry.remote_version_id));
      attempt.Acknowledge(entry, entry.remote_version_id, /*skipped=*/false);
    } else if (entry.is_marker() ? !SendsDeletions(rules)
                                 : entry.version.selection == Selection::kSkip && !updates) {
      attempt.Acknowledge(entry, "", /*skipped=*/true);
    } else if (!entry.version.obstacle.empty()) {
      left.Update(absl::FailedPreconditionError(entry.version.obstacle));  // delays no newer one
    } else {
      attempt.entries.push_back(std::move(entry));
    }
  }
  for (const v1::PendingKey::Removal& removal : attempt.key.removals()) {
    if (rules.deletions == Selection::kPaused) return PausedError();
    const std::string id = RemoteVersionIn(removal.remote_version_id());
    if (!id.empty()) attempt.receipts[removal.generation()] = id;
    const bool was_left_out =
        removal.has_remote_version_id() && removal.remote_version_id().empty();
    if (removal.is_delete_marker() ? (SendsDeletions(rules) && !was_left_out) || !id.empty()
                                   : rules.removes_data()) {
      attempt.removals.push_back(&removal);
    } else {
      attempt.acknowledgement.add_removals(removal.generation());
    }
  }
  return absl::OkStatus();
}

// Only a Ballast is known to refuse the write if the key has any entry, a marker included.
bool MayGuess(const KeyAttempt& attempt) {
  if (attempt.rules.remote_id.empty() || attempt.key.failures() != 0 ||
      attempt.entries.size() != 1 || !attempt.removals.empty()) {
    return false;
  }
  const SourceEntry& entry = attempt.entries.front();
  return !entry.is_marker() && !entry.came_from_remote && entry.receipt == nullptr &&
         entry.object->noncurrent_unix_ms() == 0 && entry.version.size_bytes <= kGuessedBytesMax;
}

// A versioned destination gets every entry, in order.

absl::Status AppendEntries(KeyAttempt& attempt, std::optional<RemoteEntry> newest) {
  while (!attempt.entries.empty()) {
    const SourceEntry& entry = attempt.entries.front();
    const RemoteEntry* const condition = newest.has_value() ? &*newest : nullptr;
    absl::StatusOr<RemoteEntry> written =
        entry.is_marker() ? attempt.stores.AddMarker(*entry.object, condition)
                          : attempt.stores.Put(*entry.object, entry.origin, condition);
    if (absl::IsNotFound(written.status())) {
      attempt.Gone();
      continue;
    }
    ASSIGN_OR_RETURN(newest, std::move(written));
    attempt.Delivered(newest->version_id);
  }
  return absl::OkStatus();
}

// For when the destination's newest entry does not show what it has.
absl::Status CompareAndAppend(KeyAttempt& attempt) {
  RemoteHistory history(attempt.rules, attempt.stores);
  RETURN_IF_ERROR(history.Read(attempt.receipts));
  RETURN_IF_ERROR(history.Search(attempt.entries));
  while (!attempt.entries.empty()) {
    const SourceEntry& entry = attempt.entries.front();
    const RemoteEntry* const replica = history.ReplicaOf(entry);
    if (!history.IsInSource(entry)) {
      attempt.Gone();
    } else if (replica == nullptr) {
      if (!history.HasNewerThan(entry)) break;
      attempt.Skipped();  // versions cannot be inserted
    } else {
      RETURN_IF_ERROR(attempt.Found(*replica));
    }
  }
  if (attempt.entries.empty()) return absl::OkStatus();
  if (history.NewestIsForeign()) return ForeignObjectError();
  const RemoteEntry* const newest = history.newest();
  if (newest != nullptr && IsLaterFromPredecessor(*newest, attempt.entries.back(), attempt.rules)) {
    // An attempt need not have the key's newest entry.
    ASSIGN_OR_RETURN(const auto now, attempt.stores.ListSource());
    if (!now.empty() &&
        IsLaterFromPredecessor(*newest, SourceEntry(now.back(), attempt.rules), attempt.rules))
      return LaterObjectError();
  }
  return AppendEntries(attempt, newest == nullptr ? std::nullopt : std::optional(*newest));
}

absl::Status SendEntries(KeyAttempt& attempt) {
  ASSIGN_OR_RETURN(std::optional<RemoteEntry> newest, attempt.ReadNewest());
  const SourceEntry& first = attempt.entries.front();
  // Entries are sent in order, so none of them is below an older one.
  if (!newest.has_value() || (!newest->is_foreign && newest->origin.has_value() &&
                              newest->origin->Precedes(first.origin))) {
    return AppendEntries(attempt, std::move(newest));
  }
  if (attempt.entries.size() == 1 && !first.is_rewritten && first.IsOriginOf(*newest) &&
      !first.Contradicts(*newest)) {
    return attempt.Found(*newest);
  }
  return CompareAndAppend(attempt);
}

// Sends the first `count`.
absl::Status SendRemovals(KeyAttempt& attempt, size_t count) {
  if (count == 0) return absl::OkStatus();
  RemoteHistory history(attempt.rules, attempt.stores);
  RETURN_IF_ERROR(history.Read(attempt.receipts));
  for (; count > 0; --count) {
    const v1::PendingKey::Removal& removal = *attempt.removals.front();
    ASSIGN_OR_RETURN(const std::string id, history.Take(removal));
    if (!id.empty()) {
      RETURN_IF_ERROR(attempt.rules.retains ? attempt.stores.Retain({.version_id = id})
                                            : attempt.stores.Remove(id));
    }
    attempt.acknowledgement.add_removals(removal.generation());
    attempt.removals.erase(attempt.removals.begin());
  }
  return absl::OkStatus();
}

absl::Status AppendToVersioned(KeyAttempt& attempt) {
  // An undeleted entry gets its kept id only if that is free. A failure, as for a lock, delays no entry.
  const auto frees_id = [&attempt](const v1::PendingKey::Removal* removal) {
    return removal->version_id() != 0 && removal->version_id() != removal->generation() &&
           absl::c_any_of(attempt.entries, [removal](const SourceEntry& entry) {
             return entry.object->version_id() == removal->version_id();
           });
  };
  const auto others = absl::c_stable_partition(attempt.removals, frees_id);
  const absl::Status freed = SendRemovals(attempt, others - attempt.removals.begin());
  if (absl::IsUnavailable(freed) || absl::IsCancelled(freed)) return freed;
  if (!attempt.entries.empty()) RETURN_IF_ERROR(SendEntries(attempt));
  return SendRemovals(attempt, attempt.removals.size());
}

// A destination without versioning gets only the newest entry that is meant for it.
class Replacement {
 public:
  explicit Replacement(KeyAttempt& attempt) : attempt_(attempt) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(remote_, attempt_.ReadNewest());
    RETURN_IF_ERROR(ChooseWanted());
    // Writing an earlier version over it would destroy it.
    if (attempt_.rules.retains && RemoteWasRemoved()) {
      RETURN_IF_ERROR(attempt_.stores.Retain(*remote_));
      ASSIGN_OR_RETURN(remote_, attempt_.ReadNewest());
      if (RemoteWasRemoved()) return absl::AbortedError("the destination did not delete it");
    }
    RETURN_IF_ERROR(Write());
    while (!attempt_.entries.empty()) {
      if (!arrived_ || attempt_.entries.front().generation() != wanted_->generation()) {
        attempt_.Skipped();
      } else if (was_there_) {
        RETURN_IF_ERROR(attempt_.Found(*remote_));
      } else {
        attempt_.Delivered(kNullVersionId);
      }
    }
    for (const auto* removal : std::exchange(attempt_.removals, {})) {
      attempt_.acknowledgement.add_removals(removal->generation());
    }
    return absl::OkStatus();
  }

 private:
  bool IsPending(const SourceEntry& entry) const {
    return absl::c_any_of(attempt_.entries, [&](const SourceEntry& one) {
      return one.generation() == entry.generation();
    });
  }

  absl::Status ChooseWanted() {
    const std::vector<SourceEntry>& entries = attempt_.entries;
    if (attempt_.removals.empty() && !entries.back().is_marker() &&
        entries.back().object->noncurrent_unix_ms() == 0) {
      wanted_ = entries.back();
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(objects_, attempt_.stores.ListSource());
    for (const v1::ObjectInfo& object : objects_) {
      const SourceEntry entry(object, attempt_.rules);
      const bool can_be_sent =
          entry.receipt != nullptr && (!entry.is_marker() || attempt_.rules.removes_data()) &&
          entry.version.selection == Selection::kSend && entry.version.obstacle.empty();
      if (IsPending(entry) || entry.was_delivered() || can_be_sent) wanted_ = entry;
    }
    return absl::OkStatus();
  }

  bool RemoteWasRemoved() const {
    return remote_.has_value() && !remote_->is_foreign && remote_->origin.has_value() &&
           absl::c_any_of(attempt_.removals, [&](const auto* removal) {
             const ReplicaOrigin& origin = *remote_->origin;
             return !removal->is_delete_marker() && removal->modified_unix_ms() == origin.unix_ms &&
                    (origin.bucket_id != attempt_.rules.source_id ||
                     origin.generation == removal->generation());
           });
  }

  // That is in order if the source has a newer entry too. Otherwise the copy must not count as complete.
  absl::Status KeepLaterObject() {
    if (wanted_->receipt != nullptr && !wanted_->is_rewritten) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> now, attempt_.stores.ListSource());
    if (now.empty() || now.back().generation() != wanted_->generation()) return absl::OkStatus();
    return LaterObjectError();
  }

  absl::Status Write() {
    const bool removed = RemoteWasRemoved();
    const bool has_object = remote_.has_value() && !remote_->is_marker;
    if (!wanted_.has_value()) {
      return removed ? attempt_.stores.Delete(remote_->origin->unix_ms, *remote_)
                     : absl::OkStatus();
    }
    // Without a pending entry, only a removal makes an earlier one current again.
    if (!IsPending(*wanted_) && !removed && (has_object || attempt_.removals.empty())) {
      return absl::OkStatus();
    }
    if (has_object) {
      if (wanted_->IsOriginOf(*remote_) && !wanted_->is_rewritten &&
          (wanted_->came_from_remote || !wanted_->Contradicts(*remote_))) {
        arrived_ = was_there_ = true;
        return absl::OkStatus();
      }
      // Equal bytes are written again, so that the next write finds a replica.
      if (remote_->is_foreign && !wanted_->MayTakeOver(*remote_, attempt_.rules))
        return ForeignObjectError();
      if (!removed && remote_->origin.has_value() &&
          (wanted_->origin.Precedes(*remote_->origin) ||
           IsLaterFromPredecessor(*remote_, *wanted_, attempt_.rules))) {
        return KeepLaterObject();
      }
    }
    absl::Status status;
    if (!wanted_->is_marker()) {
      const RemoteEntry* const newest = remote_.has_value() ? &*remote_ : nullptr;
      status = attempt_.stores.Put(*wanted_->object, wanted_->origin, newest).status();
    } else if (has_object) {
      status = attempt_.rules.retains ? attempt_.stores.Retain(*remote_)
                                      : attempt_.stores.Delete(wanted_->origin.unix_ms, *remote_);
    }
    arrived_ = status.ok();
    if (!absl::IsNotFound(status)) return status;
    // An older entry may be the wanted one now.
    std::erase_if(attempt_.entries, [&](const SourceEntry& entry) {
      return entry.generation() == wanted_->generation();
    });
    return absl::AbortedError("the source changed while it was read");
  }

  KeyAttempt& attempt_;
  std::optional<RemoteEntry> remote_;
  std::vector<v1::ObjectInfo> objects_;
  std::optional<SourceEntry> wanted_;
  bool arrived_ = false;    // the destination has `wanted_`
  bool was_there_ = false;  // before this attempt
};

absl::Status ReplaceInUnversioned(KeyAttempt& attempt) {
  if (attempt.entries.empty() && attempt.removals.empty()) return absl::OkStatus();
  return Replacement(attempt).Run();
}

// Sends `entries` and `removals`, and then a deletion. After ABORTED it can be called again.
absl::Status SendAll(KeyAttempt& attempt) {
  const KeyRules& rules = attempt.rules;
  RETURN_IF_ERROR(rules.remote_versioned ? AppendToVersioned(attempt)
                                         : ReplaceInUnversioned(attempt));
  if (attempt.key.deleted_unix_ms() == 0) return absl::OkStatus();
  if (rules.deletions == Selection::kPaused) return PausedError();
  return SendsDeletions(rules) ? attempt.SendDeletion() : absl::OkStatus();
}

std::string ErrorText(const absl::Status& error) {
  std::string text = error.message().empty() ? error.ToString() : PrintableText(error.message());
  size_t end = 0;
  while (end < text.size() && end + 4 <= kPendingErrorBytesMax) {
    end += Utf8CharacterBytes(absl::string_view(text).substr(end));
  }
  text.resize(end);
  return text;
}

}  // namespace

KeyOutcome DeliverKey(const v1::PendingKey& key, const KeyRules& rules, KeyStores& stores) {
  KeyAttempt attempt{key, rules, stores};
  attempt.acknowledgement.set_key(key.key());
  attempt.acknowledgement.set_token(key.token());
  absl::Status left;
  absl::Status error = Classify(attempt, left);
  if (error.ok()) {
    attempt.may_guess = MayGuess(attempt);
    int conflicts = 0;
    do {
      error = SendAll(attempt);
    } while (absl::IsAborted(error) && ++conflicts < kConflictsMax);
  }
  if (error.ok()) error = stores.AbortUpload();  // its id ends with the pending key
  error.Update(left);
  if (!error.ok()) {
    attempt.acknowledgement.set_error(ErrorText(error));
    attempt.acknowledgement.set_retry_after_ms(
        error.GetPayload(kPausedPayload).has_value()
            ? kPausedRetryMs
            : std::min(kRetryMsMin << std::min<uint32_t>(key.failures(), 16), kRetryMsMax));
  }
  return {std::move(attempt.acknowledgement), std::move(error)};
}

}  // namespace ballast::replication
