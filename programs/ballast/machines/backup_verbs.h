// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/verbs.h"

namespace ballast::backup {

// Adds `ballast backup` and `ballast restore`.
void AddBackupVerbs(client::Verbs& verbs);

}  // namespace ballast::backup
