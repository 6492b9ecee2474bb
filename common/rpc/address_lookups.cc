// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/address_lookups.h"

#include <arpa/inet.h>

#include <map>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/env/steady_condition.h"

namespace ballast {

bool HasNumericHost(absl::string_view address) {
  absl::string_view host = address.substr(0, address.rfind(':'));
  const bool is_v6 = absl::ConsumePrefix(&host, "[") && absl::ConsumeSuffix(&host, "]");
  in6_addr parsed = {};
  return inet_pton(is_v6 ? AF_INET6 : AF_INET, std::string(host).c_str(), &parsed) == 1;
}

struct AddressLookups::State {
  using Result = std::optional<std::vector<TcpEndpoint>>;  // set once, under mu

  void Resolve(const std::string& address) {
    std::vector<TcpEndpoint> endpoints = resolver(address);
    absl::MutexLock lock(&mu);
    *running.extract(address).mapped() = std::move(endpoints);
    changed.NotifyAll();
  }

  Resolver resolver;
  absl::Mutex mu;
  SteadyCondition changed;
  std::map<std::string, std::shared_ptr<Result>> running ABSL_GUARDED_BY(mu);
};

AddressLookups::AddressLookups(Resolver resolver) : state_(std::make_shared<State>()) {
  state_->resolver = std::move(resolver);
}

absl::StatusOr<std::vector<TcpEndpoint>> AddressLookups::Find(
    const std::string& address, absl::Duration timeout, const std::atomic<bool>& interrupted) {
  if (HasNumericHost(address)) return state_->resolver(address);
  absl::MutexLock lock(&state_->mu);
  if (!state_->running.contains(address)) {
    try {
      std::thread([state = state_, address] { state->Resolve(address); }).detach();
    } catch (const std::system_error&) {
      return absl::UnavailableError("no thread is available to resolve the host name");
    }
    state_->running.emplace(address, std::make_shared<State::Result>());
  }
  const std::shared_ptr<const State::Result> shared = state_->running.at(address);
  const State::Result& result = *shared;
  state_->changed.WaitFor(state_->mu, timeout, [&] { return result.has_value() || interrupted; });
  if (!result.has_value()) return absl::UnavailableError("the host name was not resolved in time");
  return *result;
}

void AddressLookups::Wake() {
  absl::MutexLock lock(&state_->mu);
  state_->changed.NotifyAll();
}

}  // namespace ballast
