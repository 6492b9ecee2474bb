// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/steady_time.h"
#include "gateway/s3/crypto/key_service.h"

namespace ballast::s3 {

namespace vault {
class Keys;
struct StoredKey;
}  // namespace vault

// The keys of SSE-KMS. Each is random, and is stored in a record of its name, wrapped by a master key of
// a key file or of Vault (docs/internals/formats/encrypted_object.md#named-keys).
//
// Guarantees: a name never gets another key, so an endpoint with a different master key can neither read
// nor write. An opened key stays in memory, but one from Vault is used only during its lease.
// Concurrency: thread-safe.
// Failure, besides the client's and the service's: NOT_FOUND for an unknown name; UNIMPLEMENTED if the
// store has no named key at all; DATA_LOSS.
class NamedKeys {
 public:
  struct Named {
    std::string name;
    crypto::Key key;
  };
  struct Listed {
    uint64_t created_unix_ms = 0;  // 0: the service has it, and it was never used
    bool is_default = false;
    absl::Status usable = absl::OkStatus();
    std::string master;
    bool in_vault = false;
  };
  enum class Move { kWithinFiles, kWithinVault, kToVault, kToFiles };

  // Both services outlive it. `may_add` is asked before a record is created.
  NamedKeys(client::Client& client, const crypto::KeyService& files, const vault::Keys& vault_keys,
            std::function<absl::Status()> may_add)
      : client_(client), files_(files), vault_(vault_keys), may_add_(std::move(may_add)) {}

  // For a new object. An empty name is the default key. The first use of a master key creates its record.
  absl::StatusOr<Named> CurrentKey(const std::string& name);
  absl::StatusOr<crypto::Key> FindKey(const std::string& name, const std::string& fingerprint);

  // Adds a key that the default master key wraps. ALREADY_EXISTS, INVALID_ARGUMENT.
  absl::Status Create(const std::string& name);
  // The stored keys and those of the services. It reads the file, and asks Vault for each master key.
  absl::StatusOr<std::map<std::string, Listed>> List(client::Cancellation* cancel = nullptr);
  // Fails unless every stored key opens with a file, or has an entry of kms_vault.
  absl::Status CheckAll(client::Cancellation* cancel = nullptr);
  absl::StatusOr<std::vector<vault::StoredKey>> KeysInVault(client::Cancellation* cancel);
  // Wraps keys again. One that changes its service gets the master key of its own name, or of its present
  // master key's name, or the default one. Returns a warning for each key that Vault has lost. Idempotent.
  absl::StatusOr<std::vector<std::string>> Rewrap(Move move);

 private:
  struct Opened {
    Named named;
    std::string fingerprint;
    std::string record;
    std::string wrapped;
    SteadyTime fresh_until;
  };

  std::optional<Opened> Cached(const std::string& name);
  const crypto::KeyService& ServiceOf(const std::string& wrapped) const;
  absl::StatusOr<std::vector<std::string>> VaultNames() const;
  // Fails if `master` is the default key only because the settings of Vault are missing.
  absl::Status CheckDefault(const std::string& master);
  // Never empty. Those of Vault are first.
  absl::StatusOr<std::vector<std::string>> MasterNames();
  // NOT_FOUND without a record.
  absl::StatusOr<Opened> Refresh(const std::string& name);
  absl::Status Add(const std::string& name, const std::string& master);

  client::Client& client_;
  const crypto::KeyService& files_;
  const vault::Keys& vault_;
  const std::function<absl::Status()> may_add_;
  absl::Mutex mu_;
  std::map<std::string, Opened> opened_ ABSL_GUARDED_BY(mu_);  // "": the default key
};

}  // namespace ballast::s3
