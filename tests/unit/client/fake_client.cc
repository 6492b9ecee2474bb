// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/client/fake_client.h"

#include <utility>

#include "client/client_state.h"
#include "tests/unit/client/fake_chunks.h"

namespace ballast::client {

FakeClient::FakeClient() {
  sealing_key.clear();
  responds_to_queries = false;
  KnownCluster known;
  known.facts.set_shard_count(16);
  known.configuration = *FakeCluster({"m1:1"}).CurrentConfiguration();
  ShardctlClientOptions controller;
  controller.addresses = {"c1:1"};
  auto masters = std::make_unique<FakeMaster>();
  master = masters.get();
  master->SetServers(4);
  client = std::unique_ptr<Client>(new Client(std::make_unique<Client::State>(
      ClientOptions(), std::move(known), std::make_shared<ShardctlClient>(controller),
      std::move(masters), std::make_unique<FakeChunks>())));
}

}  // namespace ballast::client
