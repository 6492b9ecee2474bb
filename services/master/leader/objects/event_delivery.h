// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "common/types/ids.h"
#include "protos/events.pb.h"
#include "protos/replication.pb.h"
#include "services/master/metadata/master_machine.h"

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

// Which endpoint delivers each replication target's keys, during one term. Pure.
//
// Guarantees: a caller gets a key only after every other that had it, from any leader of any group, has released its
// reservation or has been unable to renew it for kReservationHandover.
// Ownership: the machine outlives it.
class TargetReservations {
 public:
  // When the term has begun, and everything of earlier terms is applied.
  TargetReservations(const MasterMachine& machine, RaftTerm term, SteadyTime now);

  void OnShardReplaced(ShardId id, SteadyTime now);

  // Serves FetchPendingKeys. Requires: a read barrier has passed since the request arrived.
  void Fetch(const v1::FetchPendingKeysRequest& request, SteadyTime now, uint64_t unix_ms,
             v1::FetchPendingKeysResponse& response);

 private:
  struct Handover {
    SteadyTime reserved_until;  // only a caller that had the reservation gets it
    std::map<ShardId, SteadyTime> withheld_until;
  };

  void Withhold(const Shard& shard, SteadyTime now);

  const MasterMachine& machine_;
  const RaftTerm term_;
  EventReservations held_;
  std::map<uint64_t, Handover> handovers_;  // by target
};

// The changes that watchers have not fetched yet. They are only in the
// leader's memory and never delay a write: a watcher that falls behind is dropped, and learns it at its next call.
//
// Concurrency: none.
class ChangeFeed {
 public:
  static constexpr size_t kWatchersMax = 64;
  static constexpr size_t kWaitingBytesMax = MiB(1);  // of each watcher
  static constexpr absl::Duration kIdleMax = absl::Seconds(20);

  bool Wants(absl::string_view key) const;
  void Add(const v1::Event& event);
  // Requires: the request has a watch. OVERLOADED if there is no room for a new watcher.
  absl::Status Fetch(const v1::FetchEventsRequest& request, SteadyTime now,
                     v1::FetchEventsResponse& response);

 private:
  struct Watcher {
    std::string prefix;
    SteadyTime fetched_at;
    uint64_t position = 0;  // of the first waiting event
    size_t bytes = 0;
    std::deque<v1::Event> waiting;
  };

  std::map<uint64_t, Watcher> watchers_;  // by caller
};

}  // namespace ballast::master
