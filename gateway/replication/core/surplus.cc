// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/surplus.h"

#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "gateway/replication/core/source_entry.h"

namespace ballast::replication {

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

}  // namespace ballast::replication
