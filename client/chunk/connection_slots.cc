// SPDX-License-Identifier: Apache-2.0
#include "client/chunk/connection_slots.h"

#include <utility>

#include "common/env/clock.h"
#include "common/env/congestion.h"
#include "common/env/steady_condition.h"
#include "common/types/error.h"

namespace ballast::client {

struct ConnectionSlots::Claim {
  Claim(ConnectionSlots& slots_in, std::vector<std::string> addresses_in)
      : slots(slots_in), addresses(std::move(addresses_in)) {}
  ~Claim() { slots.Release(*this); }

  ConnectionSlots& slots;
  const std::vector<std::string> addresses;
  bool granted = false;
  SteadyCondition changed;
};

absl::StatusOr<std::shared_ptr<void>> ConnectionSlots::Acquire(std::vector<std::string> addresses,
                                                               absl::Duration timeout) {
  const auto claim = std::make_shared<Claim>(*this, std::move(addresses));  // outlives the lock
  absl::MutexLock lock(&mu_);
  waiting_.push_back(claim.get());
  GrantWaiting();
  if (!claim->granted) {
    const SteadyTime begin = RealClock().SteadyNow();
    claim->changed.WaitFor(mu_, timeout, [&] { return claim->granted; });
    NoteQueueDelay(RealClock().SteadyNow() - begin);
  }
  if (!claim->granted)
    return MakeError(v1::REASON_OVERLOADED, "all connections to the chunk server are in use");
  return std::shared_ptr<void>(claim);
}

size_t ConnectionSlots::waiting() const {
  absl::MutexLock lock(&mu_);
  return waiting_.size();
}

bool ConnectionSlots::Fits(const Claim& claim) const {
  if (total_ > 0 && total_ + claim.addresses.size() > total_max_) return false;
  for (const std::string& address : claim.addresses) {
    const auto found = used_.find(address);
    if (found != used_.end() && found->second >= per_server_max_) return false;
  }
  return true;
}

void ConnectionSlots::Add(const Claim& claim) {
  total_ += claim.addresses.size();
  for (const std::string& address : claim.addresses) ++used_[address];
}

void ConnectionSlots::Subtract(const Claim& claim) {
  total_ -= claim.addresses.size();
  for (const std::string& address : claim.addresses) {
    if (--used_[address] == 0) used_.erase(address);
  }
}

void ConnectionSlots::GrantWaiting() {
  const Claim* oldest = nullptr;  // that still waits; its slots count as used for the others
  for (auto it = waiting_.begin(); it != waiting_.end() && total_ < total_max_;) {
    Claim& claim = **it;
    if (Fits(claim)) {
      Add(claim);
      claim.granted = true;
      claim.changed.NotifyAll();
      it = waiting_.erase(it);
      continue;
    }
    if (oldest == nullptr) {
      oldest = &claim;
      Add(claim);
    }
    ++it;
  }
  if (oldest != nullptr) Subtract(*oldest);
}

void ConnectionSlots::Release(Claim& claim) {
  absl::MutexLock lock(&mu_);
  if (claim.granted) {
    Subtract(claim);
  } else {
    waiting_.remove(&claim);
  }
  GrantWaiting();
}

}  // namespace ballast::client
