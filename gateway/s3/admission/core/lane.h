// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/byte_units.h"
#include "common/base/steady_time.h"
#include "gateway/s3/admission/core/adaptive_limit.h"
#include "gateway/s3/admission/core/fair_queue.h"
#include "gateway/s3/admission/core/lane_entry.h"

namespace ballast::s3 {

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
