// SPDX-License-Identifier: Apache-2.0
#include "client/admin/shard_arrival.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "client/admin/maintenance_client.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kLookEvery = absl::Milliseconds(250);
// A group that does not answer at once is left out of the progress.
constexpr absl::Duration kProgressWait = absl::Seconds(1);

std::vector<v1::MigrationInfo> UnderWay(MetadataClient& metadata,
                                        const std::map<uint32_t, v1::MovingShard>& moving,
                                        Cancellation* cancel) {
  std::vector<v1::MigrationInfo> under_way;
  const auto told = MaintenanceClient(metadata).Migrations(kProgressWait, cancel);
  if (told.ok()) {
    for (const v1::MigrationInfo& migration : told->shards.migrations()) {
      const auto shard = moving.find(migration.shard());
      if (shard != moving.end() && shard->second.config_version() == migration.config_version()) {
        under_way.push_back(migration);
      }
    }
  }
  return under_way;
}

}  // namespace

absl::StatusOr<v1::QueryResponse> AwaitArrival(MetadataClient& metadata, const ArrivalWait& wait,
                                               Cancellation* cancel) {
  RetryEnvironment& env = metadata.environment();
  const SteadyTime begin = env.pacer.Now();
  size_t shards = 0;
  while (true) {
    RetryLoop loop(env, {.total = std::min(wait.timeout, RetryLimits().total)}, cancel);
    auto answer = wait.query();
    while (!answer.ok() && loop.Again(answer.status())) {
      answer = wait.query();
    }
    RETURN_IF_ERROR(answer.status());
    std::map<uint32_t, v1::MovingShard> moving;
    for (const v1::MovingShard& shard : answer->moving()) {
      if (wait.concerns(shard)) {
        moving[shard.shard()] = shard;
      }
    }
    if (moving.empty()) {
      return answer;
    }
    shards = std::max(shards, moving.size());
    if (wait.on_progress) {
      wait.on_progress({.shards = shards,
                        .arrived = shards - moving.size(),
                        .under_way = UnderWay(metadata, moving, cancel)});
    }
    const absl::Duration left = wait.timeout - (env.pacer.Now() - begin);
    if (left <= absl::ZeroDuration()) {
      return absl::DeadlineExceededError(
          absl::StrCat(moving.size(), " of ", shards,
                       " shards have not migrated yet; migration continues in the background, see "
                       "'ballast migrations'"));
    }
    env.pacer.Wait(std::min(left, kLookEvery), cancel);
    if (cancel != nullptr && cancel->cancelled()) {
      return absl::CancelledError(
          "shard migration continues in the background; see 'ballast migrations'");
    }
  }
}

}  // namespace ballast::client
