// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_builder.h>

#include "common/rpc/server/port_listener.h"

namespace ballast {

// Makes the server check every call against the role table and the limits on calls in flight, before
// its request is parsed or a handler runs. Returns the handler for `listener`, which may be used
// from the server's start until its shutdown. `listener` must outlive the server.
PortListener::Handler InstallCallGate(grpc::ServerBuilder& builder, PortListener& listener);

}  // namespace ballast
