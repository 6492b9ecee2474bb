// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tools/ballast/verbs.h"

namespace ballast::s3 {

// `ballast explain access`: puts a described request to the endpoint's evaluator.
void AddExplainAccessVerb(client::Verbs& verbs);

}  // namespace ballast::s3
