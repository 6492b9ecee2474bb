// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "protos/replication.pb.h"

namespace ballast::replication {

// An endpoint's side of the reservation of one target in one master group, with the keys that it has fetched
// (docs/design/replication.md#reservations). Pure.
class Reservation {
 public:
  // Whether it was ever granted.
  bool granted() const { return renewed_.has_value(); }
  bool IsRenewalDue(SteadyTime now) const;
  // Nothing may be written from then on. Requires: granted().
  SteadyTime writable_until() const;
  // Whether no response can continue it any more.
  bool HasLapsed(SteadyTime now) const;

  void FillRequest(v1::FetchPendingKeysRequest& request) const;
  // For the response to a request that was sent at `asked`. False if another endpoint may have had one of the keys
  // meanwhile, or may get it; the reservation is then over.
  bool Renew(const v1::FetchPendingKeysResponse& response, SteadyTime asked, SteadyTime now);

  size_t key_count() const { return keys_.size(); }
  // For a key of the last response. False if it has the key already.
  bool Add(const v1::PendingKey& key) { return keys_.try_emplace(key.key(), key.shard()).second; }
  void Remove(const std::string& key) { keys_.erase(key); }
  // How many more keys a fetch could skip, besides these.
  size_t Room() const;

 private:
  std::optional<SteadyTime> renewed_;
  uint64_t term_ = 0;
  std::vector<uint64_t> tenures_;
  std::map<std::string, uint32_t> keys_;  // with their shards
};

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

// The pause after failures, which doubles from 50 ms to 10 s until there is a success.
class Backoff {
 public:
  // Failures during a pause are those of requests from before it, and do not extend it. Returns whether one began.
  bool OnFailure(SteadyTime now) {
    if (now < until_) return false;
    pause_ = std::clamp(pause_ * 2, absl::Milliseconds(50), absl::Seconds(10));
    until_ = now + pause_;
    return true;
  }
  void OnSuccess() { *this = {}; }

  bool failing() const { return pause_ > absl::ZeroDuration(); }
  absl::Duration Remaining(SteadyTime now) const {
    return now < until_ ? until_ - now : absl::ZeroDuration();
  }

 private:
  absl::Duration pause_;
  SteadyTime until_;
};

// Spaces out transmissions so that they keep to a rate, in the order of their reservations.
class Throttle {
 public:
  // How long to wait before these bytes are sent. A rate of 0 is unlimited.
  absl::Duration Reserve(uint64_t bytes, uint64_t bytes_per_second, SteadyTime now) {
    if (bytes_per_second == 0 || bytes == 0) return absl::ZeroDuration();
    // Senders that wake up late may catch up, but idle time is not saved for later.
    if (free_ + kBurst < now) free_ = now - kBurst;
    free_ =
        free_ + absl::Seconds(static_cast<double>(bytes) / static_cast<double>(bytes_per_second));
    return std::max(free_ - now, absl::ZeroDuration());
  }

 private:
  static constexpr absl::Duration kBurst = absl::Milliseconds(100);

  SteadyTime free_;
};

}  // namespace ballast::replication
