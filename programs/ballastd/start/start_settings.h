// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/identity/access_keys.h"
#include "client/public/client.h"
#include "common/env/files/file_system.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

// Stores what the flags say, and the defaults of a new store. Returns the number of copies that is set now.
absl::StatusOr<uint32_t> ApplySettings(client::Client& client, const StoreOptions& flags,
                                       uint32_t replicas_at_first, std::vector<std::string>& notes);

// What a start concludes from the security state on its disks.

// After a restore, the operator may have put back only a sealing-ID.key.
// Requires: there is no other controller, which would supply the present key.
absl::Status AdoptNamedSealingKey(security::SecurityStore& store);

// Whether an earlier release has served this store to other machines without securing it. A store that
// leaves loopback now is marked first, so that no later start takes it for one.
absl::StatusOr<bool> WasLeftOpen(FileSystem& fs, const std::string& controller_folder,
                                 const security::StoredSecurity& stored,
                                 const StoreOptions& options);

// The access key and the buckets that ballastd's options ask for. Both functions run at every start,
// write only what differs, and never remove anything. An option that an earlier start had too gives
// nobody access again. `node` is Store::NodeKey.

// What may be printed about the key. It never holds a supplied secret.
struct ProvisionedKey {
  std::string id;                // empty: the store has keys, and the options select none
  std::string generated_secret;  // empty unless this start generated it
  std::string note;              // what the operator should know; may be empty
};

// Creates the key if the store has none, and applies a changed secret to an existing id. An unknown
// id, which may have been revoked, or an unknown secret without an id changes nothing and gets a note.
// `first`: the keys that the store has came from a conversion or a file, and do not count.
absl::StatusOr<ProvisionedKey> ProvisionKey(client::Client& client, const client::AccessKey& wanted,
                                            bool first = false, const std::string& node = "");
// For a key that the start has stored by other means.
absl::Status RecordSuppliedKey(client::Client& client, const client::AccessKey& key,
                               const std::string& node);

// INVALID_ARGUMENT unless each entry is NAME or NAME:ACCESS, with an access of `mc anonymous set`.
absl::Status ValidateBucketAccess(const std::vector<std::string>& entries);

// Creates the missing buckets, with their anonymous access unless they were removed. INVALID_ARGUMENT: an invalid name; none is created then.
absl::Status ProvisionBuckets(client::Client& client, const std::vector<std::string>& entries,
                              const std::string& node = "");

// What one start of ballastd leaves for later ones, on any node: an object below kReservedPrefix, as a JSON
// object of strings (programs/ballastd/FORMATS.md). It is part of the metadata and its backups.
struct StartRecord {
  std::string name;
  std::map<std::string, std::string> fields;
  uint64_t generation = 0;  // 0: it does not exist

  // Empty if it is absent.
  std::string Field(const std::string& field) const;
};

// DATA_LOSS if it has another format.
absl::StatusOr<StartRecord> ReadStartRecord(client::Client& client, const std::string& name,
                                            client::Cancellation* cancel = nullptr);
// The same, but one that is unreadable has its generation and no fields.
absl::StatusOr<StartRecord> ReadStartRecordOrBlank(client::Client& client, const std::string& name);
// Durable on return, and updates the generation. GENERATION_MISMATCH if it was changed meanwhile.
absl::Status WriteStartRecord(client::Client& client, StartRecord& record);
// The same in place of whatever is stored, even if that is unreadable.
absl::Status ReplaceStartRecord(client::Client& client, StartRecord& record);

}  // namespace ballast::standalone
