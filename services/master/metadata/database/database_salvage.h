// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/database/object_database.h"

namespace ballast::master {

// As for store::RocksOpener: between the listing entries and the records. Of two, one stays intact and
// bounds the gap.
inline constexpr absl::string_view kSpacerKeys = "op";

struct SalvageLosses {
  ObjectDatabase::LostValues values;
  std::set<TableId> auxiliary_tables;  // that lack records
  std::map<ShardId, EntryLosses> entries;
};

bool IsInGap(const std::vector<store::Gap>& gaps, absl::string_view key);

// Rebuilds what `tables` had in the gaps of a salvaged store
// (services/master/FORMATS.md, "Salvage"). Afterwards every object and version is as
// it was in `damaged`, except for the result. After an error the salvaged store must be discarded.
absl::StatusOr<SalvageLosses> FillGaps(store::OrderedStore& damaged,
                                       const store::Salvaged& salvaged,
                                       const std::vector<ObjectDatabase::OwnedTable>& tables);

}  // namespace ballast::master
