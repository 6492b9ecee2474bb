// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "client/public/client.h"
#include "protos/admin_standby.pb.h"

// How the deletion of a bucket reaches a copy (docs/design/replication.md#delivery).

namespace ballast::admin::standby {

using BucketDeletion = api::ReceiveSettingsRequest::BucketDeletion;

// At the source: sends the recorded deletions, and removes the record of each for which `send` succeeds.
absl::Status SendBucketDeletions(client::Client& client, const std::string& destination,
                                 absl::FunctionRef<absl::Status(const BucketDeletion&)> send);

// At the copy, with the lease. Returns false if it has done only a part. An error of `go_on` stops it.
absl::StatusOr<bool> ApplyBucketDeletion(client::Client& client, const BucketDeletion& deletion,
                                         absl::FunctionRef<absl::Status()> go_on);

}  // namespace ballast::admin::standby
