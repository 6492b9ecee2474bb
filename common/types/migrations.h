// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"

// Everything that converts what earlier releases have stored (docs/operations/upgrading.md). A migration
// recognizes its old form in the data, so nothing records that it has run. It may be interrupted at any
// step, and does nothing to data in today's form.

namespace ballast {

// The numbers appear in logs, so a released one is never changed or reused.
enum class MigrationId : uint32_t {
  kObjectsIntoDatabase = 1,
  kChunksIntoContainers = 2,
  kUnlabelledStripes = 3,
  kRootKeyRecord = 4,
  kDuplicateReservedValues = 5,
  kInlineRecords = 6,
  kSkippedDataRecord = 7,
  kStoredEvents = 8,
  kSharedRules = 9,
  kMemberFormat = 10,
};

enum class MigrationRunner {
  kLocalFiles,  // each program for its own directory, from its start on
  kLeader,      // the leader of a master group, through its log
  kRecords,     // a client of the serving store, for the store's own records
};

struct Migration {
  MigrationId id;
  MigrationRunner runner;
  absl::string_view from;  // the format, level or release that wrote the old form
  absl::string_view what;
};

inline constexpr Migration kMigrations[] = {
    {MigrationId::kObjectsIntoDatabase, MigrationRunner::kLocalFiles, "levels 0 to 3, or a backup",
     "objects in snapshot images move into the database"},
    {MigrationId::kChunksIntoContainers, MigrationRunner::kLocalFiles, "chunk server format 1",
     "small chunk files move into containers"},
    {MigrationId::kUnlabelledStripes, MigrationRunner::kLeader, "levels 5 and 6",
     "restored metadata adopts stripes that have no labels"},
    {MigrationId::kRootKeyRecord, MigrationRunner::kRecords, "release 0.3",
     "a record names the root key"},
    {MigrationId::kDuplicateReservedValues, MigrationRunner::kLocalFiles, "levels 4 to 10",
     "the database stores the store's own records twice"},
    {MigrationId::kInlineRecords, MigrationRunner::kRecords, "levels 0 to 10",
     "the store's own records move from chunks into the metadata"},
    {MigrationId::kSkippedDataRecord, MigrationRunner::kRecords, "release 1.0",
     "a record lists what the conversion from MinIO has skipped"},
    {MigrationId::kStoredEvents, MigrationRunner::kLeader, "levels 6 to 11",
     "queued events move from memory into the database"},
    {MigrationId::kSharedRules, MigrationRunner::kLeader, "levels 3 to 12",
     "bucket rules are stored once for a group"},
    {MigrationId::kMemberFormat, MigrationRunner::kLocalFiles, "member format 1",
     "the directory of a master or controller gets format 3"},
};

// Those of one runner, in the order in which it runs them.
std::vector<MigrationId> MigrationsOf(MigrationRunner runner);

// Log `migration.running` and `migration.finished` with the entry of the list, and `detail`, which says
// where and how far. Only for a migration that has found something to convert. Thread-safe.
void LogMigrationRunning(MigrationId id, absl::string_view detail = "");
void LogMigrationFinished(MigrationId id, absl::string_view detail = "");

}  // namespace ballast
