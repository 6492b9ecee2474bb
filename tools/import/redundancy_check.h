// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/admin/redundancy.h"

// When a store is safe enough to convert MinIO's data, and to delete MinIO's files. Pure: the result
// depends only on `known`, `text` and `findings`.

namespace ballast::s3::importer {

// UNAVAILABLE with the reason, unless all machines run and the metadata has its voters and copies.
absl::Status CheckFormed(const client::Redundancy& redundancy);
// The same, and also unless every object has the protection that is configured.
absl::Status CheckProtected(const client::Redundancy& redundancy);

}  // namespace ballast::s3::importer
