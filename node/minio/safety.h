// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "client/admin/redundancy.h"
#include "common/types/erasure_profile.h"

// When converted objects are as safe as they were in MinIO. Pure.

namespace ballast::standalone {

// The profile on `disks` that is closest to MinIO's shards. Disks that are lacking cost parity, as they
// did there. Not coded if no profile applies.
ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks);

// UNAVAILABLE with the reason, unless all machines run and the metadata has its voters and copies.
absl::Status CheckFormed(const client::Redundancy& redundancy);
// The same, and also unless every object has the protection that is configured.
absl::Status CheckProtected(const client::Redundancy& redundancy);

}  // namespace ballast::standalone
