// SPDX-License-Identifier: Apache-2.0
#include "services/master/migrations/reserved_values.h"

#include <optional>
#include <string>

#include "common/types/objects/key.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/database/object_database.h"

namespace ballast::master {

size_t DuplicateReservedValues(store::OrderedStore& store) {
  constexpr auto kAccess = store::OrderedStore::Access::kBulk;
  constexpr int kEntriesMax = 20'000;  // the start waits
  if (!store.IsSoleCopy()) return 0;
  const auto spacer = store.Get(kSpacerKeys.substr(0, 1), kAccess);
  if (!spacer.ok() || spacer->has_value()) return 0;
  const std::string prefix = ListingPrefix(TableKind::kObjects, kReservedPrefix);
  const auto cursor = store.NewCursor(EndOfPrefix(prefix), kAccess);
  size_t added = 0;
  cursor->Seek(prefix);
  for (int i = 0; i < kEntriesMax && cursor->valid(); ++i, cursor->Next()) {
    const absl::string_view key = cursor->key();
    const std::optional<std::string> record =
        store.Get(RecordKey(TableOfListingKey(key), PositionOfListingKey(key)), kAccess)
            .value_or(std::nullopt);
    if (!record.has_value() || *record == cursor->value()) continue;
    store.Put(key, *record);
    ++added;
  }
  return added;
}

}  // namespace ballast::master
