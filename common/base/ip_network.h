// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"

namespace ballast {

// An IPv6 network, or with all 128 bits one address. IPv4 is mapped into ::ffff:0:0/96.
struct IpNetwork {
  static constexpr int kMappedPrefixBits = 96;

  // "10.0.0.0/8", "2001:db8::/32", or an address alone.
  static std::optional<IpNetwork> Parse(absl::string_view text);

  bool IsIpv4() const;
  // False across the two families.
  bool Contains(const IpNetwork& other) const;

  std::array<uint8_t, 16> address = {};
  int prefix_bits = 128;
};

// "HOST:PORT", with an IPv6 address in brackets. The host may be empty, and points into the text.
struct HostPort {
  // Without `default_port`, the text must have a port.
  static std::optional<HostPort> Parse(absl::string_view text,
                                       std::optional<uint16_t> default_port = std::nullopt);

  absl::string_view host;
  uint16_t port = 0;
};

// The host of "HOST[:PORT]", with its brackets. The result points into `address`.
absl::string_view HostOfAddress(absl::string_view address);
// 0 if it has no valid port.
uint16_t PortOfAddress(absl::string_view address);
// "::1" for "[::1]"; other hosts are unchanged.
absl::string_view WithoutBrackets(absl::string_view host);

// The address in "192.0.2.1:80" or "[::1]:80", without its zone or the prefix of a mapped address.
absl::string_view AddressOfPeer(absl::string_view peer);

}  // namespace ballast
