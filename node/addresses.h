// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace ballast::standalone {

inline std::string HostOf(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

// `address` with a port that is `further` ones behind.
inline std::string PortBehind(const std::string& address, size_t further) {
  size_t port = 0;
  (void)absl::SimpleAtoi(address.substr(address.rfind(':') + 1), &port);
  return absl::StrCat(HostOf(address), ":", port + further);
}

// Where a server listens that others know under `address`: a name may lead to the loopback interface on its
// own machine.
inline std::string ListenAddress(const std::string& address) {
  const std::string host = HostOf(address);
  const bool local = absl::StartsWith(host, "127.") || host == "localhost" || host == "[::1]";
  return local ? address : absl::StrCat("0.0.0.0", address.substr(host.size()));
}

}  // namespace ballast::standalone
