// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/bulk/bulk_dialer.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/rpc/peers/patience.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/rpc_limits.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/tls_stream.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr absl::Duration kRefusalMemory = absl::Seconds(30);  // the server's settings may change
// Well below kBulkIdleTimeout, so that a server does not close a connection just when it is used again.
constexpr absl::Duration kReuseWithin = absl::Seconds(30);
// One key of TLS may protect 2^24.5 full records (RFC 8446, section 5.5), and a request has up to 2^12.
constexpr int kRequestsPerConnectionMax = 1 << 12;
constexpr absl::Duration kBusyPauseMin = absl::Milliseconds(5);
constexpr absl::Duration kBusyPauseMax = absl::Milliseconds(200);

}  // namespace

struct BulkDialer::Connection {
  Connection(std::string address_in, OwnedDescriptor descriptor)
      : address(std::move(address_in)), socket(std::move(descriptor)) {}

  const std::string address;
  const uint64_t dial_generation = DialGeneration();  // read before the setting
  const std::shared_ptr<const ProcessSecurity> setting = CurrentSecurity();
  SocketStream socket;
  std::unique_ptr<ByteStream> tls;
  SteadyTime idle_since;
  int requests = 0;
};

BulkDialer::BulkDialer(size_t idle_max, absl::Duration connect_timeout,
                       AddressLookups::Resolver resolver)
    : idle_max_(idle_max), connect_timeout_(connect_timeout), lookups_(std::move(resolver)) {}

BulkDialer::~BulkDialer() = default;

std::unique_ptr<BulkDialer::Connection> BulkDialer::TakeIdle(const std::string& address) {
  const SteadyTime oldest = RealClock().SteadyNow() - kReuseWithin;
  absl::MutexLock lock(&mu_);
  while (!idle_.empty() && idle_.back()->idle_since < oldest) idle_.pop_back();
  for (auto it = idle_.begin(); it != idle_.end(); ++it) {
    if ((*it)->address != address) continue;
    std::unique_ptr<Connection> connection = std::move(*it);
    idle_.erase(it);
    return connection;
  }
  return nullptr;
}

void BulkDialer::Return(std::unique_ptr<Connection> connection) {
  if (++connection->requests == kRequestsPerConnectionMax) return;
  connection->idle_since = RealClock().SteadyNow();
  absl::MutexLock lock(&mu_);
  idle_.push_front(std::move(connection));
  if (idle_.size() > idle_max_) idle_.pop_back();
}

bool BulkDialer::RefusedLately(const std::string& address) {
  const SteadyTime now = RealClock().SteadyNow();
  absl::MutexLock lock(&mu_);
  std::erase_if(refused_until_, [now](const auto& entry) { return entry.second <= now; });
  return refused_until_.contains(address);
}

void BulkDialer::NoteRefusal(const std::string& address) {
  absl::MutexLock lock(&mu_);
  refused_until_[address] = RealClock().SteadyNow() + kRefusalMemory;
}

BulkDialer::Lease::Lease(BulkDialer& dialer, std::string address, absl::Duration timeout,
                         absl::Duration stall_timeout)
    : dialer_(dialer),
      address_(std::move(address)),
      deadline_(RealClock().SteadyNow() + timeout),
      stall_timeout_(stall_timeout) {}

BulkDialer::Lease::~Lease() {
  absl::MutexLock lock(&mu_);
  if (keep_ && !interrupted_) dialer_.Return(std::move(connection_));
}

ByteStream& BulkDialer::Lease::stream() {
  return connection_->tls != nullptr ? *connection_->tls : connection_->socket;
}

bool BulkDialer::Lease::HasInput() const { return !connection_->socket.IsIdle(); }

absl::Duration BulkDialer::Lease::TimeLeft() const { return deadline_ - RealClock().SteadyNow(); }

void BulkDialer::Lease::Interrupt() {
  absl::MutexLock lock(&mu_);
  interrupted_ = true;
  interrupts_.Post();
  dialer_.lookups_.Wake();
  if (connection_ != nullptr) connection_->socket.Shutdown();
}

bool BulkDialer::Lease::Use(std::unique_ptr<Connection> connection) {
  absl::MutexLock lock(&mu_);
  if (!interrupted_) connection_.swap(connection);
  return !interrupted_;
}

absl::Status BulkDialer::Lease::Connect() {
  const SteadyTime end = std::min(deadline_, RealClock().SteadyNow() + stall_timeout_);
  absl::Status status = ReuseOrDial(/*wants_new=*/connection_ != nullptr);
  Backoff backoff(kBusyPauseMin, kBusyPauseMax);
  while (absl::IsResourceExhausted(status)) {
    const absl::Duration pause = backoff.Next();
    if (RealClock().SteadyNow() + pause >= end || interrupts_.WaitFor(pause)) break;
    status = ReuseOrDial(/*wants_new=*/false);
  }
  return status;
}

absl::Status BulkDialer::Lease::ReuseOrDial(bool wants_new) {
  reused_ = false;
  while (!reused_) {
    std::unique_ptr<Connection> idle = dialer_.TakeIdle(address_);
    if (idle == nullptr) break;
    reused_ = !wants_new && idle->dial_generation == DialGeneration() && idle->socket.IsIdle() &&
              Use(std::move(idle));
  }
  if (!reused_) RETURN_IF_ERROR(Dial());
  connection_->socket.SetTimeouts(TimeLeft(), stall_timeout_);
  return absl::OkStatus();
}

absl::Status BulkDialer::Lease::Dial() {
  if (dialer_.RefusedLately(address_)) return absl::UnimplementedError("no bulk transport");
  const auto lookup = dialer_.lookups_.Begin(address_);
  const absl::StatusOr<std::vector<TcpEndpoint>> endpoints =
      dialer_.lookups_.Await(*lookup, std::min(TimeLeft(), stall_timeout_), interrupted_);
  absl::Status status = endpoints.status();
  status.Update(absl::UnavailableError("no address of the host can be reached"));
  for (const TcpEndpoint& endpoint : endpoints.value_or(std::vector<TcpEndpoint>())) {
    OwnedDescriptor socket = BeginTcpConnect(endpoint);
    if (socket.get() < 0) continue;
    if (!Use(std::make_unique<Connection>(address_, std::move(socket)))) break;
    const absl::Duration timeout =
        std::max(dialer_.connect_timeout_,
                 std::min(AdaptedTimeout(dialer_.connect_timeout_), kHandshakeTimeout * 0.9));
    connection_->socket.SetTimeouts(std::min(TimeLeft(), timeout), timeout);
    status = connection_->socket.Write(
        {connection_->setting->dials_tls ? kBulkTlsGreeting : kBulkPlainGreeting});
    if (!status.ok()) continue;
    connection_->socket.LimitUnsentBytes();
    // Less than the server allows: its closing the connection would look like a refusal.
    if (const absl::Duration slow = kHandshakeTimeout * 0.9;
        slow_handshake_ && slow > dialer_.connect_timeout_) {
      connection_->socket.SetTimeouts(std::min(TimeLeft(), slow), slow);
    }
    status = Negotiate();
    if (status.ok()) return status;
    if (absl::IsDeadlineExceeded(status) || !Use(nullptr)) break;
    if (absl::IsResourceExhausted(status)) {
      return MakeError(v1::REASON_OVERLOADED, absl::StrCat(address_, " has too many connections"));
    }
    dialer_.NoteRefusal(address_);
    return absl::UnimplementedError(status.message());
  }
  return absl::UnavailableError(
      absl::StrCat("cannot connect to ", address_, ": ", status.message()));
}

absl::Status BulkDialer::Lease::Negotiate() {
  const ProcessSecurity& setting = *connection_->setting;
  RETURN_IF_ERROR(ReceiveGreeting(connection_->socket,
                                  setting.dials_tls ? kBulkTlsGreeting : kBulkPlainGreeting));
  if (setting.dials_tls && setting.credentials.has_value()) {
    ASSIGN_OR_RETURN(connection_->tls,
                     security::ConnectTls(connection_->socket, *setting.credentials));
  }
  v1::BulkFrame admitted;
  ASSIGN_OR_RETURN(const size_t data_bytes, ReceiveFrame(stream(), admitted));
  return data_bytes == 0 ? absl::OkStatus() : absl::InternalError("unexpected data");
}

}  // namespace ballast
