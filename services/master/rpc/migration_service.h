// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/raft/log/log_rpcs.h"
#include "protos/internal/migration_service.grpc.pb.h"
#include "services/master/leader/member.h"

namespace ballast::master {

// The Migration RPCs: other groups fetch shards from the leader.
//
// Concurrency: methods on gRPC's threads. Lifetime: as MasterService.
class MigrationService final : public v1::Migration::CallbackService {
 public:
  MigrationService(Member& member, LogRpcs::Facts facts);

  grpc::ServerUnaryReactor* FetchShard(grpc::CallbackServerContext* context,
                                       const v1::FetchShardRequest* request,
                                       v1::FetchShardResponse* response) override;
  grpc::ServerUnaryReactor* FetchCommands(grpc::CallbackServerContext* context,
                                          const v1::FetchCommandsRequest* request,
                                          v1::FetchCommandsResponse* response) override;
  grpc::ServerUnaryReactor* ReleaseShard(grpc::CallbackServerContext* context,
                                         const v1::ReleaseShardRequest* request,
                                         v1::ReleaseShardResponse* response) override;

 private:
  // ask(sender, done) at the leader; done(status or response) answers.
  template <typename Request, typename Response, typename Ask>
  grpc::ServerUnaryReactor* AskSender(grpc::CallbackServerContext* context, const Request* request,
                                      Response* response, Ask ask);

  Member& member_;
  LogRpcs rpcs_;
};

}  // namespace ballast::master
