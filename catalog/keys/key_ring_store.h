// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/key_files.h"
#include "client/client.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

namespace vault {
class Keys;
struct StoredKey;
}  // namespace vault

// The keys of SSE-KMS. Each is random, and is stored in a record of its name, wrapped by a master key of
// a key file or of Vault (catalog/FORMATS.md#named-keys).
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

// For messages. It appends, so that it cannot destroy a key.
inline constexpr char kCreateKeyFileCommand[] = "(umask 077; openssl rand -hex 32 >> FILE)";

// The key ring of SSE-S3, one record that is only changed by compare-and-set, and the master keys that
// open it: those of a key file or of Vault. The cluster's sealing key opens the rings of earlier releases,
// but never wraps a new one, because it is on the disks.
//
// Guarantees: no key ever leaves the ring, and a ring that cannot be opened is never replaced. The key
// file is read again whenever the record has changed. Concurrency: thread-safe.
// Failure, besides the client's and Vault's: FAILED_PRECONDITION names the missing key or file; UNIMPLEMENTED if
// the store has no master key at all; DATA_LOSS.
class KeyRingStore {
 public:
  // Without `vault_keys`, it reads the settings of Vault from the stored configuration on demand.
  KeyRingStore(client::Client& client, KeyFiles files,
               std::shared_ptr<vault::Keys> vault_keys = nullptr);
  // `key_file` is empty if there is none.
  KeyRingStore(client::Client& client, std::string key_file)
      : KeyRingStore(client, KeyFiles(std::move(key_file), "")) {}

  // Those of SSE-KMS, under the same master keys. Only an endpoint that opens the ring adds one.
  NamedKeys& named_keys() { return named_keys_; }
  const KeyFiles& files() const { return files_; }
  const std::shared_ptr<vault::Keys>& vault_keys() const { return vault_; }
  // The named keys and the ring's master key, as far as Vault wraps them.
  absl::StatusOr<std::vector<vault::StoredKey>> KeysInVault(client::Cancellation* cancel);
  // The data key of an object under SSE-S3 or SSE-KMS.
  absl::StatusOr<crypto::Key> OpenEnvelope(const crypto::Envelope& envelope);
  // Fails if a restart would leave this endpoint without a key that the store uses. It changes nothing.
  absl::Status CheckKeys(client::Cancellation* cancel);

  // The key for new objects, as of at most a second ago. Creates the ring if there is none.
  absl::StatusOr<crypto::RingKey> CurrentKey();
  absl::StatusOr<crypto::Key> FindKey(const std::string& id);

  // The record, without opening it; absent before the first use of SSE-S3.
  absl::StatusOr<std::optional<crypto::WrappedRing>> Describe(
      client::Cancellation* cancel = nullptr);
  struct SealingKeyUse {
    bool wraps_ring = false;
    std::string former = "";  // otherwise the id of one that did, and that the cluster still has
  };
  absl::StatusOr<SealingKeyUse> FindSealingKeyUse(client::Cancellation* cancel);
  // Whether a master key for a new ring is at hand.
  absl::Status CheckMayCreate();
  // Whether a master key that opens `ring` is at hand.
  absl::Status CheckOpens(const crypto::WrappedRing& ring);

  // Adds a key for new objects, unless the ring is full, and wraps the whole ring anew, in one write:
  // with the sealing key if `to_sealing_key` is set, or else with the first key of the key file. With
  // neither, the master key stays where it is.
  absl::StatusOr<crypto::WrappedRing> Rotate(bool to_sealing_key);
  // The same with a master key from `source`.
  absl::StatusOr<crypto::WrappedRing> RotateTo(crypto::MasterKey::Source source);

 private:
  struct Record {
    uint64_t generation = 0;  // 0: there is none
    std::string text;
    std::string former_sealing_key = {};  // the fingerprint of the last one that wrapped the ring
  };
  struct OpenRing {
    Record record;
    crypto::MasterKey::Source master_source;
    crypto::KeyRing keys;
    std::string wrapped_by_vault;
  };
  using Snapshot = std::shared_ptr<const OpenRing>;

  // One attempt of Rotate; absent if `old` is no longer current.
  absl::StatusOr<std::optional<crypto::WrappedRing>> Replace(const Snapshot& old,
                                                             crypto::MasterKey::Source source);
  bool MayKeep(const Snapshot& ring) const;
  absl::StatusOr<Record> Load(client::Cancellation* cancel = nullptr);
  // False if the record's generation is another one.
  absl::StatusOr<bool> Store(const Record& record);
  // The current ring; null if there is none.
  absl::StatusOr<Snapshot> Refresh();
  absl::StatusOr<crypto::KeyRing> Open(const crypto::WrappedRing& ring);
  absl::StatusOr<crypto::MasterKey::Source> SourceOfNewRing();
  absl::StatusOr<crypto::MasterKey> MasterKeyForWrapping(crypto::MasterKey::Source source);
  absl::StatusOr<crypto::MasterKey> NewMasterKeyInVault();
  // The current one first; empty if the cluster has none.
  absl::StatusOr<std::vector<crypto::Key>> SealingKeys();

  client::Client& client_;
  const KeyFiles files_;
  const std::shared_ptr<vault::Keys> vault_;
  NamedKeys named_keys_;
  absl::Mutex mu_;
  Snapshot ring_ ABSL_GUARDED_BY(mu_);
  SteadyTime fresh_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
