// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/steady_condition.h"

namespace ballast::s3 {

// The open connections of a server, and how long each may wait for its client. A connection that
// waits too long is shut down from outside, which ends whatever it waits with, blocking or not.
// That costs a connection one store for each wait, where a timer of its own would cost system
// calls.
//
// Thread-safe.
class ConnectionTable {
 public:
  class Entry {
   public:
    explicit Entry(int socket) : socket_(socket) {}
    // From now on the connection waits for its client, at most until `end`. `idle`: it waits for a
    // request, so that nothing is lost if it ends.
    void Wait(SteadyTime end, bool idle = false);
    void Work();  // it no longer waits
    // Until then or the next Work, it is busy although idle.
    void ExpectRequestUntil(SteadyTime end);
    // Whether its response only ends with the connection.
    void set_endless(bool endless) { endless_ = endless; }

   private:
    friend class ConnectionTable;
    const int socket_;
    std::atomic<int64_t> end_ns_{INT64_MAX};
    std::atomic<bool> idle_{false};
    std::atomic<bool> endless_{false};
    std::atomic<int64_t> expects_until_ns_{INT64_MIN};
  };

  // The entry must live, and its socket stay open, until Remove.
  void Add(Entry& entry);
  void Remove(Entry& entry);
  size_t size() const;
  // The connections whose end would fail a request.
  size_t CountBusy(SteadyTime now) const;

  void CloseOverdue(SteadyTime now);
  void CloseIdle();
  void CloseAll();
  // False if there are still connections after `at_most`.
  bool WaitUntilEmpty(absl::Duration at_most);

 private:
  template <typename Condition>
  void CloseIf(const Condition& condition);

  mutable absl::Mutex mu_;
  SteadyCondition changed_;
  absl::flat_hash_set<Entry*> entries_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3
