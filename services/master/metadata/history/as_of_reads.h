// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/key_ranges.h"
#include "protos/errors.pb.h"
#include "protos/history.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/database/stored_listing.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// Reads that span the version tables of all served shards. Pure.

// The object tables, and the version tables that have records.
std::vector<const ObjectTable*> ServedTables(const MasterMachine& machine);

// Up to `limit` entries, which live until the next Apply. Their order is that of ListVersions.
ListPage ListVersions(const MasterMachine& machine, const v1::ListVersionsRequest& request,
                      size_t limit);

using PageReader =
    absl::AnyInvocable<absl::StatusOr<ListPage>(const std::string& after, size_t limit)>;
// The pages of ListVersions as of now, to be read on any thread. Null if the records are in memory.
// The request outlives the reader, and the reader its pages.
PageReader PlanVersionPages(const MasterMachine& machine, const v1::ListVersionsRequest& request);

// In the order of `buckets`.
std::vector<v1::BucketUsage> UsageOf(const MasterMachine& machine,
                                     const std::vector<std::string>& buckets);
// From counters and drafts; it reads no object.
v1::UsageTotals TotalUsage(const MasterMachine& machine);

// Reads of a bucket's past (AsOf in protos/versions.proto). Pure. INVALID_ARGUMENT for an unknown snapshot.

// As MasterMachine::FindVersion.
absl::StatusOr<const ObjectRecord*> FindAsOf(const MasterMachine& machine, absl::string_view key,
                                             std::optional<uint64_t> version_id,
                                             const v1::AsOf& as_of);

// As MasterMachine::PlanPrefetch, for FindAsOf. A FindAsOf that follows at once does not search again.
void PlanPrefetchAsOf(const MasterMachine& machine, absl::string_view key, const v1::AsOf& as_of,
                      std::vector<Prefetch>& plan);

// Whether the records are in a database, and PlanPagesAsOf's reader may run on any thread.
bool HasStoredTables(const MasterMachine& machine);

// Of the served tables. Requires: HasStoredTables.
absl::StatusOr<TableMoments> MomentsOf(const MasterMachine& machine, absl::string_view prefix,
                                       const v1::AsOf& as_of);

// The request outlives the reader, and the reader its pages.
PageReader PlanPagesAsOf(const MasterMachine& machine, const v1::ListObjectsRequest& request);

// The reads of protos/history.proto, over all served shards, without the responses' `shards`. Pure.

void ReadHistory(const MasterMachine& machine, const v1::GetHistoryRequest& request,
                 uint64_t unix_ms, uint64_t default_window_ms, v1::GetHistoryResponse& response);

// Returns the work that fills the response; DATA_LOSS if the database is damaged. With HasStoredTables it may run
// on any thread, and otherwise before the next Apply. Request and response outlive it.
absl::AnyInvocable<absl::Status()> PlanDeletedPage(const MasterMachine& machine,
                                                   const v1::ListDeletedRequest& request,
                                                   v1::ListDeletedResponse& response);

// Reads of what a fork inherits (docs/design/forks.md). Pure. They fail with INHERITED if that is in
// another group.

// Absent unless the key or prefix is within a fork.
std::optional<v1::ForkSource> ForkSourceOf(const MasterMachine& machine, absl::string_view key);

absl::Status InheritedError(const v1::ForkSource& source, uint64_t noncurrent_unix_ms = 0);

struct FoundVersion {
  const ObjectRecord* record = nullptr;
  // If the record is the parent's.
  std::optional<v1::ForkSource> source = std::nullopt;
  uint64_t noncurrent_unix_ms = 0;
};

// As MasterMachine::FindVersion, for any key.
absl::StatusOr<FoundVersion> FindOwnOrInherited(const MasterMachine& machine, absl::string_view key,
                                                std::optional<uint64_t> version_id);
// What that needs besides MasterMachine::PlanPrefetch.
void PlanInheritedPrefetch(const MasterMachine& machine, absl::string_view key,
                           std::vector<Prefetch>& plan);

// Lists forks, and remembers the ranges in which one inherits nothing that is visible.
// Concurrency: that of the machine. The readers may run on any thread.
class ForkListings {
 public:
  // Inherited entries have the parent's keys. The request outlives the reader.
  absl::StatusOr<PageReader> Plan(const MasterMachine& machine, const v1::ForkSource& source,
                                  const v1::ListObjectsRequest& request);

 private:
  struct Hidden {
    uint64_t uncoverings = 0;  // of all shards; the ranges hold while it stays
    std::shared_ptr<KeyRanges> ranges;
    uint64_t last_use = 0;
  };

  std::map<uint64_t, Hidden> by_snapshot_;
  uint64_t uses_ = 0;
};

}  // namespace ballast::master
