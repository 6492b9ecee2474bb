// SPDX-License-Identifier: Apache-2.0
// The masters of group 1, with small values that are kept in their log.
#include "absl/strings/str_cat.h"
#include "bench/metadata/store.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/rpc/peers/shardctl_client.h"
#include "protos/master_service.pb.h"

namespace ballast::bench {
namespace {

struct ClusterFacts {
  std::string id;
  uint32_t shard_count = 0;
};

template <typename Response, typename Request>
Call MasterCall(const ClusterFacts& cluster, const char* method, Request request,
                std::function<absl::Status(const Response&)> check) {
  return MakeStoreCall<Response>(absl::StrCat("/ballast.v1.Master/", method), cluster.id,
                                 std::move(request), std::move(check));
}

// With a session on every shard.
class BallastUser final : public StoreUser {
 public:
  BallastUser(const ClusterFacts& cluster, std::vector<uint64_t> sessions)
      : cluster_(cluster), sessions_(std::move(sessions)), sequences_(sessions_.size(), 0) {}

  Call Put(const KeyValue& one) override {
    v1::PutInlineRequest request;
    Fill(one, 0, request);
    return MasterCall<v1::PutInlineResponse>(cluster_, "PutInline", std::move(request),
                                             [](const auto&) { return absl::OkStatus(); });
  }

  Call PutAll(const std::vector<KeyValue>& some) override {
    v1::BatchRequest request;
    for (const KeyValue& one : some) {
      // Operations of one batch are answered together, so earlier ones of it are still incomplete.
      Fill(one, some.size(), *request.add_operations()->mutable_put_inline());
    }
    return MasterCall<v1::BatchResponse>(cluster_, "Batch", std::move(request),
                                         [](const v1::BatchResponse& response) {
                                           for (const auto& outcome : response.outcomes()) {
                                             if (outcome.code() != 0) {
                                               return absl::InternalError(outcome.text());
                                             }
                                           }
                                           return absl::OkStatus();
                                         });
  }

  Call Get(const KeyValue& expected) const override {
    v1::GetObjectRequest request;
    request.set_key(expected.key);
    return MasterCall<v1::GetObjectResponse>(cluster_, "GetObject", std::move(request),
                                             [expected](const v1::GetObjectResponse& response) {
                                               return response.inline_data() == expected.value
                                                          ? absl::OkStatus()
                                                          : absl::DataLossError(expected.key);
                                             });
  }

 private:
  void Fill(const KeyValue& one, uint64_t incomplete, v1::PutInlineRequest& put) {
    const uint32_t shard = ShardOfKey(one.key, cluster_.shard_count).value();
    const uint64_t sequence = ++sequences_[shard];
    put.mutable_request()->set_session_id(sessions_[shard]);
    put.mutable_request()->set_sequence(sequence);
    put.mutable_request()->set_first_incomplete(sequence > incomplete ? sequence - incomplete : 1);
    put.set_key(one.key);
    put.set_value(one.value);
    put.set_crc32c(ComputeCrc32c(one.value).value);
  }

  const ClusterFacts& cluster_;
  const std::vector<uint64_t> sessions_;
  std::vector<uint64_t> sequences_;
};

class Ballast final : public Store {
 public:
  Ballast(ClusterFacts cluster, std::vector<std::string> members)
      : cluster_(std::move(cluster)), members_(std::move(members)) {}

  const std::vector<std::string>& members() const override { return members_; }

  absl::StatusOr<MemberState> Ask(const Channel& member) const override {
    MemberState state;
    RETURN_IF_ERROR(CallAndWait(MasterCall<v1::GetGroupStatusResponse>(
                                    cluster_, "GetGroupStatus", v1::GetGroupStatusRequest(),
                                    [&state](const v1::GetGroupStatusResponse& response) {
                                      state = {.leads = response.is_leader(),
                                               .term = response.term(),
                                               .syncs = response.wal_syncs(),
                                               .committed = response.committed_index(),
                                               .applied = response.applied_index()};
                                      return absl::OkStatus();
                                    }),
                                member));
    return state;
  }

  absl::StatusOr<std::unique_ptr<StoreUser>> NewUser(const Channel& leader) const override {
    if (leader == nullptr) {
      return std::make_unique<BallastUser>(cluster_, std::vector<uint64_t>());
    }
    v1::OpenSessionsRequest request;
    for (uint32_t shard = 0; shard < cluster_.shard_count; ++shard) {
      request.add_shards(shard);
    }
    std::vector<uint64_t> sessions;
    RETURN_IF_ERROR(CallAndWait(
        MasterCall<v1::OpenSessionsResponse>(cluster_, "OpenSessions", std::move(request),
                                             [&sessions](const v1::OpenSessionsResponse& response) {
                                               sessions.assign(response.session_ids().begin(),
                                                               response.session_ids().end());
                                               return absl::OkStatus();
                                             }),
        leader));
    return std::make_unique<BallastUser>(cluster_, std::move(sessions));
  }

 private:
  const ClusterFacts cluster_;
  const std::vector<std::string> members_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Store>> OpenBallast(const std::vector<std::string>& shardctl) {
  ShardctlClientOptions options;
  options.addresses = shardctl;
  ShardctlClient client(options);
  ASSIGN_OR_RETURN(const v1::GetClusterResponse cluster, client.GetCluster());
  ASSIGN_OR_RETURN(const v1::QueryResponse query, client.Query(v1::QueryRequest()));
  if (query.configuration().groups_size() == 0) {
    return absl::NotFoundError("no group has joined");
  }
  std::vector<std::string> members;
  for (const v1::MasterAddress& master : query.configuration().groups(0).masters()) {
    members.push_back(master.address());
  }
  return std::make_unique<Ballast>(
      ClusterFacts{.id = cluster.cluster_id(), .shard_count = cluster.shard_count()},
      std::move(members));
}

}  // namespace ballast::bench
