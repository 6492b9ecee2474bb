// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/command.h"
#include "programs/ballast/verbs.h"

// The subcommands about machines and credentials.

namespace ballast::client {

void AddNodeVerbs(Verbs& verbs);      // machine, disk, member
void AddHoldVerb(Verbs& verbs);       // hold
void AddSecurityVerbs(Verbs& verbs);  // secure, credentials, sealing-key

}  // namespace ballast::client

namespace ballast::backup {

// Adds `ballast backup` and `ballast restore`.
void AddBackupVerbs(client::Verbs& verbs);

}  // namespace ballast::backup
