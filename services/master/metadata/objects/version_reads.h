// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/master_machine.h"

// Reads that span the version tables of all served shards. Pure.

namespace ballast::master {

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

}  // namespace ballast::master
