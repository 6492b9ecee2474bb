// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "gateway/replication/progress.h"
#include "protos/admin_replication.pb.h"

namespace ballast::replication {

// Has a Ballast delete and retain the replicas of what the source no longer has. Foreign versions stay. It may run
// while the source changes, and can be repeated. FAILED_PRECONDITION if the destination cannot retain.
absl::Status PruneTarget(
    client::Client& client, const s3::BoundTarget& bound, bool dry_run,
    client::Cancellation& cancel,
    absl::FunctionRef<absl::Status(const v1::admin::PruneCopyResponse&)> report);

}  // namespace ballast::replication
