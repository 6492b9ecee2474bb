// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/base/steady_time.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// A lane's queues, by index.
inline constexpr size_t kSmallQueue = 0;
inline constexpr size_t kLargeQueue = 1;
inline constexpr size_t kRetryQueue = 2;  // is added to either
using QueueLengths = std::array<size_t, 4>;

size_t QueueOf(const v1::PendingKey& key);

// Decides where a lane's fetches start and which keys it takes, so that small keys overtake any number
// of large ones. While large keys are left with the master, there are three kinds of fetch:
//   head    from the oldest keys, to refill a queue of large ones
//   tail    after the keys that were seen; at least every second fetch
//   sweep   one page a second from head to tail, for keys that have become small or arrived out of order
// Concurrency: none.
class FetchCursors {
 public:
  // For a request with a limit and all its other fields.
  void FillRequest(const QueueLengths& queued, SteadyTime now,
                   v1::FetchPendingKeysRequest& request);
  // Removes from that request's response the keys that are to stay with the master.
  void Filter(QueueLengths queued, v1::FetchPendingKeysResponse& response);
  // The lane no longer has this key, which may still be pending.
  void OnReleased(const v1::PendingKey& key);

  // Whether the tail has yet to reach the newest keys.
  bool is_catching_up() const { return is_catching_up_; }

 private:
  enum class Kind { kHead, kTail, kSweep };
  // The time and key of a position, by shard and whether it is among the retries.
  using Positions = std::map<std::pair<uint32_t, bool>, std::pair<uint64_t, std::string>>;

  static Positions::value_type PositionOf(const v1::PendingKey& key);
  Kind NextKind(const QueueLengths& queued, SteadyTime now) const;

  Kind kind_ = Kind::kHead;  // of the last request
  Positions tail_;
  Positions sweep_;
  SteadyTime next_sweep_;
  bool swept_since_head_ = false;
  // Whether large keys, fresh and retried, were left with the master in this sweep or the last one.
  std::array<bool, 2> left_{};
  std::array<bool, 2> left_in_sweep_{};
  bool is_catching_up_ = false;
};

}  // namespace ballast::replication
