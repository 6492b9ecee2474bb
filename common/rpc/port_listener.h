// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "common/env/local_socket.h"
#include "common/rpc/connection_table.h"
#include "common/rpc/security_watch.h"

namespace ballast {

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
