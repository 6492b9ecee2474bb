// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "protos/events.pb.h"

namespace ballast::master {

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
