// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/records/records.h"
#include "catalog/records/sealing_keys.h"
#include "client/client.h"
#include "client/master/recent_values.h"
#include "common/env/clock.h"

namespace ballast::client {

// Who may use the cluster through S3, and for what.
struct AccessKey {
  std::string id;      // 3..128 letters, digits and -_.@+, the first a letter or digit
  std::string secret;  // 8..128 printable characters without spaces
  bool read_only = false;
  std::vector<std::string>
      buckets;  // the only ones that it may use; empty: all, and to make new ones
  // Sessions are bound to it. It advances by 1 when a key works again, so that none of them does.
  uint64_t created_unix_ms = 0;
  std::string user = "";         // empty: the store's own account
  uint64_t expires_unix_ms = 0;  // 0: never
  bool disabled = false;
  std::string policy = "";  // JSON that narrows the key, not interpreted here; empty: none
  std::string name = "";
  std::string description = "";

  bool operator==(const AccessKey&) const = default;
};

// INVALID_ARGUMENT if the id or the secret is neither empty nor as above. Quotes neither.
absl::Status ValidateAccessKey(const AccessKey& key);
// The same for a key that may come from another store: its id is any IsAdoptedName, and its secret any line of 8 to 128 bytes.
absl::Status ValidateAdoptedKey(const AccessKey& key);

// The cluster's access keys: one small object each, below kReservedPrefix, as JSON. If the
// cluster has a sealing key, the secret is encrypted with it before it leaves this process.
//
// Guarantees: a change is durable when it is answered, and holds everywhere within a second: Find remembers an
// answer for that long, also that there is no such key. Concurrency: thread-safe. Failure: Client's.
class AccessKeys {
 public:
  explicit AccessKeys(Client& client, Clock& clock = RealClock());

  // Stores a key. An empty id or secret is drawn. ALREADY_EXISTS: there is one of this id. INVALID_ARGUMENT:
  // id or secret are not as above, or there are too many buckets.
  absl::StatusOr<AccessKey> Create(AccessKey wanted);
  // The same with the rules of ValidateAdoptedKey.
  absl::StatusOr<AccessKey> Adopt(AccessKey wanted);
  // The same, and records that the key `creator` has asked for it, unless that is empty. PERMISSION_DENIED if
  // the creator is gone or disabled; FAILED_PRECONDITION if it ends a chain of 32 existing keys.
  absl::StatusOr<AccessKey> AdoptFrom(const std::string& creator, AccessKey wanted);
  // The keys that were created with this one, directly or through others, even if those are gone.
  absl::StatusOr<std::vector<AccessKey>> ListCreatedBy(const std::string& id);
  // By the id of each key that has any. Each has created the next, and the last that key.
  absl::StatusOr<std::map<std::string, std::vector<std::string>>> ListCreators();
  // `wanted`, with a random id and secret where it has none. Stores nothing.
  static AccessKey GenerateMissing(AccessKey wanted);
  // Reads the key, lets `change` edit all but its id and user, and writes it if it differs. Repeats that if
  // the key was changed meanwhile. NOT_FOUND, INVALID_ARGUMENT, and the error of `change`.
  absl::StatusOr<AccessKey> Change(const std::string& id,
                                   absl::FunctionRef<absl::Status(AccessKey&)> change);
  // Not cached. A secret that cannot be decrypted is empty. NOT_FOUND.
  absl::StatusOr<AccessKey> Get(const std::string& id);
  // The keys of a user, or with an empty name those of the store's own account.
  absl::StatusOr<std::vector<AccessKey>> ListOf(const std::string& user);
  // By id. A secret that cannot be decrypted is empty.
  absl::StatusOr<std::vector<AccessKey>> List();
  // NOT_FOUND.
  absl::Status Remove(const std::string& id);

  // NOT_FOUND, also if its secret cannot be decrypted. As of a second ago at most.
  absl::StatusOr<AccessKey> Find(absl::string_view id);
  // Later calls of Find see the changes that were made before this one.
  void Forget() { found_.Forget(); }
  // Encrypts the secrets that were stored in plain text or with a previous key, if the cluster has a sealing key.
  absl::Status SealAll();

 private:
  struct Stored {
    AccessKey key;            // the secret is empty if it cannot be decrypted
    std::string sealed_with;  // empty: it is in plain text, or cannot be decrypted
    uint64_t generation = 0;
    std::vector<std::string> creators;  // ids; each has created the next, and the last this key
  };

  absl::StatusOr<Stored> Read(const std::string& id);
  // Null: of all users.
  absl::StatusOr<std::vector<AccessKey>> ReadAll(const std::string* user = nullptr);
  // `generation`: the one to replace; 0: none. Without `creators`, the stored ones are kept.
  absl::Status Write(const AccessKey& key, uint64_t generation,
                     const std::vector<std::string>& creators = {});
  absl::StatusOr<std::vector<std::string>> ChainEndingIn(const std::string& id);

  Client& client_;
  Clock& clock_;
  RecordCache found_;
  SealingKeys sealing_keys_;
};

}  // namespace ballast::client
