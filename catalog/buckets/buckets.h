// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/bucket.h"
#include "catalog/documents/lifecycle_rules.h"
#include "client/client.h"
#include "client/master/recent_values.h"

namespace ballast::s3 {

// A recent record may be a second old.
enum class Freshness { kRecent, kCurrent };

// An attribute of a record. A writer that does not know it drops it, so it is never out of date.
inline constexpr char kPlainBucketEntry[] = "plain-bucket";

// The stored form of a bucket's settings. DATA_LOSS.
std::string EncodeBucket(const Bucket& bucket);
absl::StatusOr<Bucket> DecodeBucket(const std::string& name, const std::string& text);

// Buckets: one small object each, below kReservedPrefix, as JSON. The objects of bucket B are called B/KEY, which
// is what `ballast ls B/` shows.
//
// Guarantees: Find may return a state that is a second old; all else reads the current one. Delete and the writes that
// are guarded by Admit exclude each other on all endpoints (client/object/write_guard.h).
// A view is no bucket here: unless a method says otherwise, List omits it and the others fail with InvalidBucketState.
// Concurrency: thread-safe. Failure: NoSuchBucket, InvalidBucketName, OperationAborted, and the client's.
class Buckets {
 public:
  // `cancel` ends the reading and listing of records.
  explicit Buckets(client::Client& client, client::Cancellation* cancel = nullptr)
      : client_(client), cancel_(cancel) {}

  // With a write_epoch of at least `epoch_min`.
  absl::StatusOr<Bucket> Find(const std::string& name, uint64_t epoch_min = 0);
  absl::StatusOr<Bucket> FindCurrent(const std::string& name);
  // By name.
  absl::StatusOr<std::vector<Bucket>> List();
  // The same three, but they also return the records of views.
  absl::StatusOr<Bucket> FindRecord(const std::string& name, Freshness freshness);
  absl::StatusOr<std::vector<Bucket>> ListRecords();
  // As ListRecords for a range of client::Records::Scan, until `visit` returns false.
  using Visitor = absl::FunctionRef<bool(Bucket&&)>;
  absl::Status ScanRecords(const client::ListOptions& range, Visitor visit);
  // Of all records, without reading them.
  absl::StatusOr<std::vector<std::string>> ListNames();
  absl::StatusOr<std::vector<std::string>> ListFirstNames(size_t count);
  // As List, but keeps only the `wanted` ones in memory. Their `rules` and `access` are set afterwards.
  using Filter = absl::FunctionRef<bool(const Bucket&)>;
  absl::StatusOr<std::vector<Bucket>> Select(Filter wanted);
  // The same, but it may omit plain buckets, which it then does not read: those without lifecycle, policy,
  // replication, snapshots and rules_pending.
  absl::StatusOr<std::vector<Bucket>> SelectUnlessPlain(Filter wanted);
  // The size of List. It does not read plain buckets.
  absl::StatusOr<uint64_t> Count();
  // For names that no new record can take. Its absence is cached, too.
  absl::StatusOr<bool> HasRecord(const std::string& name);
  // OK also if it exists; it is then unchanged.
  absl::Status Create(const Bucket& fresh);
  // The same, and returns the bucket that exists now. `fresh` may be a view; a bucket cannot take the name of one.
  // Sets `*is_new`, if that is given, when this call has created it.
  absl::StatusOr<Bucket> FindOrCreate(const Bucket& fresh, bool* is_new = nullptr);

  // Whether the store has MinIO's root key, or was converted from its disks. Its new buckets are then `from_minio`.
  absl::StatusOr<bool> ReplacesMinio();
  // Also aborts its uploads. BucketNotEmpty.
  absl::Status Delete(const std::string& name);
  // Removes the record of a view, unless it has changed since it was read.
  absl::Status RemoveView(const Bucket& record);
  // Reads, changes and stores it; again if it was changed meanwhile.
  absl::Status Change(const std::string& name, const std::function<void(Bucket&)>& change);
  // The same, but `change` may refuse, and then nothing is stored.
  absl::Status TryChange(const std::string& name,
                         const std::function<absl::Status(Bucket&)>& change);

  // The same for versioning, object_lock, notification, undo, snapshots and replication. Returns when every
  // shard enforces them.
  absl::Status ChangeRules(const std::string& name,
                           const std::function<absl::Status(Bucket&)>& change);
  // Finishes a ChangeRules that is in progress or was interrupted, and returns the current bucket.
  absl::StatusOr<Bucket> SettleRules(const std::string& name);

  // Gives the shards the rules of the current record again. An endpoint of version 1.1 changes
  // the default encryption only in the record.
  absl::Status ResendRules(const std::string& name);

  // The client::WriteGuard of a request that began at `begun_unix_ms` and found the bucket as `seen`.
  // Cancels a deletion that is in progress. NoSuchBucket also if the bucket was deleted and created again
  // during the request.
  absl::StatusOr<uint64_t> Admit(const Bucket& seen, uint64_t begun_unix_ms, uint64_t epoch_min);
  // After this, no guarded write succeeds on the strength of a record that was read before.
  absl::Status InvalidateReads();
  // What FindReadable has derived from records, by the view's name.
  client::RecentValues<std::shared_ptr<const View>>& recent_views() { return views_; }

 private:
  // In any state.
  absl::StatusOr<Bucket> Load(const std::string& name);
  void ParseSettings(Bucket& bucket);
  absl::StatusOr<std::vector<Bucket>> SelectRecords(bool with_plain, Filter wanted);
  // Replaces bucket.generation, and updates it. False if the record has another one.
  absl::StatusOr<bool> Store(Bucket& bucket);
  // Fails if some group does not respond, before a record promises rules.
  absl::Status CheckGroupsTakeRules(const std::string& name);
  // STALE_WRITE_EPOCH: read the record again.
  absl::Status SendRules(const Bucket& bucket);
  absl::Status CheckEmpty(const std::string& name);
  // Aborts the uploads of a deleted bucket, then removes its record.
  absl::Status Purge(const Bucket& deleted);
  void LearnEpoch(uint64_t epoch);
  // The cached record, which is forgotten if it is older. Whoever is shown a bucket may thus use it at once.
  std::optional<Bucket> LearnGeneration(const std::string& name, uint64_t generation);

  std::atomic<uint64_t> epoch_{0};  // the highest write epoch seen
  client::Client& client_;
  client::Cancellation* const cancel_;
  client::RecentValues<Bucket> known_;
  client::RecentValues<bool> exists_;  // for HasRecord
  client::RecentValues<std::shared_ptr<const View>> views_;
};

// Whether the shards have rules for it.
inline bool HasShardRules(const Bucket& bucket) {
  return !bucket.versioning.empty() || !bucket.notification.empty() || !bucket.undo.empty() ||
         !bucket.snapshots.empty() || !bucket.replication.empty() || !bucket.compression.empty() ||
         !bucket.encryption.empty() || !bucket.storage_class.empty();
}

// The attributes to store with its record.
client::MetadataPairs BucketAttributes(const Bucket& bucket);

// Reading a bucket's record takes several times its size in memory, and precedes authorization. So the
// process reads only a few of the large ones at a time. Thread-safe.

// After the record was read or written.
void NoteBucketRecordBytes(const std::string& name, size_t bytes);

// Runs `read`, after a wait if the record was last noted as large. SlowDown if that takes too long.
absl::Status RunInTurnOfBucket(const std::string& name, absl::FunctionRef<void()> read);

}  // namespace ballast::s3
