// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/server_names.h"
#include "protos/cluster_service.pb.h"
#include "tools/ballast/command.h"
#include "tools/ballast/machines/secure.h"

// Functions of release 0.3, for a command with a client. The admin service does their work.

namespace ballast::client {

// As admin::Call::Await.
absl::Status AwaitOk(Command& command, absl::Duration limit,
                     absl::FunctionRef<absl::Status()> check);

// As those of gateway/admin/methods/server_lookup.h. A path may also be relative.
absl::StatusOr<NamedServers> LookUpServers(Command& command, const v1::Registry& registry,
                                           const std::string& what);
absl::StatusOr<v1::RegisteredServer> LookUpServer(Command& command, const v1::Registry& registry,
                                                  const std::string& what);

// `ballast fsck --purge all`.
absl::Status PurgeAllQuarantined(Command& command, const v1::Registry& registry);

// As IssueCredentialsInto.
absl::StatusOr<v1::Principal> WriteCredentials(Command& command, const CredentialsOptions& options);

}  // namespace ballast::client
