// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "common/base/varint_codec.h"
#include "services/master/metadata/object_record.h"

namespace ballast::master {

// What a table holds of one bucket.
struct TableUsage {
  uint64_t records = 0;  // with the markers
  uint64_t markers = 0;
  uint64_t bytes = 0;
};

// Sums over the records of a table, which stay in memory wherever the records are.
struct TableCounts {
  // `change` is 1 or -1.
  void Add(const ObjectRecord& record, int change);

  void Write(VarintWriter& out) const;
  static TableCounts Read(VarintReader& in);

  uint64_t records = 0;
  // Objects that are not inline, by source and wanted replicas; no count is 0.
  std::map<std::pair<ReplicaSource, uint32_t>, uint64_t> chunked;
  absl::flat_hash_map<std::string, TableUsage> usage;  // by bucket; none is empty
  TableUsage bucketed;                                 // the sum of `usage`
};

}  // namespace ballast::master
