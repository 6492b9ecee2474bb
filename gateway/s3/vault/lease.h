// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "gateway/s3/crypto/cipher.h"

// How long an endpoint uses a key that Vault has opened (docs/s3/vault.md#the-cache). Pure.

namespace ballast::s3::vault {

struct Lease {
  std::string wrapped;
  absl::StatusOr<crypto::Key> key;  // or why there is none
  SteadyTime refresh_at;
  SteadyTime expires;

  bool Answers(const std::string& ciphertext, SteadyTime now) const {
    return wrapped == ciphertext && now < expires;
  }
};

absl::Duration RefreshInterval(absl::Duration ttl);

// A refusal ends the lease at once. An outage neither ends nor extends it.
void ApplyResponse(const std::string& wrapped, const absl::StatusOr<crypto::Key>& response,
                   absl::Duration ttl, SteadyTime now, Lease& lease);

}  // namespace ballast::s3::vault
