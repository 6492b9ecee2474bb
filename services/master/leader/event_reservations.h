// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::master {

// Which endpoint delivers each target's events. It is not logged, so a new leader does not know it.
//
// Concurrency: none.
class EventReservations {
 public:
  static constexpr absl::Duration kDuration = absl::Seconds(20);

  // Takes or renews the reservation. False if another caller has it.
  bool Reserve(const std::string& target, uint64_t caller, SteadyTime now) {
    std::erase_if(held_, [now](const auto& one) { return now - one.second.since >= kDuration; });
    Reservation& held = held_.try_emplace(target, Reservation{caller, now}).first->second;
    if (held.caller != caller) return false;
    held.since = now;
    return true;
  }

  // Does nothing unless the caller has the reservation.
  void Release(const std::string& target, uint64_t caller) {
    const auto it = held_.find(target);
    if (it != held_.end() && it->second.caller == caller) held_.erase(it);
  }

 private:
  struct Reservation {
    uint64_t caller = 0;
    SteadyTime since;
  };
  std::map<std::string, Reservation> held_;
};

}  // namespace ballast::master
