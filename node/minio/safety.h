// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/types/erasure_profile.h"

// When converted objects are as safe as they were in MinIO. Pure.

namespace ballast::standalone {

// The profile on `disks` that is closest to MinIO's shards. Disks that are lacking cost parity, as they
// did there. Not coded if no profile applies.
ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks);

}  // namespace ballast::standalone
