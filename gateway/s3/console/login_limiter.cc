// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/console/login_limiter.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "common/base/ip_network.h"

namespace ballast::s3::console {
namespace {

constexpr char kSharedLimit[] = "";

std::string NetworkOf(absl::string_view peer) {
  std::string address(AddressOfPeer(peer));
  std::array<char, sizeof(in6_addr)> bytes = {};
  if (absl::StrContains(address, '.') || inet_pton(AF_INET6, address.c_str(), bytes.data()) != 1) {
    return address;
  }
  return {bytes.data(), bytes.size() / 2};
}

}  // namespace

absl::Duration LoginLimiter::Attempt(absl::string_view peer, SteadyTime now) {
  std::string network = NetworkOf(peer);
  if (clear_at_.size() >= kAddressesMax && !clear_at_.contains(network)) {
    std::erase_if(clear_at_, [now](const auto& entry) { return entry.second <= now; });
    if (clear_at_.size() >= kAddressesMax) network = kSharedLimit;
  }
  SteadyTime& clear_at = clear_at_.try_emplace(network, now).first->second;
  const SteadyTime next = std::max(clear_at, now) + kInterval;
  const absl::Duration wait = next - now - kBurst * kInterval;
  if (wait > absl::ZeroDuration()) return wait;
  clear_at = next;
  return absl::ZeroDuration();
}

void LoginLimiter::Refund(absl::string_view peer) {
  auto found = clear_at_.find(NetworkOf(peer));
  if (found == clear_at_.end()) found = clear_at_.find(kSharedLimit);
  if (found != clear_at_.end()) found->second = found->second - kInterval;
}

}  // namespace ballast::s3::console
