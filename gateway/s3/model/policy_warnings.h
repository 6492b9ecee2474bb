// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"

namespace ballast::s3 {

// Logs s3.ineffective_deny for each stored policy of a bucket or user that would be refused if it were set now.
absl::Status WarnOfIneffectiveDenies(client::Client& client, Buckets& buckets);

}  // namespace ballast::s3
