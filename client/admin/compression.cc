// SPDX-License-Identifier: Apache-2.0
#include "client/admin/compression.h"

#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/error.h"

namespace ballast::client {

absl::Status SetCompression(Client& client, bool on) {
  v1::UpdateSettingsRequest request;
  request.set_compression(on ? v1::COMPRESSION_ON : v1::COMPRESSION_OFF);
  for (int tries = 0; tries < 100; ++tries) {
    const auto response = client.controller().UpdateSettings(request);
    // An earlier release ignores the field.
    if (response.ok() && response->settings().compression() == v1::COMPRESSION_UNSPECIFIED) break;
    if (ReasonOf(response.status()) != v1::REASON_NOT_SUPPORTED_YET) return response.status();
    ASSIGN_OR_RETURN(const auto cluster, client.controller().Query(v1::QueryRequest()));
    if (cluster.configuration().version() != 0) break;
    RealPacer().Wait(absl::Milliseconds(50), nullptr);
  }
  if (!on) return absl::OkStatus();  // nobody can have turned it on
  return MakeError(v1::REASON_NOT_SUPPORTED_YET,
                   "compression is off, because a shard controller is down or not upgraded; run "
                   "'ballast settings --compression on' later");
}

absl::Status CompressIfNew(Client& client) {
  ShardctlClient& controller = client.controller();
  ASSIGN_OR_RETURN(const v1::QueryResponse cluster, controller.Query(v1::QueryRequest()));
  if (cluster.configuration().version() != 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
  const bool is_chosen = known.registry().settings().compression() != v1::COMPRESSION_UNSPECIFIED;
  return is_chosen ? absl::OkStatus() : SetCompression(client, /*on=*/true);
}

}  // namespace ballast::client
