// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/difference_plan.h"

#include <map>

namespace ballast::s3::importer {

Originals FindOriginals(const History& source, const History& destination,
                        Versioning source_versioning) {
  std::map<absl::string_view, size_t> by_id;
  std::optional<size_t> renamed;  // a null version whose copy may have an id
  for (size_t i = 0; i < source.size(); ++i) {
    if (!source[i].obstacle.ok()) continue;
    const bool stays_null =
        by_id.empty() || (i + 1 == source.size() && source_versioning == Versioning::kSuspended);
    if (source[i].is_null() && !stays_null) renamed = i;
    by_id[source[i].version_id] = i;
  }
  Originals originals(destination.size());
  for (size_t i = 0; i < destination.size(); ++i) {
    const Entry& copy = destination[i];
    const auto found = by_id.find(copy.version_id);
    if (found == by_id.end() && !renamed.has_value()) continue;
    const size_t index = found == by_id.end() ? *renamed : found->second;
    const int64_t time = source[index].modified_unix_ms;
    if (copy.is_marker == source[index].is_marker && copy.size_bytes == source[index].size_bytes &&
        (copy.modified_unix_ms == time || copy.modified_unix_ms == time - time % 1000)) {
      originals[i] = index;
    }
  }
  return originals;
}

std::vector<size_t> PlanRemovals(const History& source, const Originals& originals) {
  std::vector<size_t> removals;
  size_t next = 0;
  for (size_t i = 0; i < originals.size(); ++i) {
    while (next < source.size() && !source[next].obstacle.ok()) ++next;
    if (originals[i] == next) {
      ++next;
    } else {
      removals.push_back(i);
    }
  }
  return removals;
}

}  // namespace ballast::s3::importer
