// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "programs/ballast/verbs.h"

namespace ballast::apply {

void AddApplyVerb(client::Verbs& verbs);

}  // namespace ballast::apply
