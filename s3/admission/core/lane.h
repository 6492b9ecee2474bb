// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/byte_units.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

struct AdaptiveLimitOptions {
  // min <= initial
  double min = 4;
  double initial = 8;
  absl::Duration latency_accepted = absl::Milliseconds(150);  // whatever the baseline is
};

// A concurrency limit that follows latency, by the rule of FAST TCP. After each window of samples:
//
//   limit = load * target / latency + min / 2,   target = 1.5 * baseline
//
// The baseline is the latency of an unloaded store. It falls with any window, but rises only with
// one at the minimum load, so overload cannot become the norm. A limit that holds requests back
// drops to the minimum for one window in each period. Periods begin at multiples of their length,
// so that endpoints whose times have the same origin do not measure each other's load. Pure.
class AdaptiveLimit {
 public:
  explicit AdaptiveLimit(const AdaptiveLimitOptions& options)
      : options_(options), limit_(options.initial) {}

  double value() const { return probing_ ? options_.min : limit_; }

  // Call it before value() is used at a new time.
  void OnTime(SteadyTime now);
  // `load` is in flight, with the request that has just been admitted.
  void OnAdmitted(double load);
  void OnLimited() { window_.limited = true; }
  // The service time of one unit of work.
  void OnSample(SteadyTime begun, absl::Duration latency, double load, SteadyTime now);

 private:
  struct Window {
    SteadyTime begun = {};
    double load_max = 0;
    bool limited = false;
    int64_t samples = 0;
    absl::Duration sum = absl::ZeroDuration();
  };

  absl::Duration Target() const;
  void EndWindow(SteadyTime now);

  const AdaptiveLimitOptions options_;
  double limit_;
  std::optional<absl::Duration> baseline_;
  Window window_;
  SteadyTime last_event_;
  SteadyTime next_period_;
  bool needs_probe_ = false;
  bool probing_ = false;
};

// One request, as a lane sees it. It must not move while it is in one.
struct LaneEntry {
  // Set by its owner.
  std::string share;   // empty: no access key is known
  uint64_t bytes = 0;  // UINT64_MAX: unknown
  bool is_upload = false;
  bool pins_memory = false;  // for long, without turns or a release: a long copy, a parsed body
  double weight = 1;         // against the limit; a multiple of 1/8, so that sums are exact
  uint64_t memory_bytes = 0;
  bool release_spools = false;  // then its turn does not end yet

  enum class Phase {
    kOutside,   // not arrived, refused or finished
    kQueued,    // waits for its first turn
    kRunning,   // holds a slot
    kPaused,    // proceeds at the pace of a slow client, without a slot
    kResuming,  // waits for a further turn, and is never refused
  };
  enum class Memory { kNone, kHeld, kReleasing, kReleased };

  // Set by the lane.
  Phase phase = Phase::kOutside;
  Memory memory = Memory::kNone;
  bool release_failed = false;
  SteadyTime release_tried;
  bool stalled = false;  // runs, but its weight no longer counts
  bool slow = false;     // its client was slow in the last step
  bool awaits_client = false;
  bool turn_due = false;  // it has moved the bytes of a turn
  uint64_t moved_bytes = 0;
  SteadyTime changed;       // its last admission, or start or end of a wait
  SteadyTime turn_begun;    // its last admission
  SteadyTime memory_taken;  // when `memory` became kHeld
  // A step judges the client, and a sample the store.
  uint64_t step_bytes = 0;
  absl::Duration step_wait;
  SteadyTime sample_begun;
  uint64_t sample_bytes = 0;
  absl::Duration sample_service;
};

// A transfer keeps its slot for at least this many bytes.
inline constexpr uint64_t kTurnBytes = MiB(16);

// Self-clocked fair queueing: shares that have entries are served equal numbers of bytes, and each
// share in the order of arrival. Pure; does not own the entries.
class FairQueue {
 public:
  void Push(LaneEntry& entry);
  // Null if it is empty.
  LaneEntry* Front() const;
  // Removes Front(), and charges its share.
  void Pop();
  // False if it is not there.
  bool Remove(LaneEntry& entry);

  // The newest entry that has not begun, of the longest share with more than `length` entries.
  LaneEntry* FindExcess(size_t length) const;
  size_t LengthOf(const std::string& share) const;
  std::map<std::string, size_t> Lengths() const;
  size_t size() const { return size_; }

 private:
  struct Share {
    uint64_t start = 0;              // the virtual time from which its first entry is served
    std::deque<LaneEntry*> entries;  // not empty

    uint64_t Finish() const;
  };

  std::map<std::string, Share> shares_;
  uint64_t virtual_time_ = 0;
  size_t size_ = 0;
};

// Latency is measured for this many bytes, and a transfer of this size has the full weight.
inline constexpr uint64_t kWorkUnitBytes = MiB(4);
// How often a lane with waiting entries needs OnTick.
inline constexpr absl::Duration kLaneTick = absl::Milliseconds(25);

struct LaneOptions {
  AdaptiveLimitOptions limit = {};
  size_t running_max = SIZE_MAX;
  uint64_t memory_bytes = UINT64_MAX;  // a single entry may exceed it
  size_t released_extra_places = 0;    // for the bytes that an entry keeps after a release
  // If set, entries cannot free their memory, and a release ends one that has waited this long in
  // all for its client.
  std::optional<absl::Duration> client_wait_max = std::nullopt;
};

// Decides which requests of one class run. They need a slot, within the adaptive limit, and memory.
// A slow client loses its slot, and its memory too when others need that. Long transfers take
// turns. Events change the phases of entries; the owner of an entry blocks while MustWait. Pure.
class Lane {
 public:
  explicit Lane(const LaneOptions& options) : options_(options), limit_(options.limit) {}

  static bool MustWait(const LaneEntry& entry);

  // With `places_max` places taken, it displaces an entry of a larger share, or stays outside. An
  // eighth more is reserved for shares that have almost none.
  void OnArrival(LaneEntry& entry, size_t places_max, SteadyTime now);
  void OnClientWait(LaneEntry& entry, SteadyTime now);
  void OnClientDone(LaneEntry& entry, uint64_t bytes, SteadyTime now);
  // An admitted entry needs only this much of its memory from now on.
  void OnShrunk(LaneEntry& entry, uint64_t memory_bytes, SteadyTime now);
  // In any phase, but not during a release.
  void OnDeparture(LaneEntry& entry, bool succeeded, SteadyTime now);
  void OnTick(SteadyTime now);

  // An entry whose buffers the caller must now free, and then call OnReleased; or null.
  LaneEntry* BeginRelease(SteadyTime now);
  void OnReleased(LaneEntry& entry, bool freed, SteadyTime now);

  // The entries whose wait may have ended since the last call.
  std::vector<LaneEntry*> TakeWoken() { return std::exchange(woken_, {}); }

  const LaneOptions& options() const { return options_; }
  double limit() const { return limit_.value(); }
  size_t running() const { return running_; }
  size_t paused() const { return paused_; }
  size_t waiting() const { return queue_.size() + urgent_.size() + pinning_.size(); }
  size_t places() const { return waiting() + paused_ + released_ * options_.released_extra_places; }
  uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  bool MakePlace(const LaneEntry& entry, size_t places_max);
  bool HasSlot(const LaneEntry& entry) const;
  bool HasMemory(const LaneEntry& entry) const;
  bool MayRelease(const LaneEntry& entry, SteadyTime now) const;
  void SetPhase(LaneEntry& entry, LaneEntry::Phase phase);
  void SetMemory(LaneEntry& entry, LaneEntry::Memory memory);
  void Run(LaneEntry& entry, SteadyTime now);
  void Sample(LaneEntry& entry, uint64_t bytes, SteadyTime now);
  LaneEntry* Next() const;
  void Remove(LaneEntry& entry);
  void Dispatch(SteadyTime now);

  const LaneOptions options_;
  AdaptiveLimit limit_;
  FairQueue queue_;
  FairQueue pinning_;          // they enter queue_ only within half of the memory
  uint64_t pinned_bytes_ = 0;  // of those that have left pinning_
  bool last_was_urgent_ = false;
  std::deque<LaneEntry*> urgent_;  // resuming entries that go before queue_
  std::vector<LaneEntry*> begun_;  // running, paused or resuming
  std::vector<LaneEntry*> woken_;
  double load_ = 0;  // the weights of running entries that are not stalled
  size_t running_ = 0;
  size_t paused_ = 0;
  size_t released_ = 0;
  uint64_t memory_bytes_ = 0;  // held or being released
};

}  // namespace ballast::s3
