// SPDX-License-Identifier: Apache-2.0
#include "common/types/migrations.h"

#include <cstddef>
#include <iterator>

#include "common/base/log.h"

namespace ballast {
namespace {

constexpr bool AreNumberedInOrder() {
  for (size_t i = 0; i < std::size(kMigrations); ++i) {
    if (static_cast<size_t>(kMigrations[i].id) != i + 1) return false;
  }
  return true;
}
static_assert(AreNumberedInOrder());

void LogMigration(absl::string_view event, MigrationId id, absl::string_view detail) {
  const auto number = static_cast<uint32_t>(id);
  const Migration& migration = kMigrations[number - 1];
  LogProgress(
      event,
      {{"number", number}, {"from", migration.from}, {"what", migration.what}, {"detail", detail}});
}

}  // namespace

std::vector<MigrationId> MigrationsOf(MigrationRunner runner) {
  std::vector<MigrationId> ids;
  for (const Migration& migration : kMigrations) {
    if (migration.runner == runner) ids.push_back(migration.id);
  }
  return ids;
}

void LogMigrationRunning(MigrationId id, absl::string_view detail) {
  LogMigration("migration.running", id, detail);
}

void LogMigrationFinished(MigrationId id, absl::string_view detail) {
  LogMigration("migration.finished", id, detail);
}

}  // namespace ballast
