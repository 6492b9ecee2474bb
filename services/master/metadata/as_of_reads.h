// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/version_reads.h"

// Reads of a bucket's past (AsOf in protos/versions.proto). Pure. INVALID_ARGUMENT for an unknown snapshot.

namespace ballast::master {

// As MasterMachine::FindVersion.
absl::StatusOr<const ObjectRecord*> FindAsOf(const MasterMachine& machine, absl::string_view key,
                                             std::optional<uint64_t> version_id,
                                             const v1::AsOf& as_of);

// As MasterMachine::PlanPrefetch, for FindAsOf. A FindAsOf that follows at once does not search again.
void PlanPrefetchAsOf(const MasterMachine& machine, absl::string_view key, const v1::AsOf& as_of,
                      std::vector<Prefetch>& plan);

// Whether the records are in a database, and PlanPagesAsOf's reader may run on any thread.
bool HasStoredTables(const MasterMachine& machine);

// The request outlives the reader, and the reader its pages.
PageReader PlanPagesAsOf(const MasterMachine& machine, const v1::ListObjectsRequest& request);

}  // namespace ballast::master
