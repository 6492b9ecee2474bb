// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/env/tcp_socket.h"
#include "common/rpc/address_lookups.h"

namespace ballast {

// Resolves "HOST:PORT" for a thread that other lookups wait for. If a lookup takes longer than
// `patience`, the caller gets the result of the previous one. Until a lookup of that address is
// quick again, callers do not wait at all. Thread-safe.
class PromptLookups {
 public:
  PromptLookups(AddressLookups::Resolver resolver, absl::Duration patience);

  // No endpoints: the address is unknown, or its first lookup has not ended.
  std::vector<TcpEndpoint> Find(const std::string& address);

 private:
  struct Results;

  const absl::Duration patience_;
  const std::shared_ptr<Results> results_;  // shared with lookups that outlive this object
  const std::atomic<bool> interrupted_ = false;
  AddressLookups lookups_;
};

}  // namespace ballast
