// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/sockets/local_socket.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/trust/rpc_roles.h"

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

// Accepts the connections of one RPC port, tells TLS from plain text by the first byte, and hands
// them on. It keeps a duplicate of each descriptor, with which it closes the connections that
// ConnectionTable names. Thread-safe; has one thread.
class PortListener {
 public:
  // Takes ownership of the descriptor, and must shut the socket down when it is done with it.
  using Handler = std::function<void(Transport transport, int socket)>;

  // Null if `address` ("HOST:PORT") cannot be bound.
  static std::unique_ptr<PortListener> Bind(const std::string& address);
  ~PortListener();
  PortListener(const PortListener&) = delete;
  PortListener& operator=(const PortListener&) = delete;

  int port() const { return port_; }

  // Once. `handler` runs on the listener's thread.
  void Start(Handler handler);
  // Frees the port. Connections that were handed on stay open. Idempotent.
  void Stop();

  // A call with a certificate arrived on the connection from `address` ("HOST:PORT").
  void OnCertifiedCall(absl::string_view address, const Peer& peer);
  // Closes that connection. On return, nothing more is sent on it.
  void Disconnect(absl::string_view address);

 private:
  using Id = ConnectionTable::Id;
  struct Socket {
    OwnedDescriptor descriptor;
    bool handed_on = false;
  };
  struct Handover {
    Transport transport;
    int socket;
  };
  friend absl::Status ListenOnAllInterfaces();

  PortListener(std::string host, int port);
  void Run(const Handler& handler);
  void Wake();
  bool Watch(int operation, int descriptor, Id id, uint32_t events);
  void Adopt(std::vector<OwnedDescriptor> listeners) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CloseListeners() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // False: the process has no descriptor left.
  bool Accept() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::optional<Handover> OnConnectionEvent(Id id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Sweep(bool woken) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Close(Id id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void CloseForLimit(Id id, absl::string_view limit) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  bool IsOnLoopback();
  // Listens on `host` instead; false, and on the original address, if that fails.
  bool MoveTo(absl::string_view host);

  const std::string host_;
  const int port_;
  const OwnedDescriptor epoll_;
  const OwnedDescriptor wake_;
  const SecurityWatch watch_;

  absl::Mutex mu_;
  std::vector<OwnedDescriptor> listeners_ ABSL_GUARDED_BY(mu_);
  std::map<Id, Socket> sockets_ ABSL_GUARDED_BY(mu_);  // the same ids as in table_
  ConnectionTable table_ ABSL_GUARDED_BY(mu_);
  Id next_id_ ABSL_GUARDED_BY(mu_);
  SteadyTime next_eviction_ ABSL_GUARDED_BY(mu_);
  SteadyTime next_lock_out_ ABSL_GUARDED_BY(mu_);
  SteadyTime next_warning_ ABSL_GUARDED_BY(mu_);
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;
};

}  // namespace ballast
