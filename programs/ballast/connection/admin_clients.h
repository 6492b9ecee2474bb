// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "programs/ballast/cli_options.h"
#include "programs/ballast/command.h"
#include "replication/transfer/remote_store.h"

namespace ballast::client {

// For a command with a client. A ballastd makes changes, for its audit log, and verifies its key file. Other
// reads, and everything in a cluster where no server offers the service, run in this process. `patience` is
// how long the controllers may be without a leader.
std::shared_ptr<AdminClient> MakeClusterAdmin(Command& command, absl::Duration patience);

// For a command with an endpoint. `patience` is how long it may be unreachable.
std::shared_ptr<AdminClient> MakeEndpointAdmin(Command& command, absl::Duration patience);

// Whether an error of the latter says that something responded which is not the admin API.
bool IsForeignResponse(const absl::Status& status);

// The value of an environment variable; empty if it has none.
using Variables = std::function<std::string(const char* name)>;

// Requires: `url` passes CheckStoreUrl.
bool IsLoopbackUrl(absl::string_view url);

// The endpoint and the key that the flags, the variables AWS_* and the profiles name, in that order.
// A profile that --profile names precedes the variables. INVALID_ARGUMENT says what is missing.
absl::StatusOr<s3::importer::StoreOptions> FindEndpoint(const CliOptions& options,
                                                        const Variables& variables);

}  // namespace ballast::client
