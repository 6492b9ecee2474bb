// SPDX-License-Identifier: Apache-2.0
#include "replication/core/check_state.h"

#include <algorithm>
#include <bit>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "catalog/protocol/version_ids.h"
#include "common/base/byte_units.h"
#include "common/base/crc.h"
#include "common/base/printable.h"
#include "common/types/objects/key.h"

namespace ballast::replication {
namespace {

using Kind = KeyDifference::Kind;

constexpr uint32_t kAutomaticRepairsMax = 3;

// A skipped entry is due if the rules want it by now.
bool IsDue(const SourceEntry& entry, const KeyRules& rules) {
  if (entry.receipt == nullptr) return false;
  // The destination added no marker, because it had nothing to hide.
  if (entry.is_marker() && entry.was_delivered() && entry.remote_version_id.empty() &&
      rules.remote_versioned)
    return false;
  if (entry.was_delivered() || !entry.remote_version_id.empty()) return true;
  return entry.version.selection == Selection::kSend &&
         (!entry.is_marker() || rules.remote_versioned || rules.removes_data());
}

std::vector<SourceEntry> DueEntries(const std::vector<v1::ObjectInfo>& source,
                                    const KeyRules& rules) {
  std::vector<SourceEntry> due;
  for (const v1::ObjectInfo& object : source) {
    SourceEntry entry(object, rules);
    if (IsDue(entry, rules)) due.push_back(std::move(entry));
  }
  return due;
}

// Finds replicas in a versioned history, which outlives it.
class ReplicaIndex {
 public:
  explicit ReplicaIndex(const std::vector<RemoteEntry>& remote) : remote_(remote) {
    for (const RemoteEntry& entry : remote) by_id_[entry.version_id] = &entry;
  }

  // Null if there is none.
  const RemoteEntry* Find(const SourceEntry& entry) const {
    if (!entry.remote_version_id.empty()) {
      const auto found = by_id_.find(entry.remote_version_id);
      return found == by_id_.end() ? nullptr : found->second;
    }
    // The null version, or an entry that is at the destination without having been sent there.
    const auto found = std::find_if(remote_.rbegin(), remote_.rend(), [&](const RemoteEntry& one) {
      return one.is_marker == entry.is_marker() && !entry.Contradicts(one) &&
             (one.version_id == kNullVersionId || one.modified_unix_ms == entry.origin.unix_ms);
    });
    return found == remote_.rend() ? nullptr : &*found;
  }

 private:
  const std::vector<RemoteEntry>& remote_;
  std::map<std::string, const RemoteEntry*> by_id_;
};

// The source sent it after `entry`, and has since deleted it by its id or been restored from a backup.
bool IsLaterReplica(const RemoteEntry& remote, const SourceEntry& entry) {
  return remote.is_described && !remote.is_foreign && remote.origin.has_value() &&
         !entry.HasContentOf(remote) &&
         (entry.origin.Precedes(*remote.origin) || entry.origin.unix_ms < remote.origin->unix_ms);
}

constexpr char kLaterVersionText[] =
    "the destination has a later version that the source no longer has, and keeps it";

std::string NameOf(const SourceEntry& entry) {
  const uint64_t id = entry.object->version_id();
  if (id == 0 && !entry.is_marker()) return "the object";
  return absl::StrCat(entry.is_marker() ? "delete marker " : "version ",
                      s3::VersionIdOf(*entry.object));
}

bool IsKnownAsForeign(const RemoteEntry& entry) {
  return !entry.is_marker && entry.is_described && entry.is_foreign;
}

// Delivery never replaces or hides it, so nothing can be repaired.
KeyDifference Overwritten(const RemoteEntry& current) {
  return {Kind::kDifferent, absl::StrCat("somebody else wrote ",
                                         current.version_id == kNullVersionId
                                             ? "the object"
                                             : "the current version " + current.version_id,
                                         " at the destination; delete it there, and verify again")};
}

// A version that is sent again finds its replica, and updates it.
void CompareAccess(const SourceEntry& entry, const RemoteEntry& replica,
                   KeyDifference& difference) {
  const std::optional<std::string>& wanted = entry.version.access;
  if (!wanted.has_value() || !replica.access.has_value() || wanted == replica.access) return;
  if (!entry.came_from_remote && IsKnownAsForeign(replica)) return;
  difference.resend.push_back(entry.generation());
  if (difference.kind != Kind::kNone) return;
  difference.kind = Kind::kDifferent;
  difference.detail = NameOf(entry) + " has another owner or ACL";
}

KeyDifference CompareUnversioned(const SourceEntry& wanted, const RemoteEntry* current) {
  const std::vector<uint64_t> resend = {wanted.generation()};
  if (wanted.is_marker()) {
    if (current == nullptr) return {};
    return {Kind::kExtra, "it is deleted in the source"};
  }
  if (current == nullptr) return {Kind::kMissing, NameOf(wanted) + " is missing", resend};
  if (IsLaterReplica(*current, wanted)) {
    if (wanted.object->version_id() != 0) return {Kind::kExtra, kLaterVersionText};
    return {Kind::kDifferent, absl::StrCat(kLaterVersionText, " until the key is written again")};
  }
  if (!wanted.Contradicts(*current)) {
    KeyDifference difference;
    CompareAccess(wanted, *current, difference);
    return difference;
  }
  if (IsKnownAsForeign(*current)) return Overwritten(*current);
  return {Kind::kDifferent, NameOf(wanted) + " has another size or ETag", resend};
}

KeyDifference CompareVersioned(const std::vector<SourceEntry>& due,
                               const std::vector<RemoteEntry>& remote, const KeyRules& rules) {
  const ReplicaIndex replicas(remote);
  bool appends = false;
  KeyDifference difference;
  const RemoteEntry* newest_intact = nullptr;
  for (auto entry = due.rbegin(); entry != due.rend(); ++entry) {
    const RemoteEntry* const replica = replicas.Find(*entry);
    if (replica != nullptr && replica->is_marker == entry->is_marker() &&
        (replica->is_marker || !entry->Contradicts(*replica))) {
      if (newest_intact == nullptr) newest_intact = replica;
      CompareAccess(*entry, *replica, difference);
      continue;
    }
    if (newest_intact == nullptr) difference.resend.push_back(entry->generation());
    appends |= newest_intact == nullptr;
    difference.has_gap |= newest_intact != nullptr;
    if (difference.kind != Kind::kNone) continue;
    difference.kind = replica == nullptr ? Kind::kMissing : Kind::kDifferent;
    difference.detail = absl::StrCat(
        NameOf(*entry), replica == nullptr ? " is missing" : " has another size or ETag",
        newest_intact == nullptr ? ""
                                 : ", and cannot be inserted before the newer ones; to give it up, "
                                   "delete it in the source");
  }
  absl::c_reverse(difference.resend);
  if (appends && !remote.empty() && newest_intact != &remote.back() &&
      IsLaterReplica(remote.back(), due.back())) {
    return {difference.kind, absl::StrCat(difference.detail, "; ", kLaterVersionText)};
  }
  if (difference.has_gap && !difference.resend.empty()) {
    difference.detail += "; an older entry is also lost, and cannot be inserted";
  }
  if (!remote.empty() && newest_intact != &remote.back() && IsKnownAsForeign(remote.back())) {
    const auto takes_over = [&](const SourceEntry& entry) {
      return entry.MayTakeOver(remote.back(), rules);
    };
    if (difference.resend.empty() || absl::c_none_of(due, takes_over)) {
      return Overwritten(remote.back());
    }
  }
  if (difference.kind != Kind::kNone || newest_intact == &remote.back()) return difference;
  const RemoteEntry& newest = remote.back();
  if (!newest.is_marker) {
    return {Kind::kExtra, absl::StrCat("its current version ", newest.version_id,
                                       " at the destination is not in the source")};
  }
  if (newest_intact->is_marker) return {};
  return {Kind::kDifferent, absl::StrCat("the delete marker ", newest.version_id,
                                         " hides it at the destination; remove that marker there")};
}

constexpr size_t kKnownDetailBytesMax = 400;
constexpr size_t kCursorBytesMax = 1024;

// The next listing finds a missing key again, but the next sample would not find damaged data.
int RankOf(const KnownDifference& known) {
  if (known.repaired) return 0;
  return known.damage.size == 0 ? 1 : 2;
}

constexpr uint64_t kCheckDelayMsMax = 3'600'000;  // before the first pass, and after a failure
constexpr uint64_t kSuspectedDelayMsMax = 60'000;
constexpr uint64_t kRequestsPerSample = 4;  // the others are left for listings
constexpr uint64_t kSampleBytesMin = KiB(4);
constexpr uint64_t kSampleBytesMax = MiB(8);

// A time far in the future is from a wrong clock, and must not suspend the check.
bool HasElapsed(uint64_t since_unix_ms, uint64_t duration_ms, uint64_t now_unix_ms) {
  return std::max(since_unix_ms, now_unix_ms) - std::min(since_unix_ms, now_unix_ms) >= duration_ms;
}

uint64_t Excess(uint64_t value, uint64_t limit) { return value - std::min(value, limit); }

// Counts the blocks of all versions, and starts again after the last.
std::vector<DataRange> BlockAt(const std::vector<DataRange>& versions, uint64_t block_bytes,
                               uint64_t index) {
  uint64_t total = 0;
  for (const DataRange& version : versions) total += CeilDiv(version.size, block_bytes);
  index %= std::max<uint64_t>(total, 1);
  for (const DataRange& version : versions) {
    const uint64_t offset = index * block_bytes;
    if (offset < version.size) {
      return {DataRange{version.generation, offset, std::min(block_bytes, version.size - offset)}};
    }
    index -= CeilDiv(version.size, block_bytes);
  }
  return {};
}

}  // namespace

KeyDifference CompareKey(const std::vector<v1::ObjectInfo>& source,
                         const std::vector<RemoteEntry>& remote, const KeyRules& rules) {
  const std::vector<SourceEntry> due = DueEntries(source, rules);
  const RemoteEntry* const current =
      remote.empty() || remote.back().is_marker ? nullptr : &remote.back();
  if (due.empty()) {
    if (current == nullptr || !source.empty()) return {};
    return {Kind::kExtra, "the source has no such key"};
  }
  return rules.remote_versioned ? CompareVersioned(due, remote, rules)
                                : CompareUnversioned(due.back(), current);
}

KeyDifference CompareUnexpired(const std::vector<v1::ObjectInfo>& source,
                               const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                               const MayHaveExpired& may_have_expired) {
  KeyDifference strict = CompareKey(source, remote, rules);
  if (!strict.is_loss()) return strict;
  std::vector<SourceEntry> due = DueEntries(source, rules);
  const v1::ObjectInfo* const newest = due.back().object;
  const bool is_absent = remote.empty() || remote.back().is_marker;
  if (is_absent && !newest->is_delete_marker() && may_have_expired(*newest, true)) {
    return {source.back().is_delete_marker() ? Kind::kNone : Kind::kExpired};
  }
  if (!rules.remote_versioned) return strict;
  const ReplicaIndex replicas(remote);
  std::erase_if(due, [&](const SourceEntry& entry) {
    const bool was_held = !entry.remote_version_id.empty() ||
                          (entry.was_delivered() && entry.object->version_id() == 0);
    return entry.object != newest && replicas.Find(entry) == nullptr &&
           (!was_held || entry.is_marker() || may_have_expired(*entry.object, false));
  });
  // Stores remove a marker that hides nothing.
  if (is_absent && absl::c_all_of(due, [](const auto& one) { return one.is_marker(); })) return {};
  KeyDifference difference = CompareVersioned(due, remote, rules);
  // An older entry that is not sent now can never be inserted.
  if (!difference.resend.empty()) difference.resend = std::move(strict.resend);
  return difference;
}

void LimitRepairs(const std::vector<v1::ObjectInfo>& source, const KeyRules& rules,
                  KeyDifference& difference) {
  if (difference.resend.empty()) return;
  const auto newest = absl::c_find_if(
      source, [&](const auto& one) { return one.generation() == difference.resend.back(); });
  if (SourceEntry(*newest, rules).receipt->repairs() < kAutomaticRepairsMax) return;
  difference.resend.clear();
  absl::StrAppend(&difference.detail, " after ", kAutomaticRepairsMax,
                  " repairs; look for a lifecycle rule or another writer at the destination");
}

std::vector<ReplicaPair> PairReplicas(const std::vector<v1::ObjectInfo>& source,
                                      const std::vector<RemoteEntry>& remote,
                                      const KeyRules& rules) {
  const std::vector<SourceEntry> due = DueEntries(source, rules);
  const ReplicaIndex replicas(remote);
  std::vector<ReplicaPair> pairs;
  for (auto entry = due.rbegin(); entry != due.rend() && !remote.empty(); ++entry) {
    // An older entry without an id may have been replaced by one of the same size.
    if (entry != due.rbegin() && (!rules.remote_versioned || entry->remote_version_id.empty())) {
      continue;
    }
    const RemoteEntry* const replica =
        rules.remote_versioned ? replicas.Find(*entry) : &remote.back();
    if (replica == nullptr || replica->is_marker || entry->is_marker() ||
        entry->Contradicts(*replica) || IsLaterReplica(*replica, *entry)) {
      continue;
    }
    pairs.push_back({entry->object, replica, entry == due.rbegin() && replica == &remote.back()});
  }
  return pairs;
}

KeyDifference DamageOf(const ReplicaPair& pair, const KeyRules& rules, bool unreadable) {
  const SourceEntry entry(*pair.version, rules);
  KeyDifference difference{
      Kind::kDifferent,
      NameOf(entry) + (unreadable ? " cannot be read at the destination" : " has other content")};
  if (!pair.is_newest) {
    difference.detail +=
        ", and cannot be replaced below the newer ones; to give it up, delete it in the source";
  } else if (entry.came_from_remote || !entry.was_delivered() || !entry.IsOriginOf(*pair.replica)) {
    difference.detail += ", and was not sent from here; delete it there, and verify again";
  } else {
    difference.resend = {entry.generation()};
  }
  return difference;
}

std::vector<RemoteEntry> FindSurplus(const std::vector<v1::ObjectInfo>& source,
                                     const std::vector<RemoteEntry>& remote, const KeyRules& rules,
                                     bool whole_history) {
  if (remote.empty() || rules.deletions != Selection::kSend) return {};
  if (!whole_history) {
    if (remote.back().is_marker || (!source.empty() && !source.back().is_delete_marker()))
      return {};
    return {remote.back()};
  }
  std::set<std::string> ids;
  // An entry can have arrived without a receipt. A Ballast keeps its time.
  std::set<std::pair<bool, uint64_t>> times;
  for (const v1::ObjectInfo& object : source) {
    const SourceEntry entry(object, rules);
    ids.insert(entry.remote_version_id);
    times.emplace(entry.is_marker(), entry.origin.unix_ms);
    times.emplace(entry.is_marker(), object.first_modified_unix_ms());
  }
  std::vector<RemoteEntry> surplus = remote;
  std::erase_if(surplus, [&](const RemoteEntry& entry) {
    return ids.contains(entry.version_id) ||
           times.contains({entry.is_marker, entry.modified_unix_ms});
  });
  // Each side's lifecycle rules add their own marker, and without it the key would return.
  if (!source.empty() && source.back().is_delete_marker() && !surplus.empty() &&
      remote.back().is_marker && surplus.back().version_id == remote.back().version_id) {
    surplus.pop_back();
  }
  absl::c_stable_partition(surplus, [](const RemoteEntry& entry) { return !entry.is_marker; });
  return surplus;
}

void CheckState::Bind(uint64_t target_id) {
  if (std::exchange(target, target_id) == target_id) return;
  running = suspected = false;
  differences.clear();
  last.unnamed_keys = current.unnamed_keys = 0;
  bucket_created.clear();
}

void CheckState::Suspect() {
  if (!std::exchange(suspected, true)) running = false;
}

void CheckState::Resume(uint64_t target_id, uint64_t now_unix_ms) {
  worked_unix_ms = now_unix_ms;
  Bind(target_id);
  if (std::exchange(running, true)) return;
  ++pass;
  cursor.clear();
  current = {};
  started_unix_ms = now_unix_ms;
}

void CheckState::DeferUnreadable(CheckedKey& key) const {
  if (!key.unreadable || key.difference.has_gap || differences.contains(key.name)) return;
  key.difference = {};
  key.unread = true;
}

void CheckState::Add(const CheckedKey& key) {
  if (key.name.size() <= kCursorBytesMax && IsValidUtf8(key.name)) {
    cursor = std::max(cursor, key.name);
  }
  if (!key.in_source) return;
  if (!key.pending) ++current.keys;
  current.read_bytes += key.read_bytes;
  if (key.unread) ++current.unread_keys;
  if (key.repaired()) ++current.repaired_keys;
  if (key.difference.kind == KeyDifference::Kind::kExpired) ++current.expired_keys;
  if (!Remember(key)) ++current.unnamed_keys;
}

bool CheckState::Remember(const CheckedKey& key) {
  const bool differs = key.difference.is_loss();
  if (const auto known = differences.find(key.name); known != differences.end()) {
    known->second.pass = pass;
    if (key.pending || (!differs && key.unread && known->second.damage.size != 0)) return true;
    differences.erase(known);
  }
  const bool is_settled = !differs || key.repaired();
  if (is_settled && key.damage.size == 0) return true;
  differences[key.name] = {PrintableText(key.difference.detail.substr(0, kKnownDetailBytesMax)),
                           key.damage, is_settled, pass};
  if (differences.size() <= kDifferencesMax) return true;
  const auto least = std::min_element(
      differences.rbegin(), differences.rend(),
      [](const auto& a, const auto& b) { return RankOf(a.second) < RankOf(b.second); });
  // A key that this pass has yet to reach is counted then.
  const bool is_counted = !least->second.repaired && least->second.pass == pass;
  differences.erase(std::string(least->first));
  return !is_counted;
}

void CheckState::Finish(uint64_t now_unix_ms) {
  std::erase_if(differences, [this](const auto& one) { return one.second.pass != pass; });
  running = suspected = false;
  cursor.clear();
  last = std::exchange(current, {});
  finished_unix_ms = now_unix_ms;
}

std::vector<DataRange> CheckState::KnownDamage(absl::string_view key,
                                               const std::vector<DataRange>& versions) const {
  const auto known = differences.find(std::string(key));
  if (known == differences.end()) return {};
  const DataRange& damage = known->second.damage;
  const auto has_it = [&](const DataRange& version) {
    return version.generation == damage.generation && damage.offset + damage.size <= version.size;
  };
  if (damage.size == 0 || absl::c_none_of(versions, has_it)) return {};
  return {damage};
}

uint64_t CheckState::DifferingKeys() const {
  return std::max(current.unnamed_keys, last.unnamed_keys) +
         absl::c_count_if(differences, [](const auto& one) { return !one.second.repaired; });
}

CheckUsage AdvanceUsage(const CheckUsage& usage, const s3::CheckBudget& budget,
                        uint64_t now_unix_ms) {
  if (!HasElapsed(usage.since_unix_ms, budget.interval_ms, now_unix_ms)) return usage;
  // The limit keeps a budget that was lowered from suspending the check for long.
  return {now_unix_ms, std::min(Excess(usage.requests, budget.requests), budget.requests),
          std::min(Excess(usage.bytes, budget.bytes), budget.bytes)};
}

bool IsCheckDue(const CheckState& state, const s3::CheckBudget& budget, uint64_t since_unix_ms,
                uint64_t now_unix_ms) {
  if (budget.interval_ms == 0) return false;
  const uint64_t delay_ms =
      std::min(budget.interval_ms, state.suspected ? kSuspectedDelayMsMax : kCheckDelayMsMax);
  if (state.failures > 0) return HasElapsed(state.worked_unix_ms, delay_ms, now_unix_ms);
  if (state.suspected) return true;
  if (state.started_unix_ms == 0) return HasElapsed(since_unix_ms, delay_ms, now_unix_ms);
  return state.running || HasElapsed(state.started_unix_ms, budget.interval_ms, now_unix_ms);
}

std::vector<DataRange> PlanSample(const CheckState& state, const s3::CheckBudget& budget,
                                  const CheckUsage& usage, size_t target_count,
                                  absl::string_view key, const std::vector<DataRange>& versions) {
  if (auto known = state.KnownDamage(key, versions); !known.empty()) return known;
  const uint64_t shares = std::max<uint64_t>(target_count, 1);
  const uint64_t share_bytes = budget.bytes / shares;
  const uint64_t quota = std::max<uint64_t>(
      std::min(budget.requests / kRequestsPerSample / shares, share_bytes / kSampleBytesMin), 1);
  const uint64_t expected_keys = state.last.keys == 0 ? quota : state.last.keys;
  // Beyond the expected keys the sample thins out so fast that it stays near the quota.
  const uint64_t excess = CeilDiv(state.current.keys + 1, std::max(expected_keys, quota));
  const uint64_t stride = CeilDiv(expected_keys, quota) * excess * excess;
  const uint64_t turn = ComputeCrc32c(key).value + state.pass;
  if (turn % std::max<uint64_t>(stride, 1) != 0) return {};
  const uint64_t block_bytes = std::bit_floor(std::clamp<uint64_t>(
      share_bytes / std::min(expected_keys, quota), kSampleBytesMin, kSampleBytesMax));
  std::vector<DataRange> sample =
      BlockAt(versions, block_bytes, turn / std::max<uint64_t>(stride, 1));
  if (!sample.empty() && sample.front().size > Excess(budget.bytes, usage.bytes)) return {};
  return sample;
}

}  // namespace ballast::replication
