// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/rpc/peers/shardctl_client.h"
#include "protos/cluster_service.pb.h"
#include "tests/unit/client/fake_client.h"

namespace ballast {

// The real one needs gRPC, which these tests do without.
struct ShardctlClient::State {};
// NOLINTNEXTLINE(performance-unnecessary-value-param): the real class declares it so
ShardctlClient::ShardctlClient(ShardctlClientOptions /*options*/)
    : run_([](const MethodCall& call, absl::Duration, absl::Duration limit) {
        client::FakeClient::controller_limit_ms = absl::ToInt64Milliseconds(limit);
        auto* const response = dynamic_cast<v1::GetSealingKeyResponse*>(call.response);
        if (response != nullptr && !client::FakeClient::sealing_key.empty()) {
          response->set_key(client::FakeClient::sealing_key);
          return absl::OkStatus();
        }
        if (client::FakeClient::responds_to_queries && call.method.name() == "Query") {
          return absl::OkStatus();
        }
        return absl::UnavailableError("no shard controller responds");
      }) {}
ShardctlClient::~ShardctlClient() = default;

}  // namespace ballast
