// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/peers/controller_route.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/types/cluster/shard_config.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::Duration kProbeTimeoutMin = absl::Milliseconds(250);
constexpr int kRoundsPerDoubling = 3;
constexpr int kProbeDoublingsMax = 3;

constexpr size_t kControllersMax = 32;

struct ControllerLists {
  absl::Mutex mu;
  std::map<std::string, std::vector<std::string>> by_cluster ABSL_GUARDED_BY(mu);
};

ControllerLists& SharedControllerLists() {
  static auto* const kLists = new ControllerLists;
  return *kLists;
}

}  // namespace

std::vector<std::string> WithKnownControllers(std::vector<std::string> given,
                                              const std::string& cluster_id) {
  for (std::string& address : KnownControllers(cluster_id)) {
    if (!absl::c_linear_search(given, address)) {
      given.push_back(std::move(address));
    }
  }
  return given;
}

bool ControllerRoute::IsGiven(const std::string& address) const {
  return absl::c_linear_search(given_, address);
}

absl::Duration ControllerRoute::probe_timeout() const {
  return kProbeTimeoutMin * (1 << (failed_rounds_ / kRoundsPerDoubling));
}

void ControllerRoute::OnSuccess() {
  failed_rounds_ = 0;
  route_.OnSuccess();
}

bool ControllerRoute::OnFailure(const absl::Status& failure, const std::string& cluster_id) {
  probed_.clear();
  route_.SetAddresses(WithKnownControllers(given_, cluster_id));
  if (route_.OnFailure(failure)) {
    return true;
  }
  failed_rounds_ = std::min(failed_rounds_ + 1, kRoundsPerDoubling * kProbeDoublingsMax);
  return false;
}

bool IsNotLeaderWithoutHint(const absl::Status& status) {
  const auto detail = DetailOf(status);
  return detail.has_value() && detail->reason() == v1::REASON_NOT_LEADER &&
         detail->leader_address().empty();
}

void AddKnownControllers(const std::string& cluster_id, std::vector<std::string> addresses) {
  RememberControllers(cluster_id, WithKnownControllers(std::move(addresses), cluster_id));
}

void RememberControllers(const std::string& cluster_id, const std::vector<std::string>& addresses) {
  const auto valid = [](const std::string& address) { return ValidateAddress(address).ok(); };
  if (addresses.empty() || addresses.size() > kControllersMax ||
      !absl::c_all_of(addresses, valid)) {
    return;
  }
  ControllerLists& lists = SharedControllerLists();
  absl::MutexLock lock(&lists.mu);
  lists.by_cluster[cluster_id] = addresses;
}

std::vector<std::string> KnownControllers(const std::string& cluster_id) {
  ControllerLists& lists = SharedControllerLists();
  absl::MutexLock lock(&lists.mu);
  const auto found = lists.by_cluster.find(cluster_id);
  return found == lists.by_cluster.end() ? std::vector<std::string>() : found->second;
}

}  // namespace ballast
