// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/vault/lease.h"

#include <algorithm>

namespace ballast::s3::vault {

absl::Duration RefreshInterval(absl::Duration ttl) { return std::min(ttl / 5, absl::Minutes(1)); }

void ApplyResponse(const std::string& wrapped, const absl::StatusOr<crypto::Key>& response,
                   absl::Duration ttl, SteadyTime now, Lease& lease) {
  constexpr absl::Duration kFailureTtl = absl::Seconds(1);
  if (response.ok()) {
    lease = {wrapped, response, now + RefreshInterval(ttl), now + ttl};
  } else if (!absl::IsUnavailable(response.status()) || !lease.Answers(wrapped, now)) {
    lease = {wrapped, response, now, now + kFailureTtl};
  }
}

}  // namespace ballast::s3::vault
