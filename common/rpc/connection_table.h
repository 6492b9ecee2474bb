// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/rpc_roles.h"

namespace ballast {

struct ConnectionLimits {
  size_t admitted_max = kConnectionsMax;  // of which role client may have three quarters
  size_t anonymous_max = kAnonymousConnectionsMax;
  uint64_t anonymous_bytes_max = kAnonymousBytesMax;
  absl::Duration first_byte_timeout = kHandshakeTimeout;
};

// The connections of one port, and which of them must be closed. Pure.
//
// A connection is anonymous until a caller is admitted on it. The two kinds have separate limits, so
// anonymous connections never displace admitted ones. The owner calls Remove for each that it closes.
class ConnectionTable {
 public:
  using Id = uint64_t;  // grows with each connection

  explicit ConnectionTable(ConnectionLimits limits) : limits_(limits) {}

  // Adds an anonymous connection from `address` ("HOST:PORT"), which Find must not know. Returns the
  // one that must make room for it: the oldest of the host that has the most.
  std::optional<Id> Add(Id id, const std::string& address, SteadyTime now);
  void Remove(Id id);
  std::optional<Id> Find(absl::string_view address) const;

  void OnFirstByte(Id id);
  // Idempotent. False: there is no room, and the connection must be closed.
  bool Admit(Id id, const Peer& peer);

  // Admitted connections whose peer would now be refused.
  std::vector<Id> PlanLockOut(const ProcessSecurity& security, absl::Time now) const;
  // Anonymous connections that stayed silent, and those that sent the most if all sent too much.
  std::vector<Id> PlanEviction(SteadyTime now,
                               const std::function<uint64_t(Id)>& received_bytes) const;

  bool HasAnonymous() const { return anonymous_count_ > 0; }

 private:
  struct Connection {
    std::string address;
    std::optional<SteadyTime> silent_since;
    std::optional<Peer> admitted;
  };
  void ForgetAnonymous(Id id, const Connection& connection);

  const ConnectionLimits limits_;
  std::map<Id, Connection> connections_;
  absl::flat_hash_map<std::string, Id> by_address_;
  std::map<std::string, std::set<Id>> anonymous_;  // by host; no set is empty
  size_t anonymous_count_ = 0;                     // = the sum of their sizes
  size_t client_count_ = 0;
};

}  // namespace ballast
