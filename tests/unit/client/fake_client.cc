// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/client/fake_client.h"

#include <utility>

#include "client/client_state.h"
#include "protos/cluster_service.pb.h"
#include "tests/unit/client/fake_chunks.h"

namespace ballast {

// The real one needs gRPC, which these tests do without.
struct ShardctlClient::State {};
ShardctlClient::ShardctlClient(ShardctlClientOptions /*options*/)
    : run_([](const MethodCall& call, absl::Duration, absl::Duration) {
        auto* const response = dynamic_cast<v1::GetSealingKeyResponse*>(call.response);
        if (response != nullptr && !client::FakeClient::sealing_key.empty()) {
          response->set_key(client::FakeClient::sealing_key);
          return absl::OkStatus();
        }
        return absl::UnavailableError("no shard controller responds");
      }) {}
ShardctlClient::~ShardctlClient() = default;

}  // namespace ballast

namespace ballast::client {

FakeClient::FakeClient() {
  sealing_key.clear();
  KnownCluster known;
  known.facts.set_shard_count(16);
  known.configuration = *FakeCluster({"m1:1"}).CurrentConfiguration();
  auto masters = std::make_unique<FakeMaster>();
  master = masters.get();
  master->SetServers(4);
  client = std::unique_ptr<Client>(new Client(std::make_unique<Client::State>(
      ClientOptions(), std::move(known), std::make_shared<ShardctlClient>(ShardctlClientOptions()),
      std::move(masters), std::make_unique<FakeChunks>())));
}

}  // namespace ballast::client
