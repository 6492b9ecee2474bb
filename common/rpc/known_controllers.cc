// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/known_controllers.h"

#include <map>

#include "absl/algorithm/container.h"
#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/types/shard_config.h"

namespace ballast {
namespace {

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
