// SPDX-License-Identifier: Apache-2.0
#include "common/base/ip_network.h"

#include <arpa/inet.h>

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"

namespace ballast {

std::optional<IpNetwork> IpNetwork::Parse(absl::string_view text) {
  const size_t slash = text.find('/');
  std::string host(text.substr(0, slash));
  const bool v4 = !absl::StrContains(host, ':');
  if (v4 && !absl::StrContains(host, '.')) return std::nullopt;
  if (v4) host.insert(0, "::ffff:");
  IpNetwork network;
  if (absl::StrContains(host, '\0') ||
      ::inet_pton(AF_INET6, host.c_str(), network.address.data()) != 1) {
    return std::nullopt;
  }
  if (slash == text.npos) return network;
  uint32_t bits = 0;
  if (!absl::SimpleAtoi(text.substr(slash + 1), &bits) || bits > (v4 ? 32u : 128u))
    return std::nullopt;
  network.prefix_bits = static_cast<int>(bits) + (v4 ? kMappedPrefixBits : 0);
  return network;
}

bool IpNetwork::IsIpv4() const {
  constexpr std::array<uint8_t, 12> kMapped = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF};
  return prefix_bits >= kMappedPrefixBits &&
         std::equal(kMapped.begin(), kMapped.end(), address.begin());
}

bool IpNetwork::Contains(const IpNetwork& other) const {
  if (IsIpv4() != other.IsIpv4() || other.prefix_bits < prefix_bits) return false;
  for (int bit = 0; bit < prefix_bits; ++bit) {
    if (((address[bit / 8] ^ other.address[bit / 8]) & (0x80 >> bit % 8)) != 0) return false;
  }
  return true;
}

std::optional<HostPort> HostPort::Parse(absl::string_view text,
                                        std::optional<uint16_t> default_port) {
  const absl::string_view host = HostOfAddress(text);
  if (host.size() == text.size()) {
    if (!default_port.has_value()) return std::nullopt;
    return HostPort{host, *default_port};
  }
  uint32_t port = 0;
  if (!absl::SimpleAtoi(text.substr(host.size() + 1), &port) || port > UINT16_MAX) {
    return std::nullopt;
  }
  return HostPort{host, static_cast<uint16_t>(port)};
}

absl::string_view HostOfAddress(absl::string_view address) {
  return absl::EndsWith(address, "]") ? address : address.substr(0, address.rfind(':'));
}

uint16_t PortOfAddress(absl::string_view address) {
  return HostPort::Parse(address).value_or(HostPort()).port;
}

absl::string_view WithoutBrackets(absl::string_view host) {
  const bool has_brackets = absl::StartsWith(host, "[") && absl::EndsWith(host, "]");
  return has_brackets ? host.substr(1, host.size() - 2) : host;
}

absl::string_view AddressOfPeer(absl::string_view peer) {
  absl::string_view address = WithoutBrackets(HostOfAddress(peer));
  if (absl::StrContains(address, '.')) absl::ConsumePrefix(&address, "::ffff:");
  return address.substr(0, address.find('%'));
}

}  // namespace ballast
