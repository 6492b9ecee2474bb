// SPDX-License-Identifier: Apache-2.0
#include "catalog/records/migrations.h"

#include <string>

#include "catalog/records/envelope.h"
#include "catalog/records/storage.h"
#include "client/object/object_lister.h"
#include "common/base/status_macros.h"
#include "common/types/migrations.h"
#include "common/types/objects/inline_records.h"
#include "common/types/objects/key.h"

namespace ballast::client {
namespace {

absl::Status MigrateRecord(Client& client, const std::string& key, Cancellation* cancel) {
  ASSIGN_OR_RETURN(const StoredRecord stored, FetchRecord(client, key, cancel));
  if (stored.object.is_inline()) return absl::OkStatus();
  PutOptions put;
  put.if_generation_match = stored.object.generation();
  put.cancel = cancel;
  for (const auto& entry : stored.object.metadata())
    put.metadata.emplace_back(entry.name(), entry.value());
  return PutInlineRecord(client, key, stored.bytes, put).status();
}

}  // namespace

void UnguardBucket(nlohmann::json& record) {
  for (const char* field : {"public_read", "quota_bytes"}) {
    while (record.contains(field) && record[field].is_array()) {
      record[field] = nlohmann::json(record[field][0]);
    }
  }
}

absl::StatusOr<size_t> MigrateRecords(Client& client, Cancellation* cancel) {
  ListOptions list;
  list.prefix = std::string(kReservedPrefix);
  list.cancel = cancel;
  ObjectLister lister = client.Lister(list);
  size_t migrated = 0;
  size_t waiting = 0;
  while (true) {
    ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
    for (const v1::ObjectInfo& object : page) {
      if (object.is_inline() || object.size_bytes() > kStoredRecordBytesMax ||
          KindOfRecord(object.key()) == nullptr) {
        continue;
      }
      const absl::Status moved = MigrateRecord(client, object.key(), cancel);
      if (moved.ok() && ++migrated == 1) LogMigrationRunning(MigrationId::kInlineRecords);
      const bool never_fits =
          object.size_bytes() > kInlineRecordBytesMax && absl::IsInvalidArgument(moved);
      if (!moved.ok() && !never_fits) ++waiting;
    }
    if (page.size() < kListPageMax) break;
  }
  if (migrated > 0 && waiting == 0) LogMigrationFinished(MigrationId::kInlineRecords);
  return waiting;
}

}  // namespace ballast::client
