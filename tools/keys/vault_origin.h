// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/security/wrapping_key.h"
#include "tools/keys/vault_wrapping.h"

// Converts between a wrapping key and its origin, "vault KEY CIPHERTEXT", and changes nothing in the
// process. Thread-safe. Fails as VaultWrapping.

namespace ballast::keys {

using Vaults = std::vector<std::shared_ptr<s3::vault::Transit>>;

struct VaultKey {
  const s3::vault::Transit* by;
  security::WrappingKey key;
};

absl::StatusOr<VaultKey> OpenVaultOrigin(const Vaults& vaults, const std::string& origin);
// Under the transit key `name`, which defaults to the entry's.
absl::StatusOr<VaultKey> NewVaultKey(const Vaults& vaults, std::string name);

}  // namespace ballast::keys
