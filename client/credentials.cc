// SPDX-License-Identifier: Apache-2.0
#include "client/credentials.h"

#include <cstdlib>
#include <system_error>
#include <utility>

#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/rpc/peers/dialing.h"
#include "common/rpc/server/own_address.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"

namespace ballast::client {
namespace {

absl::StatusOr<security::Credentials> ReadAdministratorCredentials(const std::string& directory) {
  ASSIGN_OR_RETURN(security::Credentials credentials,
                   security::ReadCredentials(PosixFileSystem(), directory));
  ASSIGN_OR_RETURN(const auto certificate, security::ReadCertificate(credentials.certificate));
  if (certificate.holder.role == Role::kAdministrator) return credentials;
  return absl::PermissionDeniedError("these are not the credentials of an administrator");
}

}  // namespace

absl::Status UseCredentials(const security::Credentials& credentials) {
  RETURN_IF_ERROR(security::CheckCurrent(credentials.certificate, RealClock().WallNow()));
  ProcessSecurity security = GetProcessSecurity();
  if (security.credentials == credentials && security.dials_tls) return absl::OkStatus();
  security.credentials = credentials;
  security.dials_tls = true;
  security.authority_ids.clear();
  SetProcessSecurity(std::move(security));
  return absl::OkStatus();
}

absl::Status UseCredentialsDirectory(const std::string& directory) {
  ASSIGN_OR_RETURN(const security::Credentials credentials,
                   security::ReadCredentials(PosixFileSystem(), directory));
  return UseCredentials(credentials);
}

absl::StatusOr<security::Credentials> FetchLocalCredentials(
    const std::vector<std::string>& controllers, const std::string& cluster_id) {
  constexpr absl::Duration kTimeout = absl::Seconds(3);
  absl::Status failure = absl::PermissionDeniedError(
      "the cluster is secured: specify --credentials DIR or BALLAST_CREDENTIALS, which 'ballast "
      "credentials' writes on a machine");
  for (const std::string& address : controllers) {
    if (!IsOwnHost(address)) continue;
    const auto local = CallServer<v1::GetLocalCredentialsResponse>(
        *MakeLocalChannel(address), cluster_id, v1::GetLocalCredentialsRequest(), kTimeout);
    if (local.ok()) {
      return security::Credentials{.authority = local->authority(),
                                   .certificate = local->certificate(),
                                   .key = local->key()};
    }
    if (absl::IsNotFound(local.status())) failure = local.status();
  }
  return failure;
}

absl::Status UseLocalCredentials(const std::vector<std::string>& controllers,
                                 const std::string& cluster_id) {
  ASSIGN_OR_RETURN(const security::Credentials credentials,
                   FetchLocalCredentials(controllers, cluster_id));
  return UseCredentials(credentials);
}

CredentialsFollower::CredentialsFollower(Source source) {
  auto follow = [source = std::move(source),
                 used = GetProcessSecurity().credentials]() mutable -> absl::Status {
    // A directory that is being rewritten is invalid for a moment.
    ASSIGN_OR_RETURN(const security::Credentials found, source());
    if (used != found) RETURN_IF_ERROR(UseCredentials(found));
    used = found;
    return absl::OkStatus();
  };
  try {
    job_.Start({.name = "credentials",
                .interval = absl::Seconds(1),
                .first_delay = absl::Seconds(1),
                .remedy = "give the process current credentials from 'ballast credentials'"},
               std::move(follow));
  } catch (const std::system_error&) {  // out of threads: the first credentials stay in use
  }
}

decltype(ClientOptions::dial) AdministratorDialer(std::vector<std::string> controllers,
                                                  std::string cluster_id) {
  return [controllers = std::move(controllers),
          cluster_id = std::move(cluster_id)](const std::string& address) {
    if (!CurrentSecurity()->dials_tls) return MakeChannel(address);
    auto credentials = FetchLocalCredentials(controllers, cluster_id);
    if (const char* const directory = std::getenv("BALLAST_CREDENTIALS");
        !credentials.ok() && directory != nullptr && *directory != '\0') {
      credentials = ReadAdministratorCredentials(directory);
    }
    return credentials.ok() ? DialAs(address, *credentials, ControlChannelArguments())
                            : MakeChannel(address);
  };
}

}  // namespace ballast::client
