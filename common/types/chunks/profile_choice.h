// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/types/chunks/erasure_profile.h"
#include "common/types/cluster/server_place.h"
#include "protos/protection.pb.h"

// The automatic erasure profiles (docs/operations/redundancy.md#erasure-coding). Pure.
// In the arguments, no domain is empty and no capacity is 0.
namespace ballast {

// The profile that stores most on these disks, among those that survive as many lost disks and as many
// lost domains as failures + 1 replicas do. 1+0 if no stripe is better. A narrower stripe is chosen only
// if it stores a tenth more, which happens when the disks are very unequal.
ErasureProfile ChooseProfile(const FailureDomains& domains, uint32_t failures);

// The same, but a stripe need not survive losses that would cost a cluster of ballastd on `machines`
// machines the majority of its voters. It always survives one lost domain, if there are two.
ErasureProfile ChooseCompactProfile(const FailureDomains& domains, size_t machines,
                                    uint32_t failures);

// The bytes on disk for each byte of a large object; 1+0 stands for `replicas` copies.
double DiskBytesPerByte(ErasureProfile profile, uint32_t replicas);

}  // namespace ballast
