// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "catalog/buckets/bucket.h"
#include "catalog/config/destinations.h"
#include "client/public/client.h"
#include "replication/check/copy_comparison.h"
#include "replication/recovery/format.h"
#include "replication/remote_link.h"
#include "replication/transfer/kms_probe.h"

namespace ballast::recovery {

// A store as a destination describes it.
struct CopySource {
  RemoteFiles files;
  Description description;
  std::vector<std::string> generations = {};  // oldest first
};

// Reads the newest description of the one source that `sealing_key` opens. It never falls back to an
// older one by itself, which could bring back revoked keys. With `generation`, the records are that
// one's, and the objects still the newest that can be read.
absl::StatusOr<CopySource> OpenCopySource(s3::importer::Store& store,
                                          const std::string& sealing_key,
                                          const std::string& generation);

struct RestoreOptions {
  uint32_t parallel = 16;
  bool dry_run = false;
  bool with_deleted = false;
  bool allow_incomplete = false;
};

// Counts subjects by what is said about them, and keeps a few examples. Thread-safe.
class Remarks {
 public:
  void Add(const std::string& remark, const std::string& subject);
  std::vector<std::string> Lines() const;

 private:
  struct Subjects {
    uint64_t count = 0;
    std::string examples;
  };
  mutable absl::Mutex mu_;
  std::map<std::string, Subjects> remarks_ ABSL_GUARDED_BY(mu_);
};

// Of one pass over the copy.
struct Tally {
  std::atomic<uint64_t> versions = 0;
  std::atomic<uint64_t> markers = 0;
  std::atomic<uint64_t> bytes = 0;
  Remarks gaps;  // make the copy incomplete
  Remarks notes;
};

struct RestoreJob {
  const RestoreOptions& options;
  const s3::Destination& copy;
  const CopySource& source;
  client::Client& client;         // of the new store
  s3::importer::Store& endpoint;  // likewise
  client::Cancellation& cancel;
};

struct BucketPlan {
  s3::Bucket settings;
  std::string remote_bucket = "";    // empty: it was not replicated
  const BucketCopy* copy = nullptr;  // null: nothing lists its objects
  bool tags_decide_access = false;
  // The survey sets these.
  bool has_null_versions = false;
  bool lost_changes = false;  // so the listed ACLs and tags may be outdated
};

// One pass over one bucket.
struct BucketPass {
  const RestoreJob& job;
  const BucketPlan& bucket;
  Tally& tally;
  replication::RemoteLink& link;
  replication::RemoteTraits traits;
  s3::importer::KmsProbe& kms;
  replication::MayHaveExpired may_have_expired = nullptr;  // null: no lifecycle rules are known
};

enum class Walk {
  kSurvey,        // writes nothing, and completes the plan
  kNullVersions,  // they can be written only before versioning is enabled
  kEverything,
};

// Visits the keys of the inventory, the journal and the remote bucket, several at a time. Holds the
// journal in memory. Stops at the first key that keeps failing.
absl::Status WalkBucket(const RestoreJob& job, Walk walk, BucketPlan& bucket, Tally& tally);

// What a description asks of the new store. It points into the description.
struct StorePlan {
  std::vector<BucketPlan> buckets;
  std::vector<const Description::Record*> records;  // that are stored as they are
  std::vector<std::string> kms_keys;
  uint64_t complete_unix_ms = 0;  // 0: the copy never was complete
  std::string resume_command;     // of replication
};

// Pure. What cannot come back is in the tally.
absl::StatusOr<StorePlan> PlanStore(const Description& description, bool with_deleted,
                                    Tally& tally);

// The changes that a restore makes, in the order of the methods. A record of the store remembers
// the stage, and each can be repeated. Until Finish, only the store's own keys can read anything.
class NewStore {
 public:
  enum class Stage { kEmpty, kObjects, kSettings, kDone };

  explicit NewStore(const RestoreJob& job) : job_(job) {}

  // Changes nothing. FAILED_PRECONDITION unless the store is empty, or has begun this same restore.
  absl::StatusOr<Stage> Check();
  absl::Status Begin() { return Record(Stage::kObjects); }
  absl::Status Fill(BucketPlan& bucket, Tally& tally);
  // Puts the identities and settings in force.
  absl::Status Finish(const StorePlan& plan, Tally& tally);

 private:
  absl::Status Record(Stage stage);
  absl::Status StoreRecord(const Description::Record& record, Tally& tally);
  absl::Status ApplySettings(const BucketPlan& plan, Tally& tally);

  const RestoreJob& job_;
  std::string sealing_key_;
};

}  // namespace ballast::recovery
