// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "client/public/client.h"

// Finds the objects that are in no bucket (common/types/objects/buckets.h). Failure: the client's.

namespace ballast::s3 {

// Other stores keep their recovery files here (replication/FORMATS.md). Only a
// listing below this prefix shows them.
inline constexpr char kRecoveryFilesPrefix[] = ".ballast/recovery/";

// One page, with receipts. It is empty only at the end.
absl::StatusOr<client::ListResult> ListUnbucketed(client::Client& client, client::ListOptions list);

absl::StatusOr<bool> HasUnbucketed(client::Client& client, client::Cancellation* cancel);

}  // namespace ballast::s3
