// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/keys/key_ring_store.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "protos/admin_replication.pb.h"
#include "replication/progress.h"

namespace ballast::replication {

using VerifyProgress = v1::admin::VerifyReplicationResponse;

struct VerifyOptions {
  bool repair = false;
  bool read_data = false;  // all; otherwise only where the background check has found damage
  s3::KeyRingStore* ring = nullptr;  // null: without the master keys of an endpoint
  bool keep_complete = false;  // a loss does not withdraw the time up to which the copy is complete
};

// Compares the listings of a bucket and of one of its targets, which has rules. With `repair`, entries that are missing or
// differ become pending again; it never writes to the destination itself. Calls `report` after every 1000 keys and at
// the end, and stops if that fails. Failure: as the client's and RemoteStore's.
absl::Status VerifyCopy(client::Client& client, const std::string& bucket,
                        const s3::ReplicationTarget& target, const VerifyOptions& options,
                        client::Cancellation& cancel,
                        absl::FunctionRef<absl::Status(const VerifyProgress&)> report);

// Has a Ballast delete and retain the replicas of what the source no longer has. Foreign versions stay. It may run
// while the source changes, and can be repeated. FAILED_PRECONDITION if the destination cannot retain.
absl::Status PruneTarget(
    client::Client& client, const s3::BoundTarget& bound, bool dry_run,
    client::Cancellation& cancel,
    absl::FunctionRef<absl::Status(const v1::admin::PruneCopyResponse&)> report);

}  // namespace ballast::replication
