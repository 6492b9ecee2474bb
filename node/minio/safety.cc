// SPDX-License-Identifier: Apache-2.0
#include "node/minio/safety.h"

#include <algorithm>

namespace ballast::standalone {

ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks) {
  const uint32_t data = std::min<uint32_t>(minio.data, kDataFragmentsMax);
  const ErasureProfile profile{
      data, std::min<uint32_t>({minio.parity, kParityFragmentsMax, disks - std::min(disks, data)})};
  return profile.valid() ? profile : ErasureProfile{};
}

}  // namespace ballast::standalone
