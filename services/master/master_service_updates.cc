// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>
#include <vector>

#include "services/master/leader/propose_all.h"
#include "services/master/master_service_calls.h"
#include "services/master/metadata/requests.h"
#include "services/master/reserved_access.h"

// Metadata updates and write epochs.

namespace ballast::master {

grpc::ServerUnaryReactor* MasterService::UpdateMetadata(Context* context,
                                                        const v1::UpdateMetadataRequest* request,
                                                        v1::UpdateMetadataResponse* response) {
  absl::Status checked = Check(*request, machine_.shard_count());
  checked.Update(CheckSettingsKnown());
  checked.Update(CheckMayChange(*context, request->key()));
  return Mutate(
      context, checked,
      [&] { return ToCommand(machine_.ShardOf(request->key()), *request, ContextNow()); },
      [response](const mlog::Result& result) {
        response->set_generation(result.generation());
        response->set_version_id(result.version_id());
        return absl::OkStatus();
      });
}

grpc::ServerUnaryReactor* MasterService::RaiseWriteEpoch(Context* context,
                                                         const v1::RaiseWriteEpochRequest* request,
                                                         v1::RaiseWriteEpochResponse* response) {
  return AsLeader(context, Check(*request), [this, request, response](UnaryAnswer answer) {
    std::vector<mlog::Command> commands;
    std::vector<uint32_t> shards;
    for (uint32_t shard = 0; shard < machine_.shard_count(); ++shard) {
      const Shard* const found = machine_.FindShard(ShardId(shard));
      if (found == nullptr || !found->serving()) continue;
      shards.push_back(shard);
      commands.emplace_back().set_shard(shard);
      commands.back().mutable_raise_write_epoch()->set_epoch(request->epoch());
    }
    ProposeAll(proposer_, std::move(commands),
               [this, response, shards = std::move(shards),
                answer = std::move(answer)](const ProposedResults& results) mutable {
                 for (size_t i = 0; i < results.size(); ++i) {
                   if (!results[i].ok()) return answer.Finish(rpcs_.WithHint(results[i].status()));
                   if (results[i]->code() != 0) continue;  // the shard has just left this group
                   response->add_shards(shards[i]);
                   response->set_previous_epoch_max(
                       std::max(response->previous_epoch_max(), results[i]->write_epoch()));
                 }
                 answer.Finish(absl::OkStatus());
               });
  });
}

}  // namespace ballast::master
