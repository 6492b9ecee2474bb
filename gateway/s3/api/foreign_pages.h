// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "gateway/s3/api/call.h"

namespace ballast::s3 {

// As iam::Evaluate. A browser acts for the page that it shows, so a page that only the default of every origin
// admits gets nothing that is allowed because of the browser's address: a read loses its CORS headers,
// and a change is denied.
iam::Decision EvaluateFor(const Call& call, iam::AccessRequest request);

}  // namespace ballast::s3
