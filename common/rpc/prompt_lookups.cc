// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/prompt_lookups.h"

#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"

namespace ballast {

struct PromptLookups::Results {
  static constexpr size_t kAddressesMax = 4096;

  struct Latest {
    std::vector<TcpEndpoint> endpoints;
    bool slow = false;
  };

  Latest& Of(const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (by_address.size() >= kAddressesMax && !by_address.contains(address)) by_address.clear();
    return by_address[address];
  }

  absl::Mutex mu;
  std::map<std::string, Latest> by_address ABSL_GUARDED_BY(mu);
};

PromptLookups::PromptLookups(AddressLookups::Resolver resolver, absl::Duration patience)
    : patience_(patience),
      results_(std::make_shared<Results>()),
      lookups_([results = results_, resolver = std::move(resolver),
                patience](absl::string_view address) {
        const SteadyTime begin = RealClock().SteadyNow();
        std::vector<TcpEndpoint> endpoints = resolver(address);
        const bool slow = RealClock().SteadyNow() - begin > patience;
        const absl::MutexLock lock(&results->mu);
        results->Of(std::string(address)) = {endpoints, slow};
        return endpoints;
      }) {}

std::vector<TcpEndpoint> PromptLookups::Find(const std::string& address) {
  absl::Duration wait = patience_;
  {
    const absl::MutexLock lock(&results_->mu);
    if (results_->Of(address).slow) wait = absl::ZeroDuration();
  }
  absl::StatusOr<std::vector<TcpEndpoint>> found = lookups_.Find(address, wait, interrupted_);
  if (found.ok()) return *std::move(found);
  const absl::MutexLock lock(&results_->mu);
  Results::Latest& latest = results_->Of(address);
  if (wait > absl::ZeroDuration()) latest.slow = true;
  return latest.endpoints;
}

}  // namespace ballast
