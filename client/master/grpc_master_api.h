// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "client/master/master_api.h"
#include "client/public/options.h"

namespace ballast::client {

// MasterApi over gRPC: one channel a master, kept open; every call names the cluster and has a
// deadline. `cluster_id` empty: not sent. `dial` is as in ClientOptions.
std::unique_ptr<MasterApi> MakeGrpcMasterApi(const std::string& cluster_id,
                                             decltype(ClientOptions::dial) dial = nullptr);

}  // namespace ballast::client
