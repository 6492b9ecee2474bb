// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/options.h"
#include "common/env/periodic_job.h"
#include "common/rpc/channel_pool.h"
#include "common/security/certificates.h"

// How a client process gets its certificate. The result applies to the whole process
// (common/rpc/trust/process_security.h).

namespace ballast::client {

// FAILED_PRECONDITION: the certificate has expired, which a server could only answer by hanging up.
absl::Status UseCredentials(const security::Credentials& credentials);

// The files that `ballast credentials` writes. Also the errors of security::ReadCredentials.
absl::Status UseCredentialsDirectory(const std::string& directory);

// Asks the controllers for the credentials that they give to root and their own user on their
// machine. NOT_FOUND: one of them would, but has none yet. PERMISSION_DENIED: none would.
absl::Status UseLocalCredentials(const std::vector<std::string>& controllers,
                                 const std::string& cluster_id);
// The same, but it returns them and leaves the process as it is.
absl::StatusOr<security::Credentials> FetchLocalCredentials(
    const std::vector<std::string>& controllers, const std::string& cluster_id);

// Reads the process's credentials from their source every second, and uses them when they have changed, so
// that a client outlasts renewals and rotations. Has one thread.
class CredentialsFollower {
 public:
  using Source = std::function<absl::StatusOr<security::Credentials>()>;

  explicit CredentialsFollower(Source source);

 private:
  PeriodicJob job_;
};

// For a server, which otherwise calls with the role node: connects with the local credentials of an
// administrator where it can get them, and else with those of the process.
decltype(ClientOptions::dial) AdministratorDialer(std::vector<std::string> controllers,
                                                  std::string cluster_id);

// A channel in plain text, whatever the process's security setting. By that a node recognizes the
// users of its own machine, and takes root and its own user for administrators.
inline std::shared_ptr<grpc::Channel> MakeLocalChannel(const std::string& address) {
  // First, because it prepares the process for gRPC.
  const grpc::ChannelArguments arguments = ControlChannelArguments();
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
}

}  // namespace ballast::client
