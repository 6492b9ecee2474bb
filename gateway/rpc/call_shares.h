// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <map>
#include <mutex>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "common/env/steady_condition.h"

namespace ballast::gateway_rpc {

// Limits the calls that hold messages: transfers get three quarters of `calls_max`, and one share
// half, except the empty share of certificates. Further calls wait, and the share with the fewest
// running calls goes first. Thread-safe.
class CallShares {
 public:
  CallShares(size_t calls_max, size_t waiting_max)
      : calls_max_(calls_max), waiting_max_(waiting_max) {}

  // False if the queue is full, or once `gives_up`, which is polled during the wait.
  // After true, call Leave with the same arguments.
  bool Enter(const std::string& share, bool is_transfer, absl::FunctionRef<bool()> gives_up) {
    Entry entry{share, is_transfer, false, {}};
    std::unique_lock<std::mutex> lock(mu_);
    if (Fits(entry)) {  // no waiting call does
      Admit(entry);
      return true;
    }
    if (!MayWait(share)) return false;
    waiting_.push_back(&entry);
    for (bool gave_up = false; !gave_up && !entry.admitted;) {
      lock.unlock();
      gave_up = gives_up();
      lock.lock();
      if (!gave_up) entry.woken.WaitFor(lock, kPoll, [&entry] { return entry.admitted; });
    }
    waiting_.remove(&entry);
    return entry.admitted;
  }

  void Leave(const std::string& share, bool is_transfer) {
    const std::lock_guard<std::mutex> lock(mu_);
    if (is_transfer) --transfers_;
    --calls_;
    if (--running_[share] == 0) running_.erase(share);
    while (Entry* const next = Next()) Admit(*next);
  }

 private:
  static constexpr absl::Duration kPoll = absl::Milliseconds(500);

  struct Entry {
    const std::string& share;
    bool is_transfer;
    bool admitted;
    SteadyCondition woken;
  };

  bool Fits(const Entry& entry) const {
    return calls_ < calls_max_ && (!entry.is_transfer || transfers_ < calls_max_ * 3 / 4) &&
           (entry.share.empty() || Running(entry.share) < calls_max_ / 2);
  }

  // The last eighth of the queue is for shares that have no place in it.
  bool MayWait(const std::string& share) const {
    if (waiting_.size() < waiting_max_ - waiting_max_ / 8) return true;
    return waiting_.size() < waiting_max_ &&
           std::none_of(waiting_.begin(), waiting_.end(),
                        [&share](const Entry* entry) { return entry->share == share; });
  }

  Entry* Next() const {
    Entry* next = nullptr;
    for (Entry* const entry : waiting_) {
      if (entry->admitted || !Fits(*entry)) continue;
      if (next == nullptr || Running(entry->share) < Running(next->share)) next = entry;
    }
    return next;
  }

  size_t Running(const std::string& share) const {
    const auto found = running_.find(share);
    return found == running_.end() ? 0 : found->second;
  }

  void Admit(Entry& entry) {
    ++calls_;
    if (entry.is_transfer) ++transfers_;
    ++running_[entry.share];
    entry.admitted = true;
    entry.woken.NotifyAll();
  }

  const size_t calls_max_;
  const size_t waiting_max_;
  std::mutex mu_;  // guards the rest, and the entries
  size_t calls_ = 0;
  size_t transfers_ = 0;
  std::map<std::string, size_t> running_;
  std::list<Entry*> waiting_;  // oldest first
};

}  // namespace ballast::gateway_rpc
