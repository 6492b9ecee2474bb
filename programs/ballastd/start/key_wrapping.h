// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/keys/vault/vault_wrapping.h"
#include "common/env/periodic_job.h"
#include "common/types/cluster/nodes.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

// Which key encrypts this node's key files (docs/operations/security.md#protect-stolen-disks). Without
// --sealing-key-wrap they stay as they are, and MINIO_KMS_SECRET_KEY applies only to a store that is
// created or converted with it: setting it later must not bind a store to a mistyped key.

// INVALID_ARGUMENT if the option lacks its variables. Contacts nothing.
absl::Status ValidateKeyWrapping(const Options& options);

// Gives the process its wrapping keys, before anything reads the key files. It writes nothing: the
// store rewrites the files that differ once it owns the disks. While Vault is unavailable it waits,
// and passes the liveness check of `s3`. CANCELLED: a stop signal is pending.
absl::Status PrepareKeyWrapping(FileSystem& fs, const s3::EndpointOptions& s3, Options& options);

// Records how this node stores its keys. First it wraps them with MINIO_KMS_SECRET_KEY if the record
// names that key, as after a restore, or if `is_checked`: the key has opened MinIO's data.
absl::Status SettleKeyWrapping(Store& store, const std::vector<std::string>& directories,
                               bool is_checked, std::vector<std::string>& notes);

// Whether the next start of this running node could open its key files. If Vault wraps them, a job
// reports that as a finding. It does not read them: the store keeps them under the process's key.
// Thread-safe.
class KeyWrappingWatch {
 public:
  // `client` outlives it.
  KeyWrappingWatch(client::Client& client, const Options& options);
  ~KeyWrappingWatch() { periodic_.Cancel(); }

  absl::Status CheckStartWith(const Options& next);

 private:
  client::Client& client_;
  keys::VaultCheck on_request_{client_, absl::ZeroDuration(), absl::ZeroDuration()};
  // Pauses long enough for Vault to forget the refusals, to which the job key_service adds its own.
  keys::VaultCheck periodic_{client_, absl::Hours(24), absl::Hours(1)};
  PeriodicJob job_;
};

// Whether `key_file`, which may be empty, lies within one of the store's directories, where it is
// stolen with the disk. A new store is refused with INVALID_ARGUMENT. An existing one must keep serving,
// and gets a report.
absl::StatusOr<std::optional<NodeReport>> CheckMasterKeyFile(
    const std::string& key_file, const std::vector<std::string>& directories, bool is_new_store);

}  // namespace ballast::standalone
