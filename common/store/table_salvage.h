// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/store/ordered_store.h"
#include "common/store/table_directory.h"

// Reads the data blocks of a RocksDB table in sequence. RocksDB's own reader stops at the first
// damaged block, and reads nothing if the index or the footer is damaged.

namespace ballast::store {

struct LiveTable {
  std::shared_ptr<Table> table;
  std::string first_key;
  std::string last_key;
};

// Whether the table matches its checksum, if necessary after a repair from another copy.
absl::StatusOr<bool> IsIntactOrRepaired(const Table& table);

// Repeats the writes of the intact blocks in `target`, and adds the rest to `gaps`.
absl::Status CopyIntactBlocks(const LiveTable& source, OrderedStore& target,
                              std::vector<Gap>& gaps);

}  // namespace ballast::store
