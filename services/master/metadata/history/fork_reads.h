// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/key_ranges.h"
#include "protos/errors.pb.h"
#include "protos/master_service.pb.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/objects/version_reads.h"

namespace ballast::master {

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
