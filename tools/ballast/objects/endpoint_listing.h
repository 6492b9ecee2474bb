// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "tools/ballast/command.h"
#include "tools/ballast/objects/endpoint_client.h"

namespace ballast::client {

using VisitPage = std::function<absl::Status(const std::vector<v1::ObjectInfo>&)>;

// Lists the keys BUCKET/KEY that start with `prefix` as a cluster does, with the command's
// --start-after, --delimiter, --limit and --versions. If the prefix spans buckets, one that the caller
// may not list is reported, sets command.failed and is skipped.
absl::Status ListAtEndpoint(Command& command, EndpointClient& client, const std::string& prefix,
                            const VisitPage& visit);

}  // namespace ballast::client
