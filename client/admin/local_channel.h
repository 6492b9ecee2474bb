// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include <memory>
#include <string>

#include "common/rpc/channel_pool.h"

namespace ballast::client {

// A channel in plain text, whatever the process's security setting. By that a node recognizes the
// users of its own machine, and takes root and its own user for administrators.
inline std::shared_ptr<grpc::Channel> MakeLocalChannel(const std::string& address) {
  // First, because it prepares the process for gRPC.
  const grpc::ChannelArguments arguments = ControlChannelArguments();
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
}

}  // namespace ballast::client
