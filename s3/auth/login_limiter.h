// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {

// Limits failed logins for each client address: kBurst at once, then one per kInterval. An IPv6 network
// of /64 counts as one address. It does not limit by key, which would let anyone lock out its owner.
// Pure.
class LoginLimiter {
 public:
  static constexpr int kBurst = 10;
  static constexpr absl::Duration kInterval = absl::Seconds(30);
  static constexpr size_t kAddressesMax = 4096;  // further ones share one limit

  LoginLimiter() = default;
  LoginLimiter(int burst, absl::Duration interval) : burst_(burst), interval_(interval) {}

  // Counts an attempt as failed and returns zero, or returns how long `peer` (HOST:PORT) must wait.
  // Counting first limits concurrent attempts too.
  // Each `name` that an address tries has a separate count.
  absl::Duration Attempt(absl::string_view peer, SteadyTime now, absl::string_view name = "");
  // Takes back one attempt that did not fail. Earlier failures still count.
  void Refund(absl::string_view peer, absl::string_view name = "");

 private:
  int burst_ = kBurst;
  absl::Duration interval_ = kInterval;
  // When each address will have no failure counted.
  std::map<std::string, SteadyTime> clear_at_;
};

}  // namespace ballast::s3
