// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "common/rpc/server/direct_call.h"
#include "common/types/rpc_method.h"
#include "services/master/rpc/master_service.h"

namespace ballast::master {

// Begins a call of the service by its own process. Null: this is none of the methods that do small things
// often, and goes by gRPC.
std::shared_ptr<DirectCall> StartDirectCall(MasterService& service, const MethodCall& call);

}  // namespace ballast::master
