// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/object_database.h"

namespace ballast::master {

struct SalvageLosses {
  ObjectDatabase::LostValues values;
  std::set<TableId> auxiliary_tables;  // that lack records
};

// Rebuilds what `tables` had in the gaps of a salvaged store
// (docs/internals/formats/metadata_database.md, "Salvage"). Afterwards every object and version is as
// it was in `damaged`, except for the result. DATA_LOSS if that cannot be proved; the salvaged store
// must then be discarded.
absl::StatusOr<SalvageLosses> FillGaps(store::OrderedStore& damaged,
                                       const store::Salvaged& salvaged,
                                       const std::vector<ObjectDatabase::OwnedTable>& tables);

}  // namespace ballast::master
