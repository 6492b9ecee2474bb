// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/http/server.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/memory/memory.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/steady_condition.h"
#include "common/env/tcp_socket.h"
#include "gateway/s3/http/connection.h"
#include "gateway/s3/http/connection_table.h"
#include "gateway/s3/http/tls_context.h"
#include "gateway/s3/http/transport.h"

namespace ballast::s3 {
namespace {

using Tcp = boost::asio::ip::tcp;
using Error = boost::system::error_code;

constexpr absl::Duration kStopStep = absl::Milliseconds(20);
// On a busy machine every hand-over between threads takes milliseconds, so a burst of connections
// is accepted, and given threads, in batches.
constexpr size_t kBurstBatch = 32;

}  // namespace

int ThreadsMaxOf(const ServerOptions& options) {
  return std::min(options.threads_max, ProcessMemoryBudget().handler_threads_max);
}

struct Server::State final : Drainable {
  ConnectionContext context;
  std::unique_ptr<TlsContext> tls;  // null: plain
  // Any of the threads waits for sockets; the one that finds a request handles it, and another
  // waits meanwhile.
  boost::asio::io_context io;
  Tcp::acceptor acceptor{io};
  boost::asio::steady_timer pause{io};
  std::vector<std::thread> threads;  // added to under `mu`, while there are connections
  int port = 0;
  // Ends what waits too long, even while all of `threads` do.
  std::thread supervisor;
  absl::Mutex mu;
  SteadyCondition stopped_changed;
  bool stopped ABSL_GUARDED_BY(mu) = false;
  bool warned ABSL_GUARDED_BY(mu) = false;  // that the system gives no more threads
  SteadyTime next_accept_warning;           // only one accept is in flight
  std::atomic<bool> accepts{true};

  void AnnounceStop() override { context.draining = true; }
  bool StopAccepting() override;
  size_t CountInFlight() override { return context.table.CountBusy(RealClock().SteadyNow()); }
  void CloseIdle() override { context.table.CloseIdle(); }

  absl::Status Listen();
  void Accept();
  void Take(Tcp::socket socket);
  void AddThread();
  void Supervise();
};

absl::Status Server::State::Listen() {
  const ServerOptions& options = context.options;
  const auto failed = [&](const Error& error) {
    const bool privileged = error == boost::asio::error::access_denied && options.port < 1024;
    return absl::UnavailableError(
        absl::StrCat("cannot listen on ", options.address, ":", options.port, ": ", error.message(),
                     privileged ? "; ports below 1024 need CAP_NET_BIND_SERVICE" : ""));
  };
  Error error;
  Tcp::endpoint endpoint(Tcp::v6(), static_cast<uint16_t>(options.port));
  if (!options.address.empty()) {
    endpoint.address(boost::asio::ip::make_address(options.address, error));
    if (error || acceptor.open(endpoint.protocol(), error)) return failed(error);
  } else if (acceptor.open(Tcp::v6(), error)) {  // a kernel without IPv6
    endpoint.address(boost::asio::ip::address_v4::any());
    if (acceptor.open(Tcp::v4(), error)) return failed(error);
  } else {
    acceptor.set_option(boost::asio::ip::v6_only(false), error);
  }
  acceptor.set_option(Tcp::acceptor::reuse_address(true), error);
  if (acceptor.bind(endpoint, error) || acceptor.listen(SOMAXCONN, error)) {
    return failed(error);
  }
  if (acceptor.non_blocking(true, error)) return failed(error);
  port = acceptor.local_endpoint(error).port();
  return absl::OkStatus();
}

void Server::State::Accept() {
  acceptor.async_accept([this](const Error& error, Tcp::socket socket) {
    if (context.stopping) {
      return;
    }
    if (!error) {
      Take(std::move(socket));
      Error none_left;
      for (size_t i = 1; i < kBurstBatch && !none_left && !context.stopping; ++i) {
        Tcp::socket next = acceptor.accept(none_left);
        if (!none_left) Take(std::move(next));
      }
      Accept();
      return;
    }
    if (!accepts) return;
    // Too many open files, as a rule: trying again at once would fail at once.
    if (const SteadyTime now = RealClock().SteadyNow(); now >= next_accept_warning) {
      next_accept_warning = now + absl::Seconds(10);
      LogWarning("http.accept_failed", {{"reason", error.message()}});
    }
    pause.expires_after(std::chrono::milliseconds(100));
    pause.async_wait([this](const Error&) { Accept(); });
  });
}

bool Server::State::StopAccepting() {
  if (!accepts) return true;
  // The kernel would reset the connections that it has established and not handed over yet.
  pollfd backlog{.fd = acceptor.native_handle(), .events = POLLIN, .revents = 0};
  if (poll(&backlog, 1, 0) > 0) return false;
  accepts = false;
  shutdown(backlog.fd, SHUT_RDWR);
  return true;
}

void Server::State::Take(Tcp::socket socket) {
  if (context.table.size() >= context.options.connections_max) {
    return;
  }
  Error ignored;
  socket.set_option(Tcp::no_delay(true), ignored);
  if (const auto peer = PeerEndpointOf(socket.native_handle());
      peer.has_value() && peer->IsLoopback()) {
    // What waits here is sent on the time of a reader on this machine. Over a network it bridges our pauses instead.
    const int unsent_bytes_max = 128 << 10;
    setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes_max,
               sizeof(unsent_bytes_max));
  }
  auto transport = tls != nullptr ? MakeTlsTransport(std::move(socket), *tls->current())
                                  : MakePlainTransport(std::move(socket));
  std::make_shared<Connection>(context, std::move(transport))->Start();
}

// No more than are needed: they take turns, and each finds the processor's cache cold.
void Server::State::AddThread() {
  absl::MutexLock lock(&mu);
  const bool in_burst = threads.size() >= 2 * kBurstBatch && context.idle_threads <= 0;
  const size_t wanted =
      std::min<size_t>(threads.size() + (in_burst ? kBurstBatch : 1), context.options.threads_max);
  try {
    while (threads.size() < wanted) {
      threads.emplace_back([this] { io.run(); });
      ++context.idle_threads;
    }
  } catch (const std::system_error& error) {  // those that there are go on
    if (!std::exchange(warned, true)) {
      LogWarning("http.no_more_threads", {{"threads", threads.size()}, {"reason", error.what()}});
    }
  }
}

void Server::State::Supervise() {
  const ServerOptions& options = context.options;
  const absl::Duration shortest =
      std::min({options.idle_timeout, options.head_timeout, options.progress_timeout});
  const absl::Duration step = std::clamp(shortest / 4, absl::Milliseconds(1), absl::Seconds(1));
  const auto is_stopped = [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return stopped; };
  while (true) {
    {
      absl::MutexLock lock(&mu);
      if (stopped_changed.WaitFor(mu, step, is_stopped)) {
        return;
      }
    }
    context.table.CloseOverdue(RealClock().SteadyNow());
    if (tls != nullptr) {
      tls->Refresh();
    }
  }
}

Server::Server(std::unique_ptr<State> state) : state_(std::move(state)) {}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(const ServerOptions& options,
                                                      Handler handler) {
  auto state = std::make_unique<State>();
  state->context.options = options;
  state->context.options.threads_max = ThreadsMaxOf(options);
  state->context.handler = std::move(handler);
  state->context.add_thread = [raw = state.get()] { raw->AddThread(); };
  if (options.tls.has_value()) {
    ASSIGN_OR_RETURN(state->tls, TlsContext::Load(*options.tls));
  }
  RETURN_IF_ERROR(state->Listen());
  state->Accept();
  for (int i = 0; i < options.threads; ++i) {
    state->AddThread();
  }
  state->supervisor = std::thread([state = state.get()] { state->Supervise(); });
  return absl::WrapUnique(new Server(std::move(state)));
}

Server::~Server() { Stop(absl::ZeroDuration()); }

int Server::port() const { return state_->port; }
Drainable& Server::drainable() { return *state_; }

std::optional<absl::Time> Server::CertificateExpiry() const {
  return state_->tls == nullptr ? std::nullopt : state_->tls->Expiry();
}

void Server::Stop(absl::Duration grace) {
  if (state_->context.stopping.exchange(true)) {
    return;
  }
  shutdown(state_->acceptor.native_handle(), SHUT_RDWR);
  // Again and again: a connection may become idle that was not.
  ConnectionTable& table = state_->context.table;
  const SteadyTime end = RealClock().SteadyNow() + grace;
  do {
    if (RealClock().SteadyNow() < end) {
      table.CloseIdle();
    } else {
      table.CloseAll();
    }
  } while (!table.WaitUntilEmpty(kStopStep));
  {
    absl::MutexLock lock(&state_->mu);
    state_->stopped = true;
  }
  state_->stopped_changed.NotifyAll();
  state_->supervisor.join();
  state_->io.stop();
  for (std::thread& thread : state_->threads) {
    thread.join();
  }
}

}  // namespace ballast::s3
