// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/auto_encryption.h"

#include "client/admin/records.h"
#include "client/master/cache_age.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/unbucketed.h"
#include "gateway/s3/model/encryption_setting.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/key_ring_store.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/vault/keys.h"

namespace ballast::s3 {
namespace {

constexpr char kAutoEncryptionKey[] = ".ballast/s3/auto_encryption";

constexpr char kAutoAlgorithmEntry[] = "x-ballast-algorithm";

enum class AutoMode { kOff, kS3, kKms };

absl::StatusOr<AutoMode> ReadAutoMode(client::Client& client) {
  const auto found = client.Stat(kAutoEncryptionKey);
  if (ReasonOf(found.status()) == v1::REASON_OBJECT_NOT_FOUND) return AutoMode::kOff;
  RETURN_IF_ERROR(found.status());
  return MetadataOf(*found, kAutoAlgorithmEntry) == kSseKmsAlgorithm ? AutoMode::kKms
                                                                     : AutoMode::kS3;
}

absl::Status WriteAutoMode(client::Client& client, bool kms) {
  const client::MetadataPairs mode = {
      {kAutoAlgorithmEntry, kms ? kSseKmsAlgorithm : kSseS3Algorithm}};
  return client::Records(client).Store(kAutoEncryptionKey, "", std::nullopt, mode).status();
}

// A rule that is already on stays as it is if the keys cannot be used.
absl::Status StoreAutoMode(client::Client& client, const KeyFiles& files, bool was_on) {
  KeyRingStore ring(client, files);
  // A start does not wait for Vault: writes fail until it responds.
  if (const auto names = ring.vault_keys()->Names(); names.ok() && !names->empty())
    return WriteAutoMode(client, /*kms=*/true);
  if (was_on) {  // until the ring needs a key off the disks, other nodes may have none
    ASSIGN_OR_RETURN(const auto stored, ring.Describe());
    if (!stored.has_value() || stored->master_source != crypto::MasterKey::Source::kKeyFile) {
      return absl::OkStatus();
    }
  }
  const absl::Status kms = ring.named_keys().CurrentKey("").status();
  if (!kms.ok()) {
    if (was_on) return absl::OkStatus();
    if (!absl::IsUnimplemented(kms)) return kms;
    RETURN_IF_ERROR(ring.CurrentKey().status());
  }
  return WriteAutoMode(client, kms.ok());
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
  if (!bucket.encryption.empty() || !bucket.view.empty() || bucket.name == kUnbucketed) {
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode == AutoMode::kS3) bucket.encryption = kAutoEncryptionDefault;
  if (mode == AutoMode::kKms) bucket.encryption = EncryptionSetting{.uses_kms = true}.Document();
  return absl::OkStatus();
}

absl::Status EnableAutoEncryption(client::Client& client, const std::string& key_file) {
  return EnableAutoEncryption(client, KeyFiles(key_file, ""));
}

absl::Status EnableAutoEncryption(client::Client& client, const KeyFiles& files) {
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode != AutoMode::kKms) RETURN_IF_ERROR(StoreAutoMode(client, files, mode == AutoMode::kS3));
  Buckets buckets(client);
  ASSIGN_OR_RETURN(const bool changed, AddMissingDefaults(buckets));
  if (!changed) return absl::OkStatus();
  RETURN_IF_ERROR(buckets.InvalidateReads());
  client::CacheAge::AwaitExpiry();
  return AddMissingDefaults(buckets).status();  // those that other nodes were creating
}

absl::Status DisableAutoEncryption(client::Client& client) {
  ASSIGN_OR_RETURN(const AutoMode mode, ReadAutoMode(client));
  if (mode == AutoMode::kOff) return absl::OkStatus();
  const absl::Status removed = client::Records(client).Remove(kAutoEncryptionKey);
  return ReasonOf(removed) == v1::REASON_OBJECT_NOT_FOUND ? absl::OkStatus() : removed;
}

}  // namespace ballast::s3
