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
#include "common/env/sockets/tcp_socket.h"

namespace ballast {

// Whether the host of "HOST:PORT" is an IP address.
bool HasNumericHost(absl::string_view address);

// Resolves "HOST:PORT" with a timeout, which the system's resolver does not have.
//
// A host name is resolved on a thread of its own, which may outlive this object. Concurrent callers
// share the lookup, so a resolver that hangs takes one thread for each address. A lookup is overdue
// after `patience`, or from its start if the previous one took longer than that. Only then do callers
// get the previous result of the address. Thread-safe.
class AddressLookups {
 public:
  // Like ResolveTcpAddress. It must not block for an IP address, and must own all that it uses.
  using Resolver = std::function<std::vector<TcpEndpoint>(absl::string_view)>;
  struct Lookup;

  static constexpr absl::Duration kDefaultPatience = absl::Milliseconds(100);

  explicit AddressLookups(Resolver resolver, absl::Duration patience = kDefaultPatience);

  // Starts a lookup, or joins the one in flight. Does not block.
  std::shared_ptr<const Lookup> Begin(const std::string& address);
  // Waits until the lookup ends, or until it is overdue if the previous one found endpoints.
  // No endpoints: the address is malformed or unknown.
  //   UNAVAILABLE   `timeout` has passed, `interrupted` is set, or no thread can be started
  absl::StatusOr<std::vector<TcpEndpoint>> Await(const Lookup& lookup, absl::Duration timeout,
                                                 const std::atomic<bool>& interrupted = false);
  // For a thread that other lookups wait for: never waits for a lookup that is overdue.
  // No endpoints: the address is unknown, or its first lookup has not ended.
  std::vector<TcpEndpoint> FindPromptly(const std::string& address);
  // Makes the calls of Await that wait look at their `interrupted`.
  void Wake();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace ballast
