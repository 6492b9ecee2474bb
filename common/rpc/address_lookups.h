// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/env/tcp_socket.h"

namespace ballast {

// Whether the host of "HOST:PORT" is an IP address.
bool HasNumericHost(absl::string_view address);

// Resolves "HOST:PORT" with a timeout, which the system's resolver does not have.
//
// A host name is resolved on a thread of its own, which may outlive this object. Concurrent callers
// share the lookup, so a resolver that hangs takes one thread for each address. Nothing is cached.
// Thread-safe.
class AddressLookups {
 public:
  // Like ResolveTcpAddress. It must not block for an IP address, and must own all that it uses.
  using Resolver = std::function<std::vector<TcpEndpoint>(absl::string_view)>;

  explicit AddressLookups(Resolver resolver);

  // No endpoints: the address is malformed or unknown.
  //   UNAVAILABLE   `timeout` has passed, `interrupted` is set, or no thread can be started
  absl::StatusOr<std::vector<TcpEndpoint>> Find(const std::string& address, absl::Duration timeout,
                                                const std::atomic<bool>& interrupted);
  // Makes the calls of Find that wait look at their `interrupted`.
  void Wake();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace ballast
