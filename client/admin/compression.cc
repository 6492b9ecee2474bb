// SPDX-License-Identifier: Apache-2.0
#include "client/admin/compression.h"

#include "common/base/status_macros.h"
#include "common/rpc/shardctl_client.h"

namespace ballast::client {

absl::Status SetCompression(Client& client, bool on) {
  v1::UpdateSettingsRequest request;
  request.set_compression(on ? v1::COMPRESSION_ON : v1::COMPRESSION_OFF);
  return client.controller().UpdateSettings(request).status();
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
