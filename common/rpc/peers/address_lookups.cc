// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/address_lookups.h"

#include <arpa/inet.h>

#include <map>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/base/ip_network.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"

namespace ballast {

bool HasNumericHost(absl::string_view address) {
  absl::string_view host = HostOfAddress(address);
  const bool is_v6 = absl::ConsumePrefix(&host, "[") && absl::ConsumeSuffix(&host, "]");
  in6_addr parsed = {};
  return inet_pton(is_v6 ? AF_INET6 : AF_INET, std::string(host).c_str(), &parsed) == 1;
}

struct AddressLookups::Lookup {
  SteadyTime overdue_at;
  std::vector<TcpEndpoint> previous;
  // Set once, under State::mu.
  bool ended = false;
  bool slow = false;
  absl::StatusOr<std::vector<TcpEndpoint>> result =
      absl::UnavailableError("the host name was not resolved in time");
};

struct AddressLookups::State {
  static constexpr size_t kAddressesMax = 4096;

  void Resolve(const std::string& address, SteadyTime begin, Lookup& lookup) {
    std::vector<TcpEndpoint> endpoints = resolver(address);
    absl::MutexLock lock(&mu);
    lookup.ended = true;
    lookup.slow = RealClock().SteadyNow() - begin > patience;
    lookup.result = std::move(endpoints);
    changed.NotifyAll();
  }

  Resolver resolver;
  absl::Duration patience;
  absl::Mutex mu;
  SteadyCondition changed;
  std::map<std::string, std::shared_ptr<const Lookup>> latest ABSL_GUARDED_BY(mu);
};

AddressLookups::AddressLookups(Resolver resolver, absl::Duration patience)
    : state_(std::make_shared<State>()) {
  state_->resolver = std::move(resolver);
  state_->patience = patience;
}

std::shared_ptr<const AddressLookups::Lookup> AddressLookups::Begin(const std::string& address) {
  const auto lookup = std::make_shared<Lookup>();
  const SteadyTime now = RealClock().SteadyNow();
  lookup->overdue_at = now + state_->patience;
  if (HasNumericHost(address)) {
    lookup->ended = true;
    lookup->result = state_->resolver(address);
    return lookup;
  }
  absl::MutexLock lock(&state_->mu);
  if (const auto known = state_->latest.find(address); known != state_->latest.end()) {
    const Lookup& last = *known->second;
    if (!last.ended) return known->second;
    lookup->previous = last.result.value_or(std::vector<TcpEndpoint>());
    if (last.slow) lookup->overdue_at = now;
  } else if (state_->latest.size() >= State::kAddressesMax) {
    std::erase_if(state_->latest, [](const auto& entry) { return entry.second->ended; });
  }
  try {
    std::thread([state = state_, address, now, lookup] {
      state->Resolve(address, now, *lookup);
    }).detach();
    state_->latest[address] = lookup;
  } catch (const std::system_error&) {
    lookup->ended = true;
    lookup->overdue_at = now;
    lookup->result = absl::UnavailableError("no thread is available to resolve the host name");
  }
  return lookup;
}

absl::StatusOr<std::vector<TcpEndpoint>> AddressLookups::Await(
    const Lookup& lookup, absl::Duration timeout, const std::atomic<bool>& interrupted) {
  const absl::Duration until_overdue = lookup.overdue_at - RealClock().SteadyNow();
  const bool falls_back = !lookup.previous.empty() && until_overdue <= timeout;
  absl::MutexLock lock(&state_->mu);
  state_->changed.WaitFor(state_->mu, falls_back ? until_overdue : timeout,
                          [&] { return lookup.ended || interrupted; });
  if (falls_back && !lookup.result.ok() && !interrupted) return lookup.previous;
  return lookup.result;
}

std::vector<TcpEndpoint> AddressLookups::FindPromptly(const std::string& address) {
  const std::shared_ptr<const Lookup> lookup = Begin(address);
  return Await(*lookup, lookup->overdue_at - RealClock().SteadyNow()).value_or(lookup->previous);
}

void AddressLookups::Wake() {
  absl::MutexLock lock(&state_->mu);
  state_->changed.NotifyAll();
}

}  // namespace ballast
