// SPDX-License-Identifier: Apache-2.0
#include "s3/auth/login_limiter.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/ip_network.h"

namespace ballast::s3 {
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

absl::Duration LoginLimiter::Attempt(absl::string_view peer, SteadyTime now,
                                     absl::string_view name) {
  std::string network = absl::StrCat(NetworkOf(peer), " ", name);
  if (clear_at_.size() >= kAddressesMax && !clear_at_.contains(network)) {
    std::erase_if(clear_at_, [now](const auto& entry) { return entry.second <= now; });
    if (clear_at_.size() >= kAddressesMax) network = kSharedLimit;
  }
  SteadyTime& clear_at = clear_at_.try_emplace(network, now).first->second;
  const SteadyTime next = std::max(clear_at, now) + interval_;
  const absl::Duration wait = next - now - burst_ * interval_;
  if (wait > absl::ZeroDuration()) return wait;
  clear_at = next;
  return absl::ZeroDuration();
}

void LoginLimiter::Refund(absl::string_view peer, absl::string_view name) {
  auto found = clear_at_.find(absl::StrCat(NetworkOf(peer), " ", name));
  if (found == clear_at_.end()) found = clear_at_.find(kSharedLimit);
  if (found != clear_at_.end()) found->second = found->second - interval_;
}

}  // namespace ballast::s3
