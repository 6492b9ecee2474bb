// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace ballast::client {

// Limits the connections that are in use, for each server and in all.
//
// A request gets all its slots at once or none, so requests cannot deadlock. One that waits for a slow
// server does not delay those for other servers, and the oldest is never overtaken for its own slots.
// A request for more than the total runs alone. Thread-safe; outlives its slots.
class ConnectionSlots {
 public:
  ConnectionSlots(size_t total_max, size_t per_server_max)
      : total_max_(total_max), per_server_max_(per_server_max) {}

  // Waits for a slot for each address. They are held until the result is destroyed.
  //   RESOURCE_EXHAUSTED / OVERLOADED   the timeout has passed
  absl::StatusOr<std::shared_ptr<void>> Acquire(std::vector<std::string> addresses,
                                                absl::Duration timeout);

  size_t waiting() const;

 private:
  struct Claim;

  bool Fits(const Claim& claim) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Add(const Claim& claim) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Subtract(const Claim& claim) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void GrantWaiting() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Release(Claim& claim);

  const size_t total_max_;
  const size_t per_server_max_;
  mutable absl::Mutex mu_;
  std::map<std::string, size_t> used_ ABSL_GUARDED_BY(mu_);  // no entry is 0
  size_t total_ ABSL_GUARDED_BY(mu_) = 0;                    // = the sum of used_
  std::list<Claim*> waiting_ ABSL_GUARDED_BY(mu_);           // oldest first
};

}  // namespace ballast::client
