// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "tools/import/restore/store_plan.h"

namespace ballast::recovery {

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
