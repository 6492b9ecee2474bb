// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/auto_encryption.h"

#include "client/admin/records.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/key_ring_store.h"

namespace ballast::s3 {
namespace {

constexpr char kAutoEncryptionKey[] = ".ballast/s3/auto_encryption";

absl::StatusOr<bool> HasAutoEncryption(client::Client& client) {
  const absl::Status found = client.Stat(kAutoEncryptionKey).status();
  if (ReasonOf(found) != v1::REASON_OBJECT_NOT_FOUND) RETURN_IF_ERROR(found);
  return found.ok();
}

// Returns whether any bucket lacked the default.
absl::StatusOr<bool> AddMissingDefaults(Buckets& buckets) {
  ASSIGN_OR_RETURN(const auto lacking,
                   buckets.Select([](const Bucket& one) { return one.encryption.empty(); }));
  bool changed = false;
  for (const Bucket& bucket : lacking) {
    const absl::Status stored = buckets.Change(bucket.name, [](Bucket& /*gets_the_default*/) {});
    // Neither of these buckets accepts writes.
    if (client::IsUnreadableRecord(stored) ||
        (!stored.ok() && ErrorOf(stored).name == kNoSuchBucket.name)) {
      continue;
    }
    RETURN_IF_ERROR(stored);
    changed = true;
  }
  return changed;
}

}  // namespace

absl::Status ApplyAutoEncryption(client::Client& client, Bucket& bucket) {
  if (!bucket.encryption.empty() || !bucket.view.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_on, HasAutoEncryption(client));
  if (is_on) bucket.encryption = kAutoEncryptionDefault;
  return absl::OkStatus();
}

absl::Status EnableAutoEncryption(client::Client& client, const std::string& key_file) {
  ASSIGN_OR_RETURN(const bool was_on, HasAutoEncryption(client));
  if (!was_on) {
    RETURN_IF_ERROR(KeyRingStore(client, key_file).CurrentKey().status());
    RETURN_IF_ERROR(client::Records(client).Store(kAutoEncryptionKey, "", std::nullopt).status());
  }
  Buckets buckets(client);
  ASSIGN_OR_RETURN(const bool changed, AddMissingDefaults(buckets));
  if (!changed) return absl::OkStatus();
  RETURN_IF_ERROR(buckets.InvalidateReads());
  client::CacheAge::AwaitExpiry();
  return AddMissingDefaults(buckets).status();  // those that other nodes were creating
}

absl::Status DisableAutoEncryption(client::Client& client) {
  ASSIGN_OR_RETURN(const bool is_on, HasAutoEncryption(client));
  if (!is_on) return absl::OkStatus();
  const absl::Status removed = client::Records(client).Remove(kAutoEncryptionKey);
  return ReasonOf(removed) == v1::REASON_OBJECT_NOT_FOUND ? absl::OkStatus() : removed;
}

}  // namespace ballast::s3
