// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/rpc/server/grpc_server.h"

namespace ballast {

// What a server is going to tell others to call it.
struct OwnAddress {
  std::string address;  // host:port
  std::string remedy;   // what to change if it is wrong: "give --advertise HOST:PORT"
  std::vector<std::string> controllers;  // host:port of shardctl's members
};

// Whether others can reach `server` under that address, as far as this machine can know; a wrong
// one would fail every client later, far from its cause. Refused are
//   * all interfaces (0.0.0.0, [::]), and a name that nobody knows;
//   * this machine alone (127.0.0.1), while a controller is on another one;
//   * an address at which another server answers;
//   * one of this machine at which nobody answers: it listens on another interface.
// Silence elsewhere is only logged: behind port mapping a server may not reach itself though others
// do. Blocks, usually for some milliseconds; for some seconds where nobody answers.
//   INVALID_ARGUMENT   refused; the text ends with the remedy
absl::Status CheckOwnAddress(const GrpcServer& server, const OwnAddress& own);

// True if the host of `address` (host:port) resolves to an interface of this machine.
bool IsOwnHost(const std::string& address);

// True if a server could listen on `address` now. Accepts no connection.
bool CanListenOn(const std::string& address);

// The IP address, as the host of an address, from which this machine would connect to `address`.
// Sends nothing. UNAVAILABLE: the name does not resolve, or there is no route.
absl::StatusOr<std::string> HostTowards(const std::string& address);

// The IPv4 address of the interface with the default route, or else of the first one that is not
// loopback. NOT_FOUND: there is none.
absl::StatusOr<std::string> DefaultHost();

}  // namespace ballast
