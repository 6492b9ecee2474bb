// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::chunkserver {

// Lets so many bytes a second pass. Those who want to move bytes ask for them piece by piece and
// wait until they are granted, in the order in which they asked.
//
// Guarantees: in every window of one second, wherever it begins, at most
// rate * (1 + kCatchUp / 1 s) + the largest piece is granted. With pieces of at most PieceBytes(),
// or of 512 KiB from 20 MB/s on, that is less than rate + 5 %. Who asks in time is held up no
// longer than that takes: what is lost by asking late is caught up for the last kCatchUp. In a
// window in which the rate is changed the higher rate counts. Concurrency: none; its owner
// serialises. Pure.
class BandwidthLimiter {
 public:
  using Ticket = uint64_t;

  static constexpr absl::Duration kCatchUp = absl::Milliseconds(20);

  // 0: no limit.
  explicit BandwidthLimiter(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  // Holds from now on, for those who wait, too.
  void SetRate(SteadyTime now, uint64_t bytes_per_second);
  uint64_t bytes_per_second() const { return bytes_per_second_; }

  // How much to ask for at once: whole blocks, 64 KiB to 512 KiB.
  uint64_t PieceBytes() const;

  // Joins the queue. Release tells when the bytes are granted.
  Ticket Ask(uint64_t bytes);
  // Leaves the queue; unknown and granted tickets are ignored.
  void Cancel(Ticket ticket);

  // Grants what is due, in order.
  std::vector<Ticket> Release(SteadyTime now);
  // When Release will grant the next; none if nobody waits.
  std::optional<SteadyTime> NextDue() const;

 private:
  absl::Duration TimeFor(uint64_t bytes) const;

  struct Waiting {
    Ticket ticket;
    uint64_t bytes;
  };

  uint64_t bytes_per_second_;
  SteadyTime paid_until_;  // everything granted so far has passed by then
  Ticket next_ticket_ = 1;
  std::deque<Waiting> waiting_;
};

// Decides how much of its rate rebalancing may use while clients are served: a factor of 0.1 to 1.
//
// It is told how long clients' operations take and looks at them in windows of half a second, or up
// to two where there are few. Reads and writes are judged each for itself:
//
//   p99      of the window
//   normal   decayed mean of the p99 of windows without background work, or with as little of it as
//            there can be (factor 0.1): normal += (min(p99, 4 normal) - normal) (1 - 2^(-dt / 60
//            s))
//   breach   p99 > 1.3 normal + 0.5 ms     factor *= limit / p99, by at most half and at least 5 %
//   calm     p99 < 1.15 normal + 0.25 ms   factor += 0.05
//   between                                factor stays
//
// A window of fewer than 100 samples is a breach only if the one before was, too. A kind with fewer
// than 5 samples in two seconds has no say; if that is so for both, nobody is to be spared, and the
// factor doubles each time. While background work runs and normal is not known the factor is 0.1.
// After a cut both windows begin anew, so that nothing is cut twice for what was before; the band
// in between keeps the factor from swinging. If latency stays high with the factor at 0.1,
// background work is not the reason, and normal follows.
//
// Concurrency: none; its owner serialises. Pure.
class ForegroundMonitor {
 public:
  enum class Kind { kRead = 0, kWrite = 1 };

  static constexpr double kFactorMin = 0.1;
  // How often Decide is to be called.
  static constexpr absl::Duration kPeriod = absl::Milliseconds(500);

  // An operation of a client was served within this time.
  void Add(Kind kind, absl::Duration service);

  // `background`: whether copies and scrubbing moved more since the last call than could be felt.
  void Decide(SteadyTime now, bool background);

  double factor() const { return factor_; }
  // Zero: not known yet.
  absl::Duration normal(Kind kind) const;

 private:
  // Buckets grow by 2^(1/16); the first ends at 10 us, the last is everything beyond some 160 s.
  static constexpr size_t kBuckets = 24 * 16;
  enum class Verdict { kCollecting, kIdle, kLearning, kBreach, kBetween, kCalm };
  struct Window {
    SteadyTime begin;
    bool begun = false;
    bool background = false;  // at any time in it
    bool at_minimum = false;  // the factor, at its beginning
    size_t count = 0;
    std::array<uint32_t, kBuckets> buckets = {};
  };
  struct State {
    Window window;
    double normal_s = 0;
    size_t windows_learned = 0;
    bool breached_before = false;
    bool idle = false;  // its last window ended without enough samples
  };
  struct Judgement {
    Verdict verdict;
    double ratio = 1;  // of a breach: limit / p99
  };

  void BeginWindow(State& state, SteadyTime now) const;
  Judgement Judge(State& state, SteadyTime now, bool background) const;
  static double P99(const Window& window);
  static void Learn(State& state, double p99_s, absl::Duration span);

  double factor_ = 1;
  std::array<State, 2> kinds_;
};

// The rate, in bytes a second, of a class whose limit is `limit` (0: none) under a factor. Below a
// factor of 1 it is taken of what the class really moved before the cut, `measured`, if that is
// less than the limit: else a limit that nothing reaches could not be felt. At least 10 % of 4 MB/s
// are left, or of the limit if that is lower.
uint64_t BackedOffRate(uint64_t limit, uint64_t measured, double factor);

// Limits a background walk to a share of a disk's seeks while clients use the disk.
//
// A walk has one request in flight, so the time that a step takes is what its seeks cost: 8 ms each on a hard
// disk, next to nothing on an SSD. The time includes waiting behind clients, so a busier disk gives the walk
// fewer seeks. Concurrency: none. Pure.
class SeekBudget {
 public:
  // A pause is never longer, so that a disk that hung once does not stop the walk.
  static constexpr absl::Duration kPauseMax = absl::Seconds(5);

  // The walk gets one in `parts` of the disk's time.
  explicit SeekBudget(int parts) : parts_(parts) {}

  // The pause after a step that took `busy`. `requests`: a count of all reads and writes of the disk's
  // chunks so far. There is no pause if that has not changed since the previous step.
  absl::Duration PauseAfter(absl::Duration busy, uint64_t requests);

 private:
  const int parts_;
  uint64_t requests_ = 0;
};

// The rate of background work that yields while clients are delayed. In each congested period it falls
// to half of what was really moved, but not below a floor. From the third calm period on it doubles, and
// the tenth ends the limit. Rates are in bytes a second. Pure.
class YieldingRate {
 public:
  // Requires: floor > 0.
  explicit YieldingRate(uint64_t floor) : floor_(floor) {}

  void OnPeriod(bool congested, uint64_t measured);
  // 0: no limit.
  uint64_t rate() const { return rate_; }
  // The lower of rate() and `limit`, for which 0 also means no limit.
  uint64_t Within(uint64_t limit) const;

 private:
  uint64_t floor_;
  uint64_t rate_ = 0;
  int calm_periods_ = 0;
};

}  // namespace ballast::chunkserver
