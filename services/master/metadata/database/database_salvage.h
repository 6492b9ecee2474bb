// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/store/ordered_store.h"
#include "services/master/metadata/database/object_database.h"
#include "services/master/metadata/objects/object_record.h"

namespace ballast::master {

// The objects that stand for entries which a salvage could not rebuild
// (services/master/FORMATS.md, "Lost entries").

// An object whose value is lost, and whose attributes are unknown. Its generation need not be unique.
ObjectFacts Placeholder(absl::string_view key, Generation generation, uint64_t unix_ms);
// For what has replaced `older`.
ObjectFacts PlaceholderFor(const ObjectRecord& older);
bool IsPlaceholder(const ObjectRecord& entry);

// Keys that record a loss are one of these, and a number that puts them into their shard.
inline constexpr absl::string_view kLostChunksPrefix = ".ballast/lost/chunks.";
inline constexpr absl::string_view kOutdatedPrefix = ".ballast/lost/outdated.";
std::string UnnamedPrefix(absl::string_view bucket, uint64_t entries);

// Sums up such keys of all shards, for people.
class LossSummary {
 public:
  // False for other keys.
  bool Add(absl::string_view key);
  uint64_t count() const;
  std::vector<std::string> Describe() const;

 private:
  std::map<std::string, uint64_t> unnamed_;  // by bucket
  bool outdated_ = false;
};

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
