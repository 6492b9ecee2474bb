// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "catalog/buckets/buckets.h"
#include "catalog/documents/undo_window_text.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/types/objects/buckets.h"
#include "protos/history.pb.h"

namespace ballast::s3 {

struct DeletedBucket {
  Bucket
      bucket;  // without snapshots and replication; `generation` tells it from others of its name
  uint64_t expires_unix_ms = 0;
  std::string stored = "";  // `bucket` as it was read, with the fields of newer releases

  uint64_t deleted_unix_ms() const { return bucket.periods_unix_ms.back(); }
  // For History::Get.
  std::string HistoryName() const;
};

// The records of deleted buckets, kept for their undo window: one object below kReservedPrefix for each name,
// with the last few buckets of each owner that had it. A bucket that was restored stays among them, and is recognized by its
// creation time.
//
// Thread-safe and cheap to construct; the client and `cancel` outlive it. Failure: the client's.
class DeletedBuckets {
 public:
  explicit DeletedBuckets(client::Client& client, client::Cancellation* cancel = nullptr)
      : client_(client), cancel_(cancel) {}

  // Records a bucket whose own record, at `record_key`, says that it is deleted. It can be repeated. Returns
  // whether the bucket is kept, which it is not in a full store.
  absl::StatusOr<bool> Keep(const Bucket& deleted, const std::string& record_key);
  // Begins the period of a bucket that is about to be created or restored, after all earlier ones of its name.
  absl::Status BeginPeriod(Bucket& fresh);
  // Encodes a bucket that is being restored, with the unknown fields that it had when it was deleted.
  absl::StatusOr<std::string> EncodeRestored(const Bucket& restored);
  // Lets the window of a bucket that has been restored apply to its earlier entries again. It can be repeated.
  absl::Status AttachEntries(const DeletedBucket& restored);

  // Those whose window has not ended or that still have entries, newest first.
  absl::StatusOr<std::vector<DeletedBucket>> Find(const std::string& name, uint64_t now_unix_ms);
  absl::StatusOr<std::vector<std::string>> ListNames();

  // Removes the records that Find no longer returns. Returns the first failure.
  absl::Status Sweep(uint64_t now_unix_ms);

 private:
  struct Record {
    std::vector<DeletedBucket> buckets;  // newest first
    uint64_t generation = 0;
  };

  // A missing or damaged record is empty, so that it never blocks its name.
  absl::StatusOr<Record> Load(const std::string& name);
  // GENERATION_MISMATCH.
  absl::Status Store(const std::string& name, const Record& record);
  // Sets the times of expiry. A bucket that still has entries expires after `now_unix_ms`.
  absl::StatusOr<std::vector<v1::GetHistoryResponse::Bucket>> ReadExpiry(Record& record,
                                                                         uint64_t now_unix_ms);
  absl::Status SweepName(const std::string& name, uint64_t now_unix_ms);

  client::Client& client_;
  client::Cancellation* const cancel_;
};

// A bucket's undo window (docs/recover/undo.md), and which deleted entries are its own. Pure.

// Of Bucket::undo. DATA_LOSS.
absl::StatusOr<UndoWindow> UndoWindowOf(const Bucket& bucket);
std::string EncodeUndoWindow(UndoWindow window);

// The times during which the bucket had its name, alternately from and until, both inclusive. The last period
// has no end while the bucket exists. Never empty.
std::vector<uint64_t> PeriodsOf(const Bucket& bucket);
bool IsInPeriods(const std::vector<uint64_t>& periods, uint64_t unix_ms);

// Selects one bucket's deleted entries from those of its name.
struct EntryOwner {
  std::vector<uint64_t> periods;
  uint64_t deleted_revision = 0;  // if the bucket is deleted, or was restored
  bool any_period = false;
  std::set<std::string> other_buckets = {};  // for kUnbucketed: all that exist

  bool Covers(absl::string_view key) const {
    return !other_buckets.contains(std::string(BucketOfKey(key)));
  }
  bool Owns(const v1::DeletedEntry& entry) const {
    if (!Covers(entry.object().key())) return false;
    if (any_period) return true;
    return entry.deleted_revision() != 0 ? entry.deleted_revision() == deleted_revision
                                         : IsInPeriods(periods, entry.removed_unix_ms());
  }
};

}  // namespace ballast::s3
