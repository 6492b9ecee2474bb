// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/controller_route.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/rpc/known_controllers.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::Duration kProbeTimeoutMin = absl::Milliseconds(250);
constexpr int kRoundsPerDoubling = 3;
constexpr int kProbeDoublingsMax = 3;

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

ControllerRoute::ControllerRoute(std::vector<std::string> given)
    : given_(std::move(given)), route_(given_) {}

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

}  // namespace ballast
