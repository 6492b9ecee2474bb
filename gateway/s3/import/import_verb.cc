// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/admin/verbs.h"

namespace ballast::s3 {

void AddImportVerb(client::Verbs&) {}

}  // namespace ballast::s3
