// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "node/options.h"
#include "node/store.h"

// Which key encrypts this node's key files (docs/operations/key_wrapping.md). Without
// --sealing-key-wrap they stay as they are, and MINIO_KMS_SECRET_KEY applies only to a store that is
// created or converted with it: setting it later must not bind a store to a mistyped key.

namespace ballast::standalone {

// INVALID_ARGUMENT if the option lacks its variables. Contacts nothing.
absl::Status ValidateKeyWrapping(const Options& options);

// Gives the process its wrapping keys, before anything reads the key files. It writes nothing: the
// store rewrites the files that differ once it owns the disks. While Vault is unavailable it waits,
// and passes the liveness check of `s3`. CANCELLED: a stop signal is pending.
absl::Status PrepareKeyWrapping(FileSystem& fs, const s3::EndpointOptions& s3, Options& options);

// INVALID_ARGUMENT if converting objects that Vault protects would weaken them without consent.
absl::Status CheckWrappingForMinioVault();

// Records how this node stores its keys. First it wraps them with MINIO_KMS_SECRET_KEY if the record
// names that key, as after a restore, or if `is_checked`: the key has opened MinIO's data.
absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked, std::vector<std::string>& notes);

}  // namespace ballast::standalone
