// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <deque>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/env/executor.h"
#include "services/master/maintenance/repair/copy_census.h"

namespace ballast::master {

class Leader;

// Serves CountCopies. One census runs at a time, one slice per turn of the executor, so the load
// does not grow with the number of callers. Equal requests that wait share the next census.
//
// Concurrency: the executor, except for reads of the database. `done` runs once, unless the term
// ends first.
class CensusQueue {
 public:
  static constexpr size_t kCallsMax = 256;
  using Done = absl::AnyInvocable<void(absl::StatusOr<v1::CountCopiesResponse>)>;

  explicit CensusQueue(Leader& leader) : leader_(leader) {}

  void Count(const v1::CountCopiesRequest& request, Done done);

 private:
  struct Job {
    CopyCensus census;
    std::vector<Done> callers;
  };
  void StepSoon();
  void Step();

  Leader& leader_;
  std::deque<Job> jobs_;  // the first is running
  size_t calls_ = 0;      // callers of all jobs
  Lifetime life_;
};

}  // namespace ballast::master
