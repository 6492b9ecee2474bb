// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "client/admin/maintenance_client.h"
#include "client/chunk/chunk_transport.h"
#include "client/client.h"
#include "client/master/master_api.h"
#include "client/master/shardctl_source.h"
#include "client/object/object_reader.h"
#include "client/object/object_writer.h"
#include "client/object/uploads.h"
#include "common/base/uuid.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/limits.h"

namespace ballast::client {

class ClusterFollower;
class CredentialsFollower;

// What a Client consists of. Whatever speaks gRPC is given to it, by Connect or by a test.
struct Client::State {
  State(ClientOptions opts, KnownCluster known, std::shared_ptr<ShardctlClient> ctl,
        std::unique_ptr<MasterApi> masters, std::unique_ptr<ChunkTransport> chunks)
      : options(std::move(opts)),
        cluster(known.facts),
        controller(std::move(ctl)),
        source(*controller, options, std::move(known)),
        routing(source),
        api(std::move(masters)),
        environment{RealPacer(), options.on_waiting, {MakeSeed()}},
        metadata(*api, routing, environment, options.retry, options.rpc_timeout),
        maintenance(metadata),
        transport(std::move(chunks)),
        health(options.avoid_failed_server),
        writer(metadata, *transport, health, options),
        reader(metadata, *transport, health, options),
        uploads(metadata, *transport, health, options) {}

  const ClientOptions options;
  const v1::GetClusterResponse cluster;
  // Shared only because the pointer then brings its destructor, which would link gRPC here.
  const std::shared_ptr<ShardctlClient> controller;
  ShardctlSource source;
  RoutingCache routing;
  const std::unique_ptr<MasterApi> api;
  RetryEnvironment environment;
  MetadataClient metadata;
  MaintenanceClient maintenance;
  const std::unique_ptr<ChunkTransport> transport;
  ServerHealth health;
  ObjectWriter writer;
  ObjectReader reader;
  Uploads uploads;
  // The cluster's setting as of Connect. Where it was lowered since, the masters say so and the
  // value is stored as a chunk.
  std::atomic<uint64_t> inline_bytes{kInlineBytesDefault};
  // Null in tests. Shared for the same reason as `controller`.
  std::shared_ptr<ClusterFollower> follower;
  std::shared_ptr<CredentialsFollower> credentials_follower;  // null if it has loaded none
};

}  // namespace ballast::client
