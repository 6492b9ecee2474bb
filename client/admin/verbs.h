// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/cli/command.h"
#include "client/cli/verbs.h"

// The subcommands about machines and credentials. Unlike those of client/cli, they call single servers.

namespace ballast::client {

void AddNodeVerbs(Verbs& verbs);      // invite, node
void AddDiskVerbs(Verbs& verbs);      // disk
void AddMemberVerbs(Verbs& verbs);    // member
void AddSecurityVerbs(Verbs& verbs);  // secure, credentials

// Repeats `check` until it returns OK, or an error other than UNAVAILABLE. After `limit`, or when the
// command is cancelled, returns the last error.
absl::Status AwaitOk(Command& command, absl::Duration limit,
                     absl::FunctionRef<absl::Status()> check);

}  // namespace ballast::client
