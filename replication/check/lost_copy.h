// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/documents/replication_rules.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "replication/remote_link.h"

// Receipts are wrong once the remote bucket has been deleted or replaced. Failure: as the client's and RemoteStore's.

namespace ballast::replication {

// Whether versions have been delivered, and the remote bucket is missing or has none of the first few.
absl::StatusOr<bool> IsCopyLost(client::Client& client, const std::string& bucket,
                                const s3::ReplicationTarget& target, RemoteLink& link,
                                client::Cancellation& cancel);

// The same, but one missing version suffices. Lifecycle rules at the destination can cause that too.
absl::StatusOr<bool> LacksSampledVersion(client::Client& client, const std::string& bucket,
                                         const s3::ReplicationTarget& target, RemoteLink& link,
                                         client::Cancellation& cancel);

// Makes everything that has a receipt pending again. Call it before the remote bucket is created, so that a crash
// leaves no empty bucket that counts as complete.
absl::Status RestartCopy(client::Client& client, const std::string& bucket,
                         const s3::ReplicationTarget& target, client::Cancellation& cancel);

}  // namespace ballast::replication
