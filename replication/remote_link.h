// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/buckets/buckets.h"
#include "catalog/config/destinations.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/types/objects/replica_origin.h"
#include "replication/core/key_stores.h"
#include "replication/limitations/records.h"
#include "replication/transfer/key_plan.h"
#include "replication/transfer/kms_probe.h"
#include "replication/transfer/remote_store.h"
#include "replication/transfer/store.h"

namespace ballast::replication {

// Marks a replica in a store that is not a Ballast.
inline constexpr char kOriginMetadata[] = "x-amz-meta-ballast-origin";
// It depends on the key, because a copy of the replica inherits it.
std::string OriginMetadata(const ReplicaOrigin& origin, const std::string& key);

// The id of kUnbucketed becomes that of the bucket that the key names, so that replicas are still recognized
// if that bucket is created later. An empty id stays empty.
std::string UnbucketedId(const std::string& id, const std::string& key);

struct RemoteTraits {
  std::string bucket_id;  // empty unless it is a Ballast
  bool versioned = false;
  bool suspended = false;
  bool takes_ciphertext = false;  // of SSE-C; a Ballast after 1.1

  bool is_ballast() const { return !bucket_id.empty(); }
};

// The connections to one bucket of a destination, and the reads of it. Keys are without a bucket. Thread-safe.
// Failure: as RemoteStore's.
class RemoteLink {
 public:
  // `destination` has its secret. `source_id` is the BucketIdOf the source. `cancel` outlives it.
  RemoteLink(const s3::Destination& destination, std::string bucket, std::string source_id,
             const client::Cancellation& cancel);

  s3::importer::RemoteStore& store() { return store_; }
  KnownLimitations& limitations() { return limitations_; }
  const std::string& source_id() const { return source_id_; }
  // For kUnbucketed at another kind of store, ReadTraits changes it to the name of a real bucket.
  std::string bucket() const;
  // The name at the destination of a key of the source.
  std::string NameOf(const std::string& key) const;
  // A GET; with an empty id, of the current version.
  s3::importer::StoreRequest Request(const std::string& key,
                                     const std::string& version_id = "") const;

  absl::StatusOr<RemoteTraits> ReadTraits();
  absl::StatusOr<bool> HasObjectLock();
  s3::importer::KeyLister Lister(const RemoteTraits& traits, const std::string& prefix,
                                 size_t page_entries);
  // As in KeyStores.
  absl::StatusOr<std::optional<RemoteEntry>> Head(const RemoteTraits& traits,
                                                  const std::string& key,
                                                  const std::string& version_id);
  absl::StatusOr<std::vector<RemoteEntry>> List(const RemoteTraits& traits, const std::string& key);
  // The request that deletes an entry and retains it. Without `by_id`, a versioned bucket adds a marker instead.
  s3::importer::StoreRequest RetainRequest(const std::string& key, const RemoteEntry& entry,
                                           bool by_id) const;

  // Adds the headers for an encrypted version with those of `mode`. It keeps its kind of encryption and its KMS key.
  // Another kind of store may use its bucket's default KMS key instead, or, if it cannot encrypt at all, get plaintext
  // with the administrator's consent. Otherwise FAILED_PRECONDITION. It asks with uploads to `key`, which it aborts.
  absl::Status AddEncryption(const std::string& key, const s3::importer::Headers& mode,
                             s3::importer::Headers& headers);

 private:
  enum class Support { kUnknown, kYes, kNo };

  // The id under which the source sent this entry: its own, or that of a store it was restored from.
  std::string SenderOf(const std::string& key, const RemoteEntry& entry) const;
  absl::Status LocateUnbucketed();
  absl::StatusOr<bool> TestEncryption(const std::string& key);
  // Empty if there is none.
  absl::StatusOr<s3::importer::Headers> DefaultKmsHeaders(const std::string& key);

  s3::importer::RemoteStore store_;
  s3::importer::KmsProbe kms_;
  KnownLimitations limitations_;
  const std::string bucket_;
  const std::string source_id_;
  const std::vector<std::string> predecessors_;
  const bool over_tls_;
  const bool allows_plaintext_;
  std::atomic<bool> locks_ = false;  // object lock cannot be disabled
  std::atomic<Support> encryption_ = Support::kUnknown;
  std::atomic<Support> unbucketed_ = Support::kUnknown;
  std::atomic<bool> to_ballast_ = false;
  absl::Mutex mu_;
  std::optional<s3::importer::Headers> default_kms_ ABSL_GUARDED_BY(mu_);
};

std::vector<RemoteEntry> RemoteEntriesOf(const s3::importer::History& history);

}  // namespace ballast::replication

namespace ballast::s3 {

// Of a destination that was read with its secret.
importer::StoreOptions StoreOptionsOf(const Destination& destination);

struct RemoteBucket {
  bool created = false;
  bool versioned = false;
  bool locks = false;
  std::vector<std::string> warnings;  // what it lacks of the source's settings
};

// Creates the bucket `name` at the destination if it is missing, in `region`, and enables versioning and object lock
// if the source has them. Tests that it accepts writes, and leaves no object there. Idempotent.
//
// Failure: that of `remote`, and FAILED_PRECONDITION if it is the source bucket, under whatever address.
absl::StatusOr<RemoteBucket> PrepareRemoteBucket(client::Client& client, importer::Store& remote,
                                                 const Bucket& source, const std::string& name,
                                                 const std::string& region = "");

}  // namespace ballast::s3
