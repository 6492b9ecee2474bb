// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "admin/methods/call.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_s3.pb.h"

namespace ballast::admin {

// Merges the streams of this server and of all nodes, until `stream` fails or the call is cancelled.
// A node that fails is reported and retried. A slow caller delays the nodes' streams, so memory is
// bounded. `stream` runs on the calling thread.
absl::Status FollowAllNodes(Call& call, const api::TraceRequest& request,
                            Stream<api::TraceResponse> stream);
absl::Status FollowAllNodes(Call& call, const api::FollowLogRequest& request,
                            Stream<api::FollowLogResponse> stream);

}  // namespace ballast::admin
