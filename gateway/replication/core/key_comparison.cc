// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/key_comparison.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/types/buckets.h"
#include "gateway/replication/core/source_entry.h"
#include "gateway/s3/model/version_ids.h"

namespace ballast::replication {
namespace {

using Kind = KeyDifference::Kind;

// A skipped entry is due if the rules want it by now.
bool IsDue(const SourceEntry& entry, const KeyRules& rules) {
  if (entry.receipt == nullptr) return false;
  // The destination added no marker, because it had nothing to hide.
  if (entry.is_marker() && entry.was_delivered() && entry.remote_version_id.empty() &&
      rules.remote_versioned)
    return false;
  if (entry.was_delivered() || !entry.remote_version_id.empty()) return true;
  return entry.version.selection == Selection::kSend &&
         (!entry.is_marker() || rules.remote_versioned || rules.permanent_deletes);
}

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
  std::map<std::string, const RemoteEntry*> by_id;
  for (const RemoteEntry& entry : remote) by_id[entry.version_id] = &entry;
  KeyDifference difference;
  const RemoteEntry* newest_intact = nullptr;
  for (auto entry = due.rbegin(); entry != due.rend(); ++entry) {
    const RemoteEntry* replica = nullptr;
    if (entry->remote_version_id.empty()) {
      // The null version, or an entry that is at the destination without having been sent there.
      const auto found = std::find_if(remote.rbegin(), remote.rend(), [&](const RemoteEntry& one) {
        return one.is_marker == entry->is_marker() && !entry->Contradicts(one) &&
               (one.version_id == kNullVersionId || one.modified_unix_ms == entry->origin.unix_ms);
      });
      if (found != remote.rend()) replica = &*found;
    } else if (const auto found = by_id.find(entry->remote_version_id); found != by_id.end()) {
      replica = found->second;
    }
    if (replica != nullptr && replica->is_marker == entry->is_marker() &&
        (replica->is_marker || !entry->Contradicts(*replica))) {
      if (newest_intact == nullptr) newest_intact = replica;
      CompareAccess(*entry, *replica, difference);
      continue;
    }
    if (newest_intact == nullptr) difference.resend.push_back(entry->generation());
    difference.has_gap |= newest_intact != nullptr;
    if (difference.kind != Kind::kNone) continue;
    difference.kind = replica == nullptr ? Kind::kMissing : Kind::kDifferent;
    difference.detail = absl::StrCat(
        NameOf(*entry), replica == nullptr ? " is missing" : " has another size or ETag",
        newest_intact == nullptr ? "" : ", and cannot be inserted before the newer ones");
  }
  absl::c_reverse(difference.resend);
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

}  // namespace

KeyDifference CompareKey(const std::vector<v1::ObjectInfo>& source,
                         const std::vector<RemoteEntry>& remote, const KeyRules& rules) {
  std::vector<SourceEntry> due;
  for (const v1::ObjectInfo& object : source) {
    SourceEntry entry(object, rules);
    if (IsDue(entry, rules)) due.push_back(std::move(entry));
  }
  const RemoteEntry* const current =
      remote.empty() || remote.back().is_marker ? nullptr : &remote.back();
  if (due.empty()) {
    if (current == nullptr || !source.empty()) return {};
    return {Kind::kExtra, "the source has no such key"};
  }
  return rules.remote_versioned ? CompareVersioned(due, remote, rules)
                                : CompareUnversioned(due.back(), current);
}

}  // namespace ballast::replication
