// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "admin/standby/progress.h"
#include "catalog/config/destinations.h"
#include "catalog/keys/key_ring_store.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"
#include "common/env/periodic_job.h"
#include "replication/check/check_records.h"
#include "replication/core/check_state.h"
#include "replication/progress.h"

namespace ballast::admin {

// The job that checks the copies in other stores (docs/design/replication.md#checking-the-copy). Every endpoint has one, and
// a Lease, which also holds the used budget, lets one at a time check a destination. Both arguments outlive it.
class CopyChecker {
 public:
  CopyChecker(client::Client& client, s3::KeyRingStore& ring);
  ~CopyChecker();

 private:
  using Checks = std::map<std::string, replication::StoredCheck>;

  JobResult Poll();
  absl::Status CheckAll();
  // Once a minute among all endpoints, asks whether the remote buckets are still there, and updates `checks`.
  absl::Status WatchDestination(const s3::Destination& destination,
                                std::vector<const s3::BoundTarget*> targets, Checks& checks);
  standby::Lease& LeaseOf(const s3::Destination& destination);
  // Runs one step for each target that is due, as far as the budget goes.
  absl::Status CheckDestination(const s3::Destination& destination,
                                std::vector<const s3::BoundTarget*> targets, Checks& checks);
  absl::Status CheckTarget(const s3::Destination& destination, const s3::BoundTarget& bound,
                           size_t target_count, standby::Lease& lease,
                           replication::CheckUsage& usage);

  client::Client& client_;
  s3::KeyRingStore& ring_;
  client::Cancellation stop_;
  const replication::CheckRecords records_;
  // Used by the job; both by destination.
  std::map<std::string, standby::Lease> leases_;
  std::map<std::string, uint64_t> generations_;
  SteadyTime next_round_;
  PeriodicJob job_;
};

}  // namespace ballast::admin
