// SPDX-License-Identifier: Apache-2.0
#include "client/admin/maintenance_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"

namespace ballast::client {
namespace {

// A master answers a page of a deep look after a minute at most.
constexpr absl::Duration kDeepPageTimeout = absl::Seconds(75);

// Of PlanRebalance, StartRebalance or StopRebalance: what each group answers.
template <typename Response, typename Request>
absl::StatusOr<std::vector<v1::RebalanceState>> RebalanceStates(MetadataClient& metadata,
                                                                const Request& request,
                                                                const CallControl& control) {
  ASSIGN_OR_RETURN(const auto answers, metadata.AskGroups<Response>(request, control));
  std::vector<v1::RebalanceState> states;
  for (const auto& [group, response] : answers) {
    if constexpr (requires { response.plan(); }) {
      states.push_back(response.plan());
    } else {
      states.push_back(response.state());
    }
  }
  return states;
}

// Both groups tell of a shard: the receiver knows how far it is, the sender may know for longer.
void AddSide(GroupId teller, const v1::MigrationInfo& told, v1::MigrationInfo& known) {
  const v1::MigrationInfo before = known;
  if (before.config_version() == 0 || teller == GroupId(told.to_group())) {
    known = told;
  }
  known.set_since_ms(std::max(before.since_ms(), told.since_ms()));
  if (known.waiting_for().empty()) {
    known.set_waiting_for(before.waiting_for().empty() ? told.waiting_for() : before.waiting_for());
  }
}

}  // namespace

absl::StatusOr<std::vector<MaintenanceClient::OfGroup>> MaintenanceClient::State(
    uint32_t moves_shown, const CallControl& control) {
  v1::GetMaintenanceRequest request;
  request.set_moves_shown(moves_shown);
  ASSIGN_OR_RETURN(auto answers, metadata_.AskGroups<v1::GetMaintenanceResponse>(request, control));
  std::vector<OfGroup> all;
  for (auto& [group, answer] : answers) {
    all.push_back({group.value(), std::move(answer)});
  }
  return all;
}

absl::StatusOr<std::vector<v1::RebalanceState>> MaintenanceClient::Plan(
    uint32_t moves_shown, const CallControl& control) {
  v1::PlanRebalanceRequest request;
  request.set_moves_shown(moves_shown);
  return RebalanceStates<v1::PlanRebalanceResponse>(metadata_, request, control);
}

absl::StatusOr<std::vector<v1::RebalanceState>> MaintenanceClient::Start(
    const CallControl& control) {
  return RebalanceStates<v1::StartRebalanceResponse>(metadata_, v1::StartRebalanceRequest(),
                                                     control);
}

absl::StatusOr<std::vector<v1::RebalanceState>> MaintenanceClient::Stop(
    const CallControl& control) {
  return RebalanceStates<v1::StopRebalanceResponse>(metadata_, v1::StopRebalanceRequest(), control);
}

absl::Status MaintenanceClient::RepairAll(const CallControl& control) {
  return metadata_
      .AskGroups<v1::ReleaseLossBreakerResponse>(v1::ReleaseLossBreakerRequest(), control)
      .status();
}

absl::StatusOr<v1::ListCopiesResponse> MaintenanceClient::Copies(uint32_t ended_max,
                                                                 const CallControl& control) {
  v1::ListCopiesRequest request;
  request.set_ended_max(ended_max);
  ASSIGN_OR_RETURN(const auto answers,
                   metadata_.AskGroups<v1::ListCopiesResponse>(request, control));
  v1::ListCopiesResponse all;
  for (const auto& [group, answer] : answers) {
    all.mutable_copies()->MergeFrom(answer.copies());
  }
  return all;
}

absl::StatusOr<MaintenanceClient::ShardMigrations> MaintenanceClient::Migrations(
    absl::Duration patience, Cancellation* cancel) {
  ASSIGN_OR_RETURN(const std::vector<GroupId> groups, metadata_.routing().Groups());
  ShardMigrations all;
  std::map<std::pair<uint32_t, uint64_t>, v1::MigrationInfo> known;  // by shard and configuration
  for (const GroupId group : groups) {
    const auto answer = metadata_.Ask<v1::ListMigrationsResponse>(
        group, v1::ListMigrationsRequest(), {cancel, RetryLimits{.total = patience}, patience});
    if (!answer.ok()) {
      all.silent[group] = answer.status();
      continue;
    }
    for (const v1::MigrationInfo& told : answer->migrations()) {
      AddSide(group, told, known[{told.shard(), told.config_version()}]);
    }
  }
  if (all.silent.size() == groups.size()) {
    return all.silent.begin()->second;
  }
  for (auto& [shard, migration] : known) {
    *all.shards.add_migrations() = std::move(migration);
  }
  return all;
}

absl::StatusOr<v1::ExplainResponse> MaintenanceClient::Explain(const v1::ExplainRequest& request,
                                                               const CallControl& control) {
  if (request.what_case() == v1::ExplainRequest::kServerId) {
    return metadata_.AskAnyGroup<v1::ExplainResponse>(request, control);
  }
  ShardId shard = ChunkHandle(request.handle()).shard();
  if (request.what_case() == v1::ExplainRequest::kShard) {
    shard = ShardId(request.shard());
  } else if (request.what_case() == v1::ExplainRequest::kKey) {
    ASSIGN_OR_RETURN(shard, metadata_.ShardOfKey(request.key()));
  }
  auto response = metadata_.Ask<v1::ExplainResponse>(Target(shard), request, control);
  if (!request.has_key() || ReasonOf(response.status()) != v1::REASON_OBJECT_NOT_FOUND)
    return response;
  // The chunks of an object that a fork inherits belong to another shard.
  constexpr int kChunksExplainedMax = 64;
  const auto found = metadata_.GetStoredLayout(request.key(), std::nullopt, control, 0);
  if (!found.ok() || found->object().parent_key().empty()) return response;
  *response.emplace().mutable_object() = found->object();
  response->add_notes("inherited from " + PrintableKey(found->object().parent_key()));
  for (const v1::ChunkInfo& chunk : found->chunks()) {
    if (chunk.position() < request.first_position()) continue;
    if (response->chunks_size() == kChunksExplainedMax) break;
    v1::ExplainRequest of_chunk;
    of_chunk.set_handle(chunk.handle());
    ASSIGN_OR_RETURN(const v1::ExplainResponse one, Explain(of_chunk, control));
    response->mutable_chunks()->MergeFrom(one.chunks());
  }
  return response;
}

absl::StatusOr<uint64_t> MaintenanceClient::Fsck(
    FsckDepth depth, const std::function<void(const v1::FsckResponse&)>& found,
    CallControl control) {
  if (depth == FsckDepth::kDeep) {
    control.rpc_timeout = kDeepPageTimeout;
  }
  uint64_t examined = 0;
  RETURN_IF_ERROR(metadata_.ForEachGroup([&](GroupId group) -> absl::Status {
    v1::FsckRequest request;
    request.set_deep(depth == FsckDepth::kDeep);
    for (bool more = true; more;) {
      ASSIGN_OR_RETURN(const auto page, metadata_.Ask<v1::FsckResponse>(group, request, control));
      examined += page.chunks_examined();
      found(page);
      more = page.more();
      request.set_after_handle(page.next_after());
    }
    return absl::OkStatus();
  }));
  return examined;
}

absl::StatusOr<v1::FreeDoomedResponse> MaintenanceClient::FreeDoomed(const CallControl& control) {
  ASSIGN_OR_RETURN(const auto answers,
                   metadata_.AskGroups<v1::FreeDoomedResponse>(v1::FreeDoomedRequest(), control));
  v1::FreeDoomedResponse all;
  for (const auto& [group, freed] : answers) {
    all.set_chunks(all.chunks() + freed.chunks());
    all.set_bytes(all.bytes() + freed.bytes());
  }
  return all;
}

absl::StatusOr<v1::CheckRemovalResponse> MaintenanceClient::CheckRemoval(
    const std::string& server_id, const CallControl& control) {
  v1::CheckRemovalRequest request;
  request.set_server_id(server_id);
  ASSIGN_OR_RETURN(const auto answers,
                   metadata_.AskGroups<v1::CheckRemovalResponse>(request, control));
  v1::CheckRemovalResponse all;
  for (const auto& [group, check] : answers) {
    all.set_chunks_lost(all.chunks_lost() + check.chunks_lost());
    all.set_chunks_short(all.chunks_short() + check.chunks_short());
    all.set_objects_lost(all.objects_lost() + check.objects_lost());
    all.mutable_keys_lost()->MergeFrom(check.keys_lost());
    all.set_shards_unsettled(all.shards_unsettled() + check.shards_unsettled());
  }
  return all;
}

absl::Status MaintenanceClient::PurgeQuarantined(uint64_t handle, const std::string& server_id,
                                                 const CallControl& control) {
  v1::PurgeQuarantinedRequest request;
  request.set_handle(handle);
  request.set_server_id(server_id);
  return metadata_.Ask<v1::PurgeQuarantinedResponse>(request, control).status();
}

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
