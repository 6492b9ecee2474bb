// SPDX-License-Identifier: Apache-2.0
#include "node/minio/safety.h"

#include <algorithm>

namespace ballast::standalone {

ErasureProfile ProfileLikeMinio(ErasureProfile minio, uint32_t disks) {
  const uint32_t data = std::min<uint32_t>(minio.data, kDataFragmentsMax);
  if (disks <= data) return {};
  const uint32_t parity = std::min<uint32_t>({minio.parity, kParityFragmentsMax, disks / 2});
  const ErasureProfile profile{std::min(data, disks - parity), parity};
  return profile.valid() ? profile : ErasureProfile{};
}

bool NeedsParityOfMinio(ErasureProfile minio, uint32_t disks, uint32_t copies) {
  return ProfileLikeMinio(minio, disks).parity >= copies;
}

}  // namespace ballast::standalone
