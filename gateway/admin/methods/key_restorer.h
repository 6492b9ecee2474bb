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
#include "client/public/operations.h"
#include "common/base/steady_time.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/model/buckets.h"
#include "protos/object_info.pb.h"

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
