// SPDX-License-Identifier: Apache-2.0
#include "s3/admission/core/lane.h"

#include <algorithm>

namespace ballast::s3 {
namespace {

using Phase = LaneEntry::Phase;
using Memory = LaneEntry::Memory;

// A client is slow if a step waits this long for it.
constexpr uint64_t kStepBytes = MiB(1);
constexpr absl::Duration kStepWaitMax = absl::Milliseconds(100);
// A release costs a file or a repeated read, so memory is kept for at least this long.
constexpr absl::Duration kMemoryKeptMin = absl::Milliseconds(250);
// An upload is spooled only after a step has waited this long for its client. TCP alone can take
// 200 ms to regain its speed after a long wait in the queue.
constexpr absl::Duration kSpoolWaitMin = absl::Milliseconds(500);
constexpr absl::Duration kReleaseRetry = absl::Seconds(5);
// Without progress for this long, a request is a long copy or waits for something that hangs.
constexpr absl::Duration kStalledAfter = absl::Seconds(5);
constexpr absl::Duration kTurnMin = absl::Seconds(1);
// After this long, a transfer that has begun goes before all that have not.
constexpr absl::Duration kUrgentAfter = absl::Seconds(10);
constexpr size_t kReservedPlacesPerShare = 8;

bool CountsAsHeld(Memory memory) { return memory == Memory::kHeld || memory == Memory::kReleasing; }

constexpr double kLatencyTolerance = 1.5;
constexpr double kBaselineNoise = 1.1;
// Keeps a few requests to a hung disk from deciding a window.
constexpr int kSampleTargetsMax = 4;
constexpr absl::Duration kTargetMax = absl::Seconds(2);
constexpr absl::Duration kWindowMin = absl::Milliseconds(100);
constexpr double kWindowSamplesMin = 8;
constexpr absl::Duration kProbePeriod = absl::Seconds(30);
constexpr absl::Duration kProbeMax = absl::Seconds(5);
// After this long without an event, the next load may be of another kind.
constexpr absl::Duration kIdleReset = absl::Seconds(3);

}  // namespace

bool Lane::MustWait(const LaneEntry& entry) {
  return entry.phase == Phase::kQueued || entry.phase == Phase::kResuming ||
         entry.memory == Memory::kReleasing;
}

void Lane::OnArrival(LaneEntry& entry, size_t places_max, SteadyTime now) {
  limit_.OnTime(now);
  if (!MakePlace(entry, places_max)) return;
  if (!entry.pins_memory && waiting() == 0 && HasSlot(entry) && HasMemory(entry)) {
    return Run(entry, now);
  }
  SetPhase(entry, Phase::kQueued);
  (entry.pins_memory ? pinning_ : queue_).Push(entry);
  Dispatch(now);
}

bool Lane::MakePlace(const LaneEntry& entry, size_t places_max) {
  if (entry.share.empty()) {
    const size_t unknown = queue_.LengthOf("") +
                           std::count_if(begun_.begin(), begun_.end(),
                                         [](const LaneEntry* one) { return one->share.empty(); });
    if (unknown >= std::max(kReservedPlacesPerShare, places_max / 2)) return false;
  }
  if (places() < places_max) return true;
  std::map<std::string, size_t> taken = queue_.Lengths();
  for (const auto& [share, length] : pinning_.Lengths()) taken[share] += length;
  for (const LaneEntry* const one : urgent_) ++taken[one->share];
  for (const LaneEntry* const one : begun_) {
    if (one->phase == Phase::kPaused) ++taken[one->share];
    if (one->memory == Memory::kReleased) taken[one->share] += options_.released_extra_places;
  }
  const size_t own = taken[entry.share];
  LaneEntry* excess = queue_.FindExcess(own + 1);
  if (excess == nullptr) excess = pinning_.FindExcess(own + 1);
  if (excess == nullptr) {
    // Places grow after arrival, when requests pause. Large shares cannot use up the reserve so.
    size_t of_large = 0;
    for (const auto& [share, count] : taken)
      of_large += count > kReservedPlacesPerShare ? count : 0;
    return own < kReservedPlacesPerShare &&
           places() - of_large + std::min(of_large, places_max) < places_max + places_max / 8;
  }
  Remove(*excess);
  woken_.push_back(excess);
  return true;
}

void Lane::OnClientWait(LaneEntry& entry, SteadyTime now) {
  entry.sample_service += now - std::exchange(entry.changed, now);
  entry.awaits_client = true;
  if (entry.slow && entry.phase == Phase::kRunning) {
    SetPhase(entry, Phase::kPaused);
    Dispatch(now);
  }
}

void Lane::OnClientDone(LaneEntry& entry, uint64_t bytes, SteadyTime now) {
  entry.step_wait += now - std::exchange(entry.changed, now);
  entry.awaits_client = false;
  if (bytes == 0) return;
  if (std::exchange(entry.stalled, false)) load_ += entry.weight;
  entry.moved_bytes += bytes;
  entry.sample_bytes += bytes;
  entry.step_bytes += bytes;
  const bool complete = entry.moved_bytes >= entry.bytes;
  if (complete && !entry.is_upload) return;
  const bool ends_step = entry.step_bytes >= kStepBytes;
  if (ends_step) {
    entry.step_bytes = 0;
    entry.slow = std::exchange(entry.step_wait, absl::ZeroDuration()) >= kStepWaitMax;
  }
  if (complete) {  // storing it is all that remains
    entry.slow = false;
    entry.step_wait = absl::ZeroDuration();
  }
  const bool ends_sample = !complete && entry.sample_bytes >= kTurnBytes;
  if (ends_sample) Sample(entry, entry.sample_bytes, now);
  entry.turn_due |= ends_sample;
  const bool ends_turn = !complete && !entry.release_spools &&
                         std::exchange(entry.turn_due, false) && waiting() > 0 &&
                         now - entry.turn_begun >= kTurnMin;
  if (entry.memory != Memory::kHeld || ends_turn) {
    queue_.Push(entry);
  } else if (entry.phase == Phase::kPaused && (ends_step || complete)) {
    urgent_.push_back(&entry);
  } else {
    return;
  }
  SetPhase(entry, Phase::kResuming);
  Dispatch(now);
}

void Lane::OnShrunk(LaneEntry& entry, uint64_t memory_bytes, SteadyTime now) {
  const uint64_t freed = entry.memory_bytes - std::min(entry.memory_bytes, memory_bytes);
  if (CountsAsHeld(entry.memory)) memory_bytes_ -= freed;
  if (entry.pins_memory) pinned_bytes_ -= freed;
  entry.memory_bytes -= freed;
  Dispatch(now);
}

void Lane::OnDeparture(LaneEntry& entry, bool succeeded, SteadyTime now) {
  if (succeeded) {
    entry.sample_service += now - entry.changed;
    // The bytes of a copy pass no client.
    const bool unseen = !entry.is_upload && entry.moved_bytes < entry.bytes;
    Sample(entry, unseen ? entry.bytes : entry.sample_bytes, now);
  }
  Remove(entry);
  Dispatch(now);
}

void Lane::Remove(LaneEntry& entry) {
  if (entry.phase == Phase::kOutside) return;
  if (entry.pins_memory && !pinning_.Remove(entry)) pinned_bytes_ -= entry.memory_bytes;
  if (MustWait(entry) && !queue_.Remove(entry)) std::erase(urgent_, &entry);
  std::erase(begun_, &entry);
  SetPhase(entry, Phase::kOutside);
  SetMemory(entry, Memory::kNone);
}

void Lane::OnTick(SteadyTime now) {
  for (LaneEntry* const entry : begun_) {
    if (now - entry->release_tried >= kReleaseRetry) entry->release_failed = false;
    const absl::Duration unchanged = now - entry->changed;
    if (entry->phase == Phase::kResuming) {
      if (unchanged >= kUrgentAfter && queue_.Remove(*entry)) urgent_.push_back(entry);
    } else if (entry->awaits_client) {
      if (entry->step_wait + unchanged >= kStepWaitMax) SetPhase(*entry, Phase::kPaused);
    } else if (entry->phase == Phase::kRunning && unchanged >= kStalledAfter) {
      if (!std::exchange(entry->stalled, true)) load_ -= entry->weight;
    }
  }
  Dispatch(now);
}

bool Lane::MayRelease(const LaneEntry& entry, SteadyTime now) const {
  const std::optional<absl::Duration> wait_min =
      entry.release_spools ? std::optional(kSpoolWaitMin) : options_.client_wait_max;
  if (wait_min.has_value() &&
      (!entry.awaits_client || entry.step_wait + (now - entry.changed) < *wait_min)) {
    return false;
  }
  const bool blocked =
      entry.phase == Phase::kResuming || (entry.phase == Phase::kPaused && entry.awaits_client);
  return blocked && entry.memory == Memory::kHeld && !entry.release_failed &&
         now - entry.memory_taken >= kMemoryKeptMin;
}

LaneEntry* Lane::BeginRelease(SteadyTime now) {
  const LaneEntry* const next = Next();
  const bool any_helps = next != nullptr && !HasMemory(*next);
  if (!any_helps && pinning_.size() == 0) return nullptr;
  LaneEntry* idlest = nullptr;
  for (LaneEntry* const entry : begun_) {
    const bool helps = any_helps || (entry->pins_memory && options_.client_wait_max.has_value());
    if (helps && MayRelease(*entry, now) &&
        (idlest == nullptr || entry->changed < idlest->changed)) {
      idlest = entry;
    }
  }
  if (idlest != nullptr) SetMemory(*idlest, Memory::kReleasing);
  return idlest;
}

void Lane::OnReleased(LaneEntry& entry, bool freed, SteadyTime now) {
  SetMemory(entry, freed ? Memory::kReleased : Memory::kHeld);
  entry.release_failed = !freed;
  entry.release_tried = now;
  woken_.push_back(&entry);
  Dispatch(now);
}

bool Lane::HasSlot(const LaneEntry& entry) const {
  return running_ < options_.running_max && load_ + entry.weight <= limit_.value();
}

bool Lane::HasMemory(const LaneEntry& entry) const {
  if (CountsAsHeld(entry.memory)) return entry.memory == Memory::kHeld;
  return memory_bytes_ == 0 || memory_bytes_ + entry.memory_bytes <= options_.memory_bytes;
}

void Lane::SetPhase(LaneEntry& entry, Phase phase) {
  if (entry.phase == Phase::kPaused) --paused_;
  if (entry.phase == Phase::kRunning) {
    --running_;
    if (!std::exchange(entry.stalled, false)) load_ -= entry.weight;
  }
  entry.phase = phase;
  if (phase == Phase::kPaused) ++paused_;
  if (phase == Phase::kRunning) {
    ++running_;
    load_ += entry.weight;
  }
}

void Lane::SetMemory(LaneEntry& entry, Memory memory) {
  if (CountsAsHeld(entry.memory)) memory_bytes_ -= entry.memory_bytes;
  if (entry.memory == Memory::kReleased) --released_;
  entry.memory = memory;
  if (CountsAsHeld(memory)) memory_bytes_ += entry.memory_bytes;
  if (memory == Memory::kReleased) ++released_;
}

void Lane::Run(LaneEntry& entry, SteadyTime now) {
  if (entry.phase != Phase::kResuming) begun_.push_back(&entry);
  if (entry.memory != Memory::kHeld) entry.memory_taken = now;
  if (entry.sample_bytes == 0) entry.sample_begun = now;
  entry.changed = entry.turn_begun = now;
  SetMemory(entry, Memory::kHeld);
  SetPhase(entry, Phase::kRunning);
  limit_.OnAdmitted(load_);
}

void Lane::Sample(LaneEntry& entry, uint64_t bytes, SteadyTime now) {
  const double units = std::max(1.0, static_cast<double>(bytes) / kWorkUnitBytes);
  limit_.OnTime(now);
  limit_.OnSample(entry.sample_begun, entry.sample_service / units, load_, now);
  entry.sample_begun = now;
  entry.sample_bytes = 0;
  entry.sample_service = absl::ZeroDuration();
}

// While another share waits, urgent entries get only every second turn.
LaneEntry* Lane::Next() const {
  const bool from_queue =
      urgent_.empty() ||
      (last_was_urgent_ && queue_.size() > queue_.LengthOf(urgent_.front()->share));
  return from_queue ? queue_.Front() : urgent_.front();
}

void Lane::Dispatch(SteadyTime now) {
  if (waiting() == 0) return;
  limit_.OnTime(now);
  while (LaneEntry* const next = pinning_.Front()) {
    if (pinned_bytes_ > 0 && pinned_bytes_ + next->memory_bytes > options_.memory_bytes / 2) {
      break;
    }
    pinned_bytes_ += next->memory_bytes;
    pinning_.Pop();
    queue_.Push(*next);
  }
  while (LaneEntry* next = Next()) {
    if (!HasMemory(*next)) {
      // Those that cannot give up their memory must finish, or it never becomes free.
      const auto holder = std::find_if(begun_.begin(), begun_.end(), [&](const LaneEntry* one) {
        return one->phase == Phase::kResuming && one->memory == Memory::kHeld &&
               (one->release_failed || std::count(urgent_.begin(), urgent_.end(), one) > 0);
      });
      if (holder == begun_.end()) return;
      next = *holder;
    }
    if (!HasSlot(*next)) return limit_.OnLimited();
    last_was_urgent_ = next != queue_.Front();
    if (!last_was_urgent_) {
      queue_.Pop();
    } else if (std::erase(urgent_, next) == 0) {
      queue_.Remove(*next);
    }
    Run(*next, now);
    woken_.push_back(next);
  }
}

void AdaptiveLimit::OnTime(SteadyTime now) {
  if (now - last_event_ > kIdleReset) {
    limit_ = options_.initial;
    baseline_.reset();
    probing_ = needs_probe_ = false;
    window_ = {.begun = now};
  }
  last_event_ = now;
  if (now >= next_period_) {
    next_period_ =
        SteadyTime::FromOrigin(absl::Floor(now.SinceOrigin(), kProbePeriod) + kProbePeriod);
    probing_ = needs_probe_;
    if (probing_) window_ = {.begun = now};
  } else if (probing_ && now - window_.begun > kProbeMax) {
    probing_ = false;
  }
}

void AdaptiveLimit::OnAdmitted(double load) { window_.load_max = std::max(window_.load_max, load); }

void AdaptiveLimit::OnSample(SteadyTime begun, absl::Duration latency, double load,
                             SteadyTime now) {
  if (begun < window_.begun) return;  // it shows the effect of an earlier limit
  OnAdmitted(load);
  window_.sum += std::min(latency, kSampleTargetsMax * Target());
  if (static_cast<double>(++window_.samples) >= std::max(kWindowSamplesMin, load) &&
      now - window_.begun >= kWindowMin) {
    EndWindow(now);
  }
}

absl::Duration AdaptiveLimit::Target() const {
  return std::clamp(kLatencyTolerance * baseline_.value_or(kTargetMax), options_.latency_accepted,
                    kTargetMax);
}

void AdaptiveLimit::EndWindow(SteadyTime now) {
  const absl::Duration latency = window_.sum / window_.samples;
  baseline_ = !baseline_.has_value() || window_.load_max <= options_.min
                  ? latency
                  : std::min(*baseline_, kBaselineNoise * latency);
  if (!probing_) {
    const double gain = std::clamp(absl::FDivDuration(Target(), latency), 0.5, 2.0);
    limit_ = std::max(window_.limited ? options_.min : options_.initial,
                      window_.load_max * gain + options_.min / 2);
    // Until the baseline decides the target, there is no need to know it.
    needs_probe_ = window_.limited && latency > options_.latency_accepted;
  }
  probing_ = false;
  window_ = {.begun = now};
}

uint64_t FairQueue::Share::Finish() const {
  constexpr uint64_t kRequestCostBytes = KiB(64);
  return start + kRequestCostBytes + std::min(entries.front()->bytes, kTurnBytes);
}

void FairQueue::Push(LaneEntry& entry) {
  Share& share = shares_[entry.share];
  if (share.entries.empty()) share.start = virtual_time_;
  share.entries.push_back(&entry);
  ++size_;
}

LaneEntry* FairQueue::Front() const {
  const Share* first = nullptr;
  for (const auto& [name, share] : shares_) {
    if (first == nullptr || share.Finish() < first->Finish()) first = &share;
  }
  return first == nullptr ? nullptr : first->entries.front();
}

void FairQueue::Pop() {
  LaneEntry* const entry = Front();
  if (entry == nullptr) return;
  Share& share = shares_.at(entry->share);
  share.start = virtual_time_ = std::max(virtual_time_, share.Finish());
  Remove(*entry);
}

bool FairQueue::Remove(LaneEntry& entry) {
  const auto share = shares_.find(entry.share);
  if (share == shares_.end()) return false;
  std::deque<LaneEntry*>& entries = share->second.entries;
  const auto found = std::find(entries.begin(), entries.end(), &entry);
  if (found == entries.end()) return false;
  entries.erase(found);
  if (entries.empty()) shares_.erase(share);
  --size_;
  return true;
}

LaneEntry* FairQueue::FindExcess(size_t length) const {
  LaneEntry* excess = nullptr;
  for (const auto& [name, share] : shares_) {
    if (share.entries.size() <= length) continue;
    const auto newest =
        std::find_if(share.entries.rbegin(), share.entries.rend(),
                     [](const LaneEntry* one) { return one->phase == LaneEntry::Phase::kQueued; });
    if (newest == share.entries.rend()) continue;
    excess = *newest;
    length = share.entries.size();
  }
  return excess;
}

std::map<std::string, size_t> FairQueue::Lengths() const {
  std::map<std::string, size_t> lengths;
  for (const auto& [name, share] : shares_) lengths[name] = share.entries.size();
  return lengths;
}

size_t FairQueue::LengthOf(const std::string& share) const {
  const auto found = shares_.find(share);
  return found == shares_.end() ? 0 : found->second.entries.size();
}

}  // namespace ballast::s3
