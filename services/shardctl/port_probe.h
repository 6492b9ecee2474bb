// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/executor.h"

namespace ballast {
class AddressLookups;
}  // namespace ballast

namespace ballast::shardctl {

// Those of `addresses` (host:port) that accept no TCP connection within `timeout`. Tries all at once,
// and sends `greeting` to the others. Blocks; `timeout` includes the lookup of host names.
std::vector<std::string> FindUnreachable(const std::vector<std::string>& addresses,
                                         absl::Duration timeout, const std::string& greeting = "");
// The same with other lookups than those of the process.
std::vector<std::string> FindUnreachable(AddressLookups& lookups,
                                         const std::vector<std::string>& addresses,
                                         absl::Duration timeout, const std::string& greeting = "");

// FAILED_PRECONDITION unless `ports` consecutive ports from that of `address` accept connections. Blocks; `timeout`
// begins when the host's name has been resolved.
absl::Status ProbeJoiningMachine(AddressLookups& lookups, const std::string& address,
                                 uint32_t ports, absl::Duration timeout);

// Tests the ports of joining machines on a thread of its own. Thread-safe.
class JoinProbes {
 public:
  // Never blocks: NOT_READY until the test has ended, then its result, once.
  absl::Status Poll(const std::string& address, uint32_t ports);

 private:
  absl::Mutex mu_;
  std::map<std::string, std::optional<absl::Status>> results_ ABSL_GUARDED_BY(mu_);
  std::unique_ptr<Executor> executor_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::shardctl
