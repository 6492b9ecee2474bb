// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/methods/call.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/deleted_buckets.h"
#include "client/public/operations.h"
#include "common/base/steady_time.h"
#include "protos/history.pb.h"
#include "protos/object_info.pb.h"

namespace ballast::admin {

// The keys that a request names.
struct KeySelection {
  std::string bucket;
  std::string prefix;  // begins with the bucket and a slash
  bool exact = false;  // only the key that equals the prefix
};

// BUCKET or BUCKET/PREFIX; with `exact`, BUCKET/KEY. INVALID_ARGUMENT.
absl::StatusOr<KeySelection> SelectKeys(const std::string& target, bool exact);

struct KeyVisitor {
  absl::FunctionRef<void(const v1::ObjectInfo&)> entry;
  absl::FunctionRef<void(const v1::DeletedEntry&)> deleted;
  absl::FunctionRef<absl::Status(const std::string& key)> finish;  // its error ends the scan
};

// Visits each selected key that has entries or deleted entries, in order: first its entries, then the deleted ones
// of `owner`, both newest first.
//
// A key's deleted entries are read after its entries, so one that is removed meanwhile may be visited twice, but
// is never missed. The visitor may change the keys that it has finished. Holds one page of each kind.
absl::Status ScanKeyHistory(Call& call, const KeySelection& keys, const s3::EntryOwner& owner,
                            const KeyVisitor& visitor);

}  // namespace ballast::admin

namespace ballast::s3 {
struct DataKey;
}  // namespace ballast::s3

namespace ballast::admin {

// The writes with which a rewind or an undelete changes the keys of one bucket. Each fails if the key's object no
// longer has the generation `current` (0: it has none), or if the bucket has been deleted.
//
// The writes are thread-safe. The call outlives it.
class KeyRestorer {
 public:
  KeyRestorer(Call& call, s3::Bucket bucket);

  // Whether an entry, which may be a deleted one, can become its key's object.
  //   PERMISSION_DENIED   it has a public ACL, and the bucket blocks those
  //   CHUNK_UNAVAILABLE   the disks in service lack some of its data
  //   NOT_FOUND           it is no longer kept
  absl::Status Check(const v1::ObjectInfo& entry) const;

  // The copy of an unencrypted version gets the bucket's default encryption.
  absl::Status Copy(const v1::ObjectInfo& version, uint64_t current);
  // Returns the generation of the key's object now.
  absl::StatusOr<uint64_t> Restore(const v1::ObjectInfo& deleted, uint64_t current);
  // As Restore, but with the encryption that Copy gives.
  absl::Status RestoreEncrypted(const v1::ObjectInfo& deleted, uint64_t current);
  absl::Status Delete(const std::string& key, uint64_t current);
  absl::Status RemoveEntry(const v1::ObjectInfo& entry);

  // Returns perform(i) for each i below `count`, run in parallel. Calls `progress` on this thread every few
  // seconds, over all calls. CANCELLED, and the error of `progress`.
  absl::StatusOr<std::vector<absl::Status>> PerformAll(
      size_t count, absl::FunctionRef<absl::Status(size_t)> perform,
      absl::FunctionRef<absl::Status()> progress);

 private:
  client::WriteGuard Guard();
  absl::Status CheckAcl(const v1::ObjectInfo& entry) const;
  absl::Status CheckChunks(const std::string& key, uint64_t generation) const;
  // None if a copy of the entry stays as it is stored.
  absl::StatusOr<std::optional<s3::DataKey>> KeyForCopy(const v1::ObjectInfo& entry) const;

  Call& call_;
  const s3::Bucket bucket_;
  const bool blocks_public_acls_;
  s3::Buckets buckets_;
  SteadyTime next_progress_;
};

}  // namespace ballast::admin
