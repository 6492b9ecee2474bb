// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "importer/restore/job.h"

namespace ballast::recovery {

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
