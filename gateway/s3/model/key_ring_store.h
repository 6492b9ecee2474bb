// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "common/base/steady_time.h"
#include "gateway/s3/crypto/envelope.h"
#include "gateway/s3/crypto/key_ring.h"
#include "gateway/s3/model/key_files.h"
#include "gateway/s3/model/named_keys.h"

namespace ballast::s3 {

// For messages. It appends, so that it cannot destroy a key.
inline constexpr char kCreateKeyFileCommand[] = "(umask 077; openssl rand -hex 32 >> FILE)";

// FAILED_PRECONDITION names the file and its problem.
absl::StatusOr<std::vector<crypto::Key>> ReadKeyFile(const std::string& path);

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
  // With the keys of a file on another machine, which is never opened. `keys` is not empty.
  KeyRingStore(client::Client& client, std::string file_name, const std::vector<crypto::Key>& keys);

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
  absl::StatusOr<std::optional<crypto::WrappedRing>> Describe();
  absl::StatusOr<std::optional<crypto::WrappedRing>> Describe(client::Cancellation* cancel);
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
