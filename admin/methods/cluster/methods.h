// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "client/admin/server_names.h"
#include "client/health/findings.h"
#include "protos/admin_cluster.pb.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

// What the methods about the cluster share.

namespace ballast::admin {

// Adds a finding while the cluster's keys are being rotated, if the caller may know.
void AddRotationStatus(Call& call, api::GetStatusResponse& status);
// Adds one while stored secrets need a sealing key that the cluster lacks, if the caller may know.
void AddSealingKeyStatus(Call& call, api::GetStatusResponse& status);

// Adds snapshots and replication, or as much of them as can be read within `timeout`. A leader that has just lost
// its majority responds to no read, and the health of the store must be reported anyway.
void AddBucketStatus(Call& call, absl::Duration timeout, api::GetStatusResponse& response);

// Sets GetStatusResponse.snapshots.
absl::Status AddSnapshotStatus(Call& call, api::GetStatusResponse& status);

// The EVENT_BACKLOG findings of the groups that respond.
client::Findings FindEventBacklogs(client::Client& client, const client::CallControl& control);

// Keeps the findings ordered by severity.
void AddStatusWarning(const v1::Finding& finding, api::GetStatusResponse& status);

// Takes the cluster through the security modes while it serves. It can be interrupted and repeated.
absl::Status SecureCluster(Call& call, const api::SecureRequest& request);

// Sets `master_groups`. Requires: the response has the settings.
absl::Status AddMasterGroups(Call& call, api::GetStatusResponse& response);

// Merges the streams of this server and of all nodes, until `stream` fails or the call is cancelled.
// A node that fails is reported and retried. A slow caller delays the nodes' streams, so memory is
// bounded. `stream` runs on the calling thread.
absl::Status FollowAllNodes(Call& call, const api::TraceRequest& request,
                            Stream<api::TraceResponse> stream);
absl::Status FollowAllNodes(Call& call, const api::FollowLogRequest& request,
                            Stream<api::FollowLogResponse> stream);

// The current chunk server that `what` names. NOT_FOUND for no match or an ambiguous one.
absl::StatusOr<v1::RegisteredServer> LookUpServer(Call& call, const v1::Registry& registry,
                                                  const std::string& what);

}  // namespace ballast::admin
