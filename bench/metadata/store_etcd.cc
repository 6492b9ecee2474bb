// SPDX-License-Identifier: Apache-2.0
// etcd 3 by its own gRPC API.
#include "bench/metadata/etcd.pb.h"
#include "bench/metadata/store.h"
#include "common/base/status_macros.h"

namespace ballast::bench {
namespace {

namespace etcd = v1::etcd;

class EtcdUser final : public StoreUser {
 public:
  Call Put(const KeyValue& one) override {
    etcd::PutRequest request;
    request.set_key(one.key);
    request.set_value(one.value);
    return MakeStoreCall<etcd::PutResponse>("/etcdserverpb.KV/Put", "", std::move(request),
                                            [](const auto&) { return absl::OkStatus(); });
  }

  Call PutAll(const std::vector<KeyValue>& some) override {
    etcd::TxnRequest request;
    for (const KeyValue& one : some) {
      etcd::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(one.key);
      put.set_value(one.value);
    }
    return MakeStoreCall<etcd::TxnResponse>(
        "/etcdserverpb.KV/Txn", "", std::move(request), [](const etcd::TxnResponse& response) {
          return response.succeeded() ? absl::OkStatus() : absl::InternalError("a txn failed");
        });
  }

  Call Get(const KeyValue& expected) const override {
    etcd::RangeRequest request;
    request.set_key(expected.key);
    return MakeStoreCall<etcd::RangeResponse>(
        "/etcdserverpb.KV/Range", "", std::move(request),
        [expected](const etcd::RangeResponse& response) {
          return response.kvs_size() == 1 && response.kvs(0).value() == expected.value
                     ? absl::OkStatus()
                     : absl::DataLossError(expected.key);
        });
  }
};

class Etcd final : public Store {
 public:
  explicit Etcd(std::vector<std::string> members) : members_(std::move(members)) {}

  const std::vector<std::string>& members() const override { return members_; }

  absl::StatusOr<MemberState> Ask(const Channel& member) const override {
    MemberState state;
    RETURN_IF_ERROR(CallAndWait(MakeStoreCall<etcd::StatusResponse>(
                                    "/etcdserverpb.Maintenance/Status", "", etcd::StatusRequest(),
                                    [&state](const etcd::StatusResponse& response) {
                                      state = {.leads = response.leader() ==
                                                        response.header().member_id(),
                                               .term = response.header().raft_term(),
                                               .committed = response.raft_index(),
                                               .applied = response.raft_applied_index()};
                                      return absl::OkStatus();
                                    }),
                                member));
    return state;
  }

  absl::StatusOr<std::unique_ptr<StoreUser>> NewUser(const Channel&) const override {
    return std::make_unique<EtcdUser>();
  }

 private:
  const std::vector<std::string> members_;
};

}  // namespace

std::unique_ptr<Store> OpenEtcd(std::vector<std::string> members) {
  return std::make_unique<Etcd>(std::move(members));
}

}  // namespace ballast::bench
