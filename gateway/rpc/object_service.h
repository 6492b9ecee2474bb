// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/public/client.h"
#include "gateway/rpc/blocking_service.h"

namespace ballast::gateway_rpc {

const google::protobuf::ServiceDescriptor& ObjectServiceDescriptor();

// Serves one call of the service Objects with the endpoint's client, whose limits on memory apply.
absl::Status HandleObjectCall(client::Client& client, BlockingCall& call);

}  // namespace ballast::gateway_rpc
