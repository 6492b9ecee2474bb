// SPDX-License-Identifier: Apache-2.0
#include "services/master/rpc/migration_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/types/error.h"

namespace ballast::master {

MigrationService::MigrationService(Member& member, LogRpcs::Facts facts)
    : member_(member),
      rpcs_(member.executor(), std::move(facts), [this] { return member_.proposer().log(); }) {}

template <typename Request, typename Response, typename Ask>
grpc::ServerUnaryReactor* MigrationService::AskSender(grpc::CallbackServerContext* context,
                                                      const Request* request, Response* response,
                                                      Ask ask) {
  return rpcs_.Start(
      context, absl::OkStatus(), rpcs_.NotServing(),
      [this, request, response, ask = std::move(ask)](UnaryAnswer answer) mutable {
        if (member_.leader() == nullptr) {
          answer.Finish(NotLeaderError(rpcs_.LeaderAddress()));
          return;
        }
        const GroupId group = member_.leader()->machine().group();
        if (request->from_group() != 0 && request->from_group() != group.value()) {
          answer.Finish(NotReadyError(
              absl::StrCat("this is group ", group.value(), ", not ", request->from_group()),
              absl::Seconds(1)));
          return;
        }
        ask(member_.leader()->sender,
            [this, response, answer = std::move(answer)](absl::StatusOr<Response> made) mutable {
              if (made.ok()) {
                *response = *std::move(made);
              }
              answer.Finish(made.ok() ? absl::OkStatus() : rpcs_.WithHint(made.status()));
            });
      });
}

grpc::ServerUnaryReactor* MigrationService::FetchShard(grpc::CallbackServerContext* context,
                                                       const v1::FetchShardRequest* request,
                                                       v1::FetchShardResponse* response) {
  return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
    sender.FetchShard(*request, std::move(done));
  });
}

grpc::ServerUnaryReactor* MigrationService::FetchCommands(grpc::CallbackServerContext* context,
                                                          const v1::FetchCommandsRequest* request,
                                                          v1::FetchCommandsResponse* response) {
  return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
    sender.FetchCommands(*request, std::move(done));
  });
}

grpc::ServerUnaryReactor* MigrationService::ReleaseShard(grpc::CallbackServerContext* context,
                                                         const v1::ReleaseShardRequest* request,
                                                         v1::ReleaseShardResponse* response) {
  return AskSender(context, request, response, [request](ShardSender& sender, auto done) {
    sender.ReleaseShard(*request, std::move(done));
  });
}

}  // namespace ballast::master
