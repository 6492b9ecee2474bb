// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/types/erasure_profile.h"

// When converted objects are as safe as they were in MinIO. Pure.

namespace ballast::standalone {

// The profile on `disks` that is closest to MinIO's shards. Disks that are lacking cost data fragments,
// and parity only when it would exceed those. Not coded if no profile applies.
ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks);

// Whether a store that is set to `copies` would survive fewer lost disks than with that profile.
bool NeedsParityOfMinio(ErasureProfile minio, uint32_t disks, uint32_t copies);

}  // namespace ballast::standalone
