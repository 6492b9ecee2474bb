// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "node/store.h"

// When MINIO_KMS_SECRET_KEY encrypts the sealing key (docs/operations/security.md#the-sealing-key): in a
// store that was created or converted with it. Setting it later must not bind a store to a mistyped key.

namespace ballast::standalone {

// Before the first use of `directories`, which are the disks and metadata directories.
// With `several_hosts`, the store is created before the key can be tried on MinIO's data.
void PrepareKeyWrapping(const std::string& kms_secret_key,
                        const std::vector<std::string>& directories, bool several_hosts);

// Records that the store's sealing keys are wrapped, or wraps this node's if the record says so: after
// a restore, or a conversion by another node. `is_checked`: the key has opened MinIO's data.
absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked, std::vector<std::string>& notes);

}  // namespace ballast::standalone
