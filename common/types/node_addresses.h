// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

// The ports of a ballastd are consecutive: its controller, its master, then one for each disk.

namespace ballast {

inline constexpr size_t kMasterPortOffset = 1;
inline constexpr size_t kFirstDiskPortOffset = 2;

// host:port without the port. The result points into `address`.
inline absl::string_view HostOfAddress(absl::string_view address) {
  return address.substr(0, address.rfind(':'));
}

inline std::string WithHost(const std::string& address, const std::string& host) {
  return host + address.substr(address.rfind(':'));
}

inline std::string WithPortOffset(const std::string& address, size_t offset) {
  size_t port = 0;
  (void)absl::SimpleAtoi(address.substr(address.rfind(':') + 1), &port);
  return absl::StrCat(HostOfAddress(address), ":", port + offset);
}

inline bool IsLoopbackAddress(const std::string& address) {
  const absl::string_view host = HostOfAddress(address);
  return absl::StartsWith(host, "127.") || host == "localhost" || host == "[::1]";
}

}  // namespace ballast
