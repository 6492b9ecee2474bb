// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>

#include <memory>
#include <string>

namespace ballast {

// Like MakeChannel, but all callers in the process get the same channel for as long as one of them
// keeps it and it needs no new lookup. For small messages: a node has about ten clients of the shard
// controllers. Thread-safe.
std::shared_ptr<grpc::Channel> SharedChannel(const std::string& address);

}  // namespace ballast
