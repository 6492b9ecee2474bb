// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/command.h"
#include "programs/ballast/verbs.h"

// The subcommands about machines and credentials.

namespace ballast::client {

void AddNodeVerbs(Verbs& verbs);      // machine
void AddDiskVerbs(Verbs& verbs);      // disk
void AddHoldVerb(Verbs& verbs);       // hold
void AddMemberVerbs(Verbs& verbs);    // member
void AddSecurityVerbs(Verbs& verbs);  // secure, credentials

void AddSealingKeyVerbs(Verbs& verbs);

}  // namespace ballast::client
