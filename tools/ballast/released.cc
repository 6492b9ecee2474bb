// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/released.h"

#include "common/base/status_macros.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/methods/server_lookup.h"
#include "protos/admin_service.pb.h"
#include "tools/ballast/cluster/server_arguments.h"
#include "tools/ballast/connection/admin_clients.h"

namespace ballast::client {

absl::Status AwaitOk(Command& command, absl::Duration limit,
                     absl::FunctionRef<absl::Status()> check) {
  return CallOf(command).Await(limit, check);
}

absl::StatusOr<NamedServers> LookUpServers(Command& command, const v1::Registry& registry,
                                           const std::string& what) {
  admin::Call call = CallOf(command);
  return admin::LookUpServers(call, registry, RegisteredSpelling(registry, what));
}

absl::StatusOr<v1::RegisteredServer> LookUpServer(Command& command, const v1::Registry& registry,
                                                  const std::string& what) {
  ASSIGN_OR_RETURN(const NamedServers named, LookUpServers(command, registry, what));
  return named.current;
}

absl::Status PurgeAllQuarantined(Command& command, const v1::Registry& registry) {
  EnsureAdmin(command);
  api::PurgeQuarantinedRequest request;
  request.set_chunk("all");
  RETURN_IF_ERROR(
      command.Call<api::PurgeQuarantinedResponse>(WithServers(command, registry, request))
          .status());
  return PrintEither(command, "{}", "no quarantined replicas remain\n");
}

absl::StatusOr<v1::Principal> WriteCredentials(Command& command,
                                               const CredentialsOptions& options) {
  EnsureAdmin(command);
  ASSIGN_OR_RETURN(const api::Credential issued, IssueCredentialsInto(command, options));
  v1::Principal principal;
  principal.set_id(issued.id());
  principal.set_name(issued.name());
  principal.set_role(issued.role());
  principal.set_expires_unix_ms(issued.expires_unix_ms());
  return principal;
}

}  // namespace ballast::client
