// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "admin/contract.h"

#include <cstdint>
#include <string>
#include <vector>

#include "catalog/identity/access_keys.h"
#include "client/admin/maintenance_client.h"
#include "client/admin/redundancy.h"
#include "client/health/protection.h"
#include "client/public/cluster_status.h"
#include "common/types/chunks/erasure_profile.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/shardctl_service.pb.h"

// Between the results of the client library and the responses of the admin service. Pure.

namespace ballast::admin {

// `redundancy` may be null.
api::GetStatusResponse StatusResponse(const client::ClusterStatus& status,
                                      const std::vector<client::MaintenanceClient::OfGroup>& groups,
                                      const client::Redundancy* redundancy);
api::ListServersResponse ServersResponse(const client::ClusterStatus& status, bool with_removed);
// The inverses. They lack the nodes, and what the response left out.
client::ClusterStatus StatusOf(const api::GetStatusResponse& response);
client::ClusterStatus StatusOf(const api::ListServersResponse& response);

// The most severe come first.
void SortFindings(api::GetStatusResponse& status);

// `shards` empty: all.
api::ShardMap ShardMapOf(const v1::QueryResponse& cluster,
                         const std::vector<uint32_t>& shards = {});
// Requires: `map` has all shards.
v1::QueryResponse ConfigurationOf(const api::ShardMap& map);

// A setting and what it means with the present disks.
struct ProtectionRow {
  std::string bucket;
  uint32_t failures = 0;
  std::string setting;
  ErasureProfile profile;
};

std::vector<ProtectionRow> ProtectionRows(const client::ProtectionStatus& status);
// As --erasure takes it.
std::string ErasureSetting(const v1::Protection& protection);
// "K+M" or "replicas".
std::string LayoutName(ErasureProfile profile);
api::ProtectionReport ReportOf(const client::ProtectionStatus& status);

// With its secret only if `with_secret`.
api::AccessKey KeyMessage(const client::AccessKey& key, bool with_secret);

}  // namespace ballast::admin
