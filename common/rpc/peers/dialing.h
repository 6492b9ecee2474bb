// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/channel_arguments.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/certificates.h"

namespace ballast {

// A channel that connects as the process's setting says now, and keeps doing so.
std::shared_ptr<grpc::Channel> Dial(const std::string& address,
                                    const grpc::ChannelArguments& arguments);

// A TLS channel with these credentials, whatever the process's setting.
std::shared_ptr<grpc::Channel> DialAs(const std::string& address,
                                      const security::Credentials& credentials,
                                      grpc::ChannelArguments arguments);

// Credentials that nobody trusts, for where gRPC demands some that are never used.
const security::Credentials& PlaceholderCredentials();

// Cancels a long-lived stream when DialGeneration changes, so that its owner opens it again with the
// new setting. Create it before the stream's channel is obtained; `context` must outlive it.
class CancelOnRedial {
 public:
  explicit CancelOnRedial(grpc::ClientContext& context)
      : watch_(SecurityWatch::Of::kDialing, [&context] { context.TryCancel(); }) {}

 private:
  const SecurityWatch watch_;
};

// Tells a slow server from a wrong address. Both functions block for seconds for each address.

// True also if the process that listens at HOST:PORT gets no CPU time.
bool AcceptsConnections(const std::string& address);

// Whether waiting may cure `failure`, the result of connecting to the controllers at `addresses`.
bool IsClusterSlow(const absl::Status& failure, const std::vector<std::string>& addresses);

}  // namespace ballast
