// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "client/client.h"
#include "protos/findings.pb.h"

namespace ballast::s3 {

// The finding about stored secrets and an SSE-S3 key ring whose sealing key the cluster lacks. Records that
// cannot be read are left out. Absent also if the caller may not have the keys, or no controller responds.
std::optional<v1::Finding> FindMissingSealingKeys(client::Client& client,
                                                  client::Cancellation* cancel);

// The finding about a key ring under a sealing key that some disk has in clear. Absent also if a call fails.
std::optional<v1::Finding> FindMasterKeyOnDisks(client::Client& client,
                                                client::Cancellation* cancel);

}  // namespace ballast::s3
