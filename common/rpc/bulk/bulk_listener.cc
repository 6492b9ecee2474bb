// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/bulk/bulk_listener.h"

#include <pthread.h>
#include <sys/socket.h>

#include <atomic>
#include <system_error>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/rpc_limits.h"
#include "common/security/tls_stream.h"

namespace ballast {

class BulkListener::Connection final : public BulkCaller {
 public:
  Connection(Transport transport, int socket)
      : socket_(OwnedDescriptor(socket)), peer_{transport, std::nullopt} {}

  absl::Status Open(PortListener& port) {
    socket_.SetTimeouts(kHandshakeTimeout, kHandshakeTimeout);
    socket_.LimitUnsentBytes();
    const bool tls = peer_.transport == Transport::kTls;
    const absl::string_view greeting = tls ? kBulkTlsGreeting : kBulkPlainGreeting;
    RETURN_IF_ERROR(ReceiveGreeting(socket_, greeting));
    RETURN_IF_ERROR(socket_.Write({greeting}));
    if (tls) {
      const std::shared_ptr<const ProcessSecurity> own = CurrentSecurity();
      if (!own->credentials.has_value()) return absl::UnavailableError("no certificate");
      ASSIGN_OR_RETURN(
          tls_, security::AcceptTls(socket_, *own->credentials, peer_.certificate.emplace()));
    }
    RETURN_IF_ERROR(Authenticate(peer_, *CurrentSecurity(), RealClock().WallNow()));
    if (tls) {
      const std::optional<TcpEndpoint> address = PeerEndpointOf(socket_.descriptor());
      if (!address.has_value()) return absl::UnavailableError("the connection was closed");
      port.OnCertifiedCall(address->ToString(), peer_);
    }
    admitted_ = true;
    return SendFrame(stream(), {});
  }
  // Does not block. The greeting is read first, or closing would reset the connection.
  void ReplyBusy() {
    socket_.SetTimeouts(absl::ZeroDuration(), absl::ZeroDuration());
    ReceiveGreeting(socket_, kBulkTlsGreeting).IgnoreError();
    socket_.Write({kBulkBusyGreeting}).IgnoreError();
  }

  // These three are thread-safe.
  bool admitted() const { return admitted_; }
  bool busy() const { return busy_; }
  bool stopping() const { return stopping_; }

  // False if the listener is stopping.
  bool BecomeIdle() {
    socket_.SetTimeouts(kBulkIdleTimeout, kBulkIdleTimeout);
    busy_ = false;
    return !stopping_;
  }
  // Thread-safe.
  void CloseAfterRequest() {
    stopping_ = true;
    if (!busy_) Disconnect();
  }

  ByteStream& stream() override { return tls_ != nullptr ? *tls_ : socket_; }
  absl::Status BeginRequest(absl::string_view method, absl::Duration timeout) override {
    busy_ = true;
    socket_.SetTimeouts(timeout, timeout);
    return Authorize(FindMethodRule(method), peer_, *CurrentSecurity(), RealClock().WallNow());
  }
  std::optional<SteadyTime> WaitingSince() const override { return socket_.WaitingSince(); }
  void Disconnect() override { socket_.Shutdown(); }

 private:
  SocketStream socket_;
  std::unique_ptr<ByteStream> tls_;
  Peer peer_;
  std::atomic<bool> admitted_{false};
  std::atomic<bool> busy_{false};
  std::atomic<bool> stopping_{false};
};

bool BulkListener::TryAdopt(Transport transport, int socket) {
  char first_byte = 0;
  if (recv(socket, &first_byte, 1, MSG_PEEK) != 1 ||
      (first_byte != kBulkTlsGreeting.front() && first_byte != kBulkPlainGreeting.front())) {
    return false;
  }
  const auto connection = std::make_shared<Connection>(transport, socket);
  absl::MutexLock lock(&mu_);
  served_.remove_if([](Served& served) {
    if (served.connection == nullptr) served.thread.join();
    return served.connection == nullptr;
  });
  const auto anonymous = static_cast<size_t>(
      absl::c_count_if(served_, [](const Served& one) { return !one.connection->admitted(); }));
  const size_t admitted_max = ProcessBulkLimits().incoming_max;
  const bool full = served_.size() - anonymous >= admitted_max;
  if (full) MakeRoom();
  if (full || anonymous >= kAnonymousBulkConnectionsMax) {
    connection->ReplyBusy();
    return true;
  }
  Served& served = served_.emplace_back();
  served.connection = connection;
  try {
    served.thread = std::thread([this, &served, connection] {
      Serve(connection);
      absl::MutexLock ending(&mu_);
      served.connection = nullptr;
      connection_ended_.NotifyAll();
    });
  } catch (const std::system_error&) {  // out of threads
    served_.pop_back();
    connection->ReplyBusy();
  }
  return true;
}

// Closes the connection that has been idle for longest, or else the oldest busy one after its request.
void BulkListener::MakeRoom() {
  // One that has only just become idle may be about to get a request.
  SteadyTime idle_since = RealClock().SteadyNow() - absl::Seconds(1);
  constexpr size_t kClosingMax = 16;  // each costs its client a handshake
  size_t closing = 0;
  Connection* chosen = nullptr;
  for (const Served& served : served_) {
    Connection& connection = *served.connection;
    if (!connection.admitted()) continue;
    if (connection.stopping()) {
      ++closing;
    } else if (connection.busy()) {
      if (chosen == nullptr) chosen = &connection;
    } else if (const auto since = connection.WaitingSince();
               since.has_value() && *since < idle_since) {
      idle_since = *since;
      chosen = &connection;
    }
  }
  if (chosen != nullptr && (closing < kClosingMax || !chosen->busy())) chosen->CloseAfterRequest();
}

void BulkListener::Serve(const std::shared_ptr<Connection>& connection) {
  pthread_setname_np(pthread_self(), "bulk");
  bool open = connection->Open(port_).ok();
  while (open) open = connection->BecomeIdle() && handler_(connection);
  connection->Disconnect();
}

void BulkListener::Stop(absl::Duration grace) {
  std::list<Served> ending;
  {
    absl::MutexLock lock(&mu_);
    ending.swap(served_);
    for (const Served& served : ending) {
      if (served.connection != nullptr) served.connection->CloseAfterRequest();
    }
    connection_ended_.WaitFor(mu_, grace, [&] {
      return absl::c_all_of(ending, [](const Served& one) { return one.connection == nullptr; });
    });
    for (const Served& served : ending) {
      if (served.connection != nullptr) served.connection->Disconnect();
    }
  }
  for (Served& served : ending) served.thread.join();
}

}  // namespace ballast
