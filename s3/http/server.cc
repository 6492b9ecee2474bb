// SPDX-License-Identifier: Apache-2.0
#include "s3/http/server.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/files/file_system.h"
#include "common/env/sockets/tcp_socket.h"
#include "s3/http/connection.h"
#include "s3/http/own_certificate.h"

namespace ballast::s3 {
namespace {

// The certificate that new connections get. Thread-safe.
class TlsContext {
 public:
  // Fails if the files cannot be read or do not belong together.
  static absl::StatusOr<std::unique_ptr<TlsContext>> Load(const TlsFiles& files);

  std::shared_ptr<boost::asio::ssl::context> current() const;
  // Of the current certificate; none if its date is malformed.
  std::optional<absl::Time> Expiry() const;

  // Reads the files, and takes them if they have changed. If they do not fit, which is logged once
  // for each content, the old certificate stays.
  void Refresh();

 private:
  explicit TlsContext(const TlsFiles& files) : files_(files) {}
  absl::Status ReadAgain();

  const TlsFiles files_;
  mutable absl::Mutex mu_;
  std::string content_ ABSL_GUARDED_BY(mu_);  // of both files, as last seen
  std::shared_ptr<boost::asio::ssl::context> current_ ABSL_GUARDED_BY(mu_);
};

namespace ssl = boost::asio::ssl;

absl::StatusOr<std::string> ReadPemFile(absl::string_view flag, const std::string& path) {
  absl::StatusOr<std::string> content = ReadFile(PosixFileSystem(), path, uint64_t{1} << 20);
  if (content.ok() && !content->empty()) return content;
  return absl::NotFoundError(
      absl::StrCat(flag, ": cannot read ", path, ": ",
                   content.ok() ? "the file is empty" : content.status().message()));
}

absl::StatusOr<std::shared_ptr<ssl::context>> MakeContext(const std::string& certificate,
                                                          const std::string& key) {
  boost::system::error_code error;
  auto context = std::make_shared<ssl::context>(ssl::context::tls_server);
  context->set_options(ssl::context::no_tlsv1 | ssl::context::no_tlsv1_1, error);
  // For TLS 1.2; all suites of 1.3 have forward secrecy and AEAD.
  if (SSL_CTX_set_cipher_list(context->native_handle(), "ECDHE+AESGCM:ECDHE+CHACHA20") != 1) {
    return absl::InternalError("OpenSSL has no cipher suite with ECDHE and AEAD");
  }
  SSL_CTX_set_mode(context->native_handle(), SSL_MODE_RELEASE_BUFFERS);  // idle ones are many
  context->use_certificate_chain(boost::asio::buffer(certificate), error);
  if (error) {
    return absl::InvalidArgumentError(absl::StrCat("no certificate: ", error.message()));
  }
  // OpenSSL would prompt for the passphrase. These are the markers of PKCS #8 and of the older form.
  if (absl::StrContains(key, "BEGIN ENCRYPTED") || absl::StrContains(key, "4,ENCRYPTED")) {
    return absl::InvalidArgumentError(
        "--tls-key: the key is protected by a passphrase; remove it with 'openssl pkey -in KEY "
        "-out NEW_KEY'");
  }
  context->use_private_key(boost::asio::buffer(key), ssl::context::pem, error);
  if (error || SSL_CTX_check_private_key(context->native_handle()) != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("the key is not that of the certificate: ", error.message()));
  }
  return context;
}

absl::StatusOr<std::unique_ptr<TlsContext>> TlsContext::Load(const TlsFiles& files) {
  auto context = absl::WrapUnique(new TlsContext(files));
  RETURN_IF_ERROR(context->ReadAgain());
  return context;
}

std::shared_ptr<ssl::context> TlsContext::current() const {
  absl::MutexLock lock(&mu_);
  return current_;
}

std::optional<absl::Time> TlsContext::Expiry() const {
  const std::shared_ptr<ssl::context> context = current();
  const X509* const certificate = SSL_CTX_get0_certificate(context->native_handle());
  tm expiry = {};
  if (ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &expiry) != 1) return std::nullopt;
  return absl::FromTM(expiry, absl::UTCTimeZone());
}

void TlsContext::Refresh() {
  const absl::Status status = ReadAgain();
  if (!status.ok()) {
    LogWarning("tls.certificate_not_replaced", {{"reason", status.message()}});
  }
}

absl::Status TlsContext::ReadAgain() {
  security::Credentials read;
  if (files_.own != nullptr) {
    ASSIGN_OR_RETURN(read, files_.own->Current(files_.own_names));
  } else {
    ASSIGN_OR_RETURN(read.certificate, ReadPemFile("--tls-certificate", files_.certificate));
    ASSIGN_OR_RETURN(read.key, ReadPemFile("--tls-key", files_.key));
  }
  const std::string content = absl::StrCat(read.certificate, read.key);
  {
    absl::MutexLock lock(&mu_);
    if (std::exchange(content_, content) == content) {
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(auto context, MakeContext(read.certificate, read.key));
  absl::MutexLock lock(&mu_);
  current_ = std::move(context);
  return absl::OkStatus();
}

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

namespace {

// Unsent bytes outlive the process, but not the network of its container or machine.
bool HasQueuedBytes(int socket) {
  int unread = 0;
  int unsent = 0;
  return (ioctl(socket, SIOCINQ, &unread) == 0 && unread > 0) ||
         (ioctl(socket, SIOCOUTQNSD, &unsent) == 0 && unsent > 0);
}

}  // namespace

void ConnectionTable::Entry::Wait(SteadyTime end, bool idle) {
  idle_ = idle;
  end_ns_ = absl::ToInt64Nanoseconds(end.SinceOrigin());
}

void ConnectionTable::Entry::Work() {
  idle_ = false;
  end_ns_ = INT64_MAX;
  expects_until_ns_.store(INT64_MIN, std::memory_order_release);
}

void ConnectionTable::Entry::ExpectRequestUntil(SteadyTime end) {
  expects_until_ns_ = absl::ToInt64Nanoseconds(end.SinceOrigin());
}

void ConnectionTable::Add(Entry& entry) {
  absl::MutexLock lock(&mu_);
  entries_.insert(&entry);
}

void ConnectionTable::Remove(Entry& entry) {
  absl::MutexLock lock(&mu_);
  entries_.erase(&entry);
  changed_.NotifyAll();
}

size_t ConnectionTable::size() const {
  absl::MutexLock lock(&mu_);
  return entries_.size();
}

size_t ConnectionTable::CountBusy(SteadyTime now) const {
  const int64_t now_ns = absl::ToInt64Nanoseconds(now.SinceOrigin());
  absl::MutexLock lock(&mu_);
  size_t busy = 0;
  for (const Entry* entry : entries_) {
    if (entry->endless_) continue;
    // `idle_` is read twice, since a request may end or begin in between.
    if (!entry->idle_ || now_ns < entry->expects_until_ns_ || HasQueuedBytes(entry->socket_) ||
        !entry->idle_) {
      ++busy;
    }
  }
  return busy;
}

template <typename Condition>
void ConnectionTable::CloseIf(const Condition& condition) {
  absl::MutexLock lock(&mu_);
  for (const Entry* entry : entries_) {
    if (condition(*entry)) {
      shutdown(entry->socket_, SHUT_RDWR);
    }
  }
}

void ConnectionTable::CloseOverdue(SteadyTime now) {
  const int64_t now_ns = absl::ToInt64Nanoseconds(now.SinceOrigin());
  CloseIf([&](const Entry& entry) { return entry.end_ns_ < now_ns; });
}

void ConnectionTable::CloseIdle() {
  CloseIf([](const Entry& entry) { return entry.idle_.load(); });
}

void ConnectionTable::CloseAll() {
  CloseIf([](const Entry&) { return true; });
}

bool ConnectionTable::WaitUntilEmpty(absl::Duration at_most) {
  absl::MutexLock lock(&mu_);
  return changed_.WaitFor(mu_, at_most,
                          [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return entries_.empty(); });
}

}  // namespace ballast::s3
