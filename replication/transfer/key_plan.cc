// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/key_plan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ballast::s3::importer {
namespace {

using Identity = std::tuple<int64_t, bool, uint64_t, absl::string_view>;

Identity IdentityOf(const Entry& entry, int64_t unix_ms) {
  return {unix_ms, entry.is_marker, entry.size_bytes,
          entry.origin_etag.has_value() ? *entry.origin_etag : entry.etag};
}

// For each source entry, its copy in the destination. Equal entries are paired in order.
std::vector<std::optional<size_t>> FindCopies(const History& source, const History& destination) {
  std::multimap<Identity, size_t> unpaired;
  for (size_t i = 0; i < destination.size(); ++i) {
    unpaired.emplace(IdentityOf(destination[i], destination[i].modified_unix_ms), i);
  }
  std::vector<std::optional<size_t>> copies(source.size());
  // Listings of unversioned buckets may have whole seconds, so null versions get a second try.
  for (const bool whole_seconds : {false, true}) {
    for (size_t i = 0; i < source.size(); ++i) {
      if (copies[i].has_value() || (whole_seconds && !source[i].is_null())) continue;
      const int64_t time = source[i].modified_unix_ms;
      const Identity identity = IdentityOf(source[i], whole_seconds ? time - time % 1000 : time);
      const auto found = unpaired.lower_bound(identity);
      if (found == unpaired.end() || found->first != identity) continue;
      copies[i] = found->second;
      unpaired.erase(found);
    }
  }
  return copies;
}

bool IsForeignVersion(const Entry& entry) {
  return !entry.is_marker && !entry.origin_etag.has_value();
}

bool CanWriteNow(const Entry& entry, bool is_newest, const PlanOptions& options) {
  if (options.now == Versioning::kOff) return entry.is_null() && !entry.is_marker;
  if (options.now == Versioning::kSuspended) return entry.is_null();
  return !(entry.is_null() && is_newest && options.at_end == Versioning::kSuspended);
}

absl::string_view FindConflict(const History& source, const History& destination,
                               const KeyPlan& plan, const PlanOptions& options) {
  const bool writes = !plan.copy.empty() || !plan.deferred.empty();
  if (!plan.extra.empty() && plan.extra.back() + 1 == destination.size()) {
    const Entry& current = destination.back();
    if (writes && IsForeignVersion(current)) {
      return "the destination has an object of this name that was not imported";
    }
    // A marker has no origin. Only a later write in the source outranks it.
    if (current.is_marker && !source.back().is_marker &&
        (!writes || current.modified_unix_ms > source.back().modified_unix_ms)) {
      return "a delete marker that the source does not have hides it in the destination";
    }
  }
  if (plan.copy.empty() || options.now == Versioning::kEnabled) return "";
  for (size_t i = 0; i < destination.size(); ++i) {
    const Entry& entry = destination[i];
    if (entry.is_null() && !entry.is_marker &&
        (IsForeignVersion(entry) || !std::binary_search(plan.extra.begin(), plan.extra.end(), i))) {
      return "it would replace another null version in the destination";
    }
  }
  return "";
}

}  // namespace

std::string OriginOf(const Entry& source) {
  return absl::StrCat(source.modified_unix_ms, " ", source.etag);
}

void ApplyOrigin(absl::string_view origin, Entry& entry) {
  const std::pair<absl::string_view, absl::string_view> fields =
      absl::StrSplit(origin, absl::MaxSplits(' ', 1));
  int64_t unix_ms = 0;
  if (!absl::SimpleAtoi(fields.first, &unix_ms)) return;
  if (entry.modified_unix_ms != unix_ms && entry.modified_unix_ms != unix_ms - unix_ms % 1000) {
    return;
  }
  entry.modified_unix_ms = unix_ms;
  entry.origin_etag = std::string(fields.second);
}

KeyPlan PlanKey(const History& source, const History& destination, const PlanOptions& options) {
  std::vector<std::optional<size_t>> copies = FindCopies(source, destination);
  // Another tool may have copied the object, with a new modification time.
  if (source.size() == 1 && destination.size() == 1 && IsForeignVersion(destination[0]) &&
      !source[0].is_marker && !source[0].etag.empty() && source[0].etag == destination[0].etag &&
      source[0].size_bytes == destination[0].size_bytes) {
    copies[0] = 0;
  }
  KeyPlan plan;
  std::vector<bool> paired(destination.size());
  for (size_t i = 0; i < source.size(); ++i) {
    if (!copies[i].has_value()) continue;
    plan.present.emplace_back(i, *copies[i]);
    paired[*copies[i]] = true;
  }
  for (size_t i = 0; i < destination.size(); ++i) {
    if (!paired[i]) plan.extra.push_back(i);
  }
  for (size_t i = 0; i < source.size(); ++i) {
    if (copies[i].has_value()) continue;
    if (!plan.present.empty() && i < plan.present.back().first) {
      plan.too_old.push_back(i);
    } else if (plan.deferred.empty() && CanWriteNow(source[i], i + 1 == source.size(), options)) {
      plan.copy.push_back(i);
    } else {
      plan.deferred.push_back(i);
    }
  }
  if (!source.empty())
    plan.conflict = std::string(FindConflict(source, destination, plan, options));
  if (!plan.conflict.empty()) {
    plan.copy.clear();
    plan.deferred.clear();
  }
  return plan;
}

}  // namespace ballast::s3::importer
