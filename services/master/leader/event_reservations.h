// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "protos/events.pb.h"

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

  // The same for the lanes of a fetch: it takes all of them or none. A caller of 0 needs none.
  bool Reserve(const v1::FetchEventsRequest& request, SteadyTime now) {
    if (request.caller() == 0) return true;
    bool all = true;
    for (const std::string& lane : LanesOf(request)) all &= Reserve(lane, request.caller(), now);
    if (!all) Release(request);
    return all;
  }
  void Release(const v1::FetchEventsRequest& request) {
    for (const std::string& lane : LanesOf(request)) Release(lane, request.caller());
  }

 private:
  static std::vector<std::string> LanesOf(const v1::FetchEventsRequest& request) {
    std::vector<std::string> lanes;
    if (request.lane() != v1::FetchEventsRequest::LANE_RETRIES) lanes.push_back(request.target());
    if (request.lane() != v1::FetchEventsRequest::LANE_FRESH)
      lanes.push_back(request.target() + "/retries");
    for (std::string& lane : lanes) {
      if (request.has_slice()) lane += "/" + std::to_string(request.slice());
    }
    return lanes;
  }

  struct Reservation {
    uint64_t caller = 0;
    SteadyTime since;
  };
  std::map<std::string, Reservation> held_;
};

}  // namespace ballast::master
