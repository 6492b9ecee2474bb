// SPDX-License-Identifier: Apache-2.0
#include "common/rpc/server/port_listener.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/types/cluster/nodes.h"
#include "common/types/error.h"

namespace ballast {
namespace {

constexpr ConnectionTable::Id kWakeId = 0;
constexpr ConnectionTable::Id kListenerId = 1;
constexpr ConnectionTable::Id kFirstConnectionId = 2;

constexpr char kTlsHandshakeRecord = 0x16;  // HTTP/2 in plain text begins with 'P'
constexpr int kEventsPerRound = 64;
// Fewer than events, so that connections are not accepted faster than they are handed on.
constexpr int kAcceptsPerRound = 16;
constexpr int kEvictionIntervalMs = 50;
constexpr int kLockOutIntervalMs = 1000;  // for certificates that expire
constexpr absl::Duration kWarningInterval = absl::Seconds(10);

ConnectionLimits LimitsOfProcess() {
  ConnectionLimits limits;
  rlimit descriptors = {};
  if (getrlimit(RLIMIT_NOFILE, &descriptors) == 0) {
    limits.admitted_max = std::min<size_t>(limits.admitted_max, descriptors.rlim_cur / 4);
    limits.anonymous_max = std::min<size_t>(limits.anonymous_max, descriptors.rlim_cur / 16);
  }
  return limits;
}

Transport TransportOf(int socket, char first_byte) {
  if (first_byte == kTlsHandshakeRecord || first_byte == kBulkTlsGreeting.front()) {
    return Transport::kTls;
  }
  const std::optional<uid_t> user = PeerUserOf(socket);
  return user == 0U || user == geteuid() ? Transport::kLocalPlainText : Transport::kOtherPlainText;
}

struct Registry {
  absl::Mutex mu;  // taken before a listener's
  std::set<PortListener*> listeners ABSL_GUARDED_BY(mu);
};

Registry& TheRegistry() {
  static auto* const registry = new Registry;
  return *registry;
}

bool IsClient(const Peer& peer) {
  return peer.signs_calls ||
         (peer.certificate.has_value() && peer.certificate->holder.role == Role::kClient);
}

}  // namespace

std::unique_ptr<PortListener> PortListener::Bind(const std::string& address) {
  std::vector<OwnedDescriptor> sockets = ListenOnTcp(address);
  const std::optional<TcpEndpoint> bound =
      sockets.empty() ? std::nullopt : LocalEndpointOf(sockets.front().get());
  if (!bound.has_value()) return nullptr;
  std::unique_ptr<PortListener> listener(
      new PortListener(std::string(HostOfAddress(address)), bound->port));
  if (!listener->Watch(EPOLL_CTL_ADD, listener->wake_.get(), kWakeId, EPOLLIN)) return nullptr;
  Registry& registry = TheRegistry();
  absl::MutexLock registry_lock(&registry.mu);
  registry.listeners.insert(listener.get());
  absl::MutexLock lock(&listener->mu_);
  listener->Adopt(std::move(sockets));
  return listener;
}

PortListener::PortListener(std::string host, int port)
    : host_(std::move(host)),
      port_(port),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      watch_(SecurityWatch::Of::kAnything, [this] { Wake(); }),
      table_(LimitsOfProcess()),
      next_id_(kFirstConnectionId) {}

PortListener::~PortListener() { Stop(); }

void PortListener::Start(Handler handler) {
  thread_ = std::thread([this, handler = std::move(handler)] { Run(handler); });
}

void PortListener::Stop() {
  {
    Registry& registry = TheRegistry();
    absl::MutexLock registry_lock(&registry.mu);
    registry.listeners.erase(this);
    absl::MutexLock lock(&mu_);
    stopping_ = true;
    CloseListeners();
    for (auto it = sockets_.begin(); it != sockets_.end();) {
      const auto& [id, socket] = *it++;
      if (!socket.handed_on) Close(id);
    }
  }
  Wake();
  if (thread_.joinable()) thread_.join();
}

void PortListener::Wake() { eventfd_write(wake_.get(), 1); }

bool PortListener::Watch(int operation, int descriptor, Id id, uint32_t events) {
  epoll_event event = {.events = events, .data = {.u64 = id}};
  return epoll_ctl(epoll_.get(), operation, descriptor, &event) == 0;
}

void PortListener::Adopt(std::vector<OwnedDescriptor> listeners) {
  listeners_ = std::move(listeners);
  for (const OwnedDescriptor& listener : listeners_) {
    Watch(EPOLL_CTL_ADD, listener.get(), kListenerId, EPOLLIN);
  }
}

void PortListener::CloseListeners() {
  for (const OwnedDescriptor& listener : listeners_) {
    Watch(EPOLL_CTL_DEL, listener.get(), kListenerId, 0);
    shutdown(listener.get(), SHUT_RDWR);  // a child process may have a copy until its exec
  }
  listeners_.clear();
}

void PortListener::Run(const Handler& handler) {
  pthread_setname_np(pthread_self(), "rpc-listener");
  int timeout_ms = kLockOutIntervalMs;
  while (true) {
    epoll_event events[kEventsPerRound];
    const int count = epoll_wait(epoll_.get(), events, kEventsPerRound, timeout_ms);
    bool woken = false;
    bool exhausted = false;
    for (int i = 0; i < count; ++i) {
      const Id id = events[i].data.u64;
      std::optional<Handover> handover;
      if (id == kWakeId) {
        eventfd_t ignored = 0;
        eventfd_read(wake_.get(), &ignored);
        woken = true;
      } else {
        absl::MutexLock lock(&mu_);
        if (id == kListenerId) {
          exhausted = !Accept();
        } else {
          handover = OnConnectionEvent(id);
        }
      }
      if (handover.has_value()) handler(handover->transport, handover->socket);
    }
    {
      absl::MutexLock lock(&mu_);
      if (stopping_) return;
      Sweep(woken);
      timeout_ms = table_.HasAnonymous() ? kEvictionIntervalMs : kLockOutIntervalMs;
    }
    // The listener stays readable, so the loop would spin.
    if (exhausted) poll(nullptr, 0, kEvictionIntervalMs);
  }
}

bool PortListener::Accept() {
  for (const OwnedDescriptor& listener : listeners_) {
    for (int i = 0; i < kAcceptsPerRound; ++i) {
      OwnedDescriptor socket(
          accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (socket.get() < 0) {
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) return false;
        break;
      }
      const std::optional<TcpEndpoint> peer = PeerEndpointOf(socket.get());
      if (!peer.has_value()) continue;
      // Calls are matched to connections by the peer's address. One port of a peer can be connected
      // to two of our addresses; the second connection is dropped, and the peer connects again.
      const std::string address = peer->ToString();
      if (const std::optional<Id> earlier = table_.Find(address)) {
        if (TcpStateOf(sockets_.at(*earlier).descriptor.get()).established) continue;
        Close(*earlier);
      }
      const Id id = next_id_++;
      if (!Watch(EPOLL_CTL_ADD, socket.get(), id, EPOLLIN)) continue;
      sockets_[id].descriptor = std::move(socket);
      if (const std::optional<Id> evicted = table_.Add(id, address, RealClock().SteadyNow())) {
        CloseForLimit(*evicted, "anonymous connections");
      }
    }
  }
  return true;
}

std::optional<PortListener::Handover> PortListener::OnConnectionEvent(Id id) {
  const auto found = sockets_.find(id);
  if (found == sockets_.end()) return std::nullopt;
  const int socket = found->second.descriptor.get();
  char first_byte = 0;
  // After the handover, the only events are a hang-up and an error.
  const ssize_t bytes = found->second.handed_on ? 0 : recv(socket, &first_byte, 1, MSG_PEEK);
  if (bytes <= 0) {
    if (bytes == 0 || errno != EAGAIN) Close(id);
    return std::nullopt;
  }
  table_.OnFirstByte(id);
  const Peer peer = {.transport = TransportOf(socket, first_byte), .certificate = std::nullopt};
  const std::shared_ptr<const ProcessSecurity> security = CurrentSecurity();
  if (Authenticate(peer, *security, RealClock().WallNow()).ok() && !table_.Admit(id, peer)) {
    CloseForLimit(id, "connections");
    return std::nullopt;
  }
  const bool servable = peer.transport != Transport::kTls || security->credentials.has_value();
  const int duplicate = servable ? fcntl(socket, F_DUPFD_CLOEXEC, 0) : -1;
  if (duplicate < 0) {
    Close(id);
    return std::nullopt;
  }
  found->second.handed_on = true;
  Watch(EPOLL_CTL_MOD, socket, id, 0);
  return Handover{.transport = peer.transport, .socket = duplicate};
}

void PortListener::OnCertifiedCall(absl::string_view address, const Peer& peer) {
  absl::MutexLock lock(&mu_);
  const std::optional<Id> id = table_.Find(address);
  if (id.has_value() && !table_.Admit(*id, peer)) CloseForLimit(*id, "connections");
}

void PortListener::Disconnect(absl::string_view address) {
  absl::MutexLock lock(&mu_);
  if (const std::optional<Id> id = table_.Find(address)) Close(*id);
}

void PortListener::Sweep(bool woken) {
  const SteadyTime now = RealClock().SteadyNow();
  if (woken || now >= next_lock_out_) {
    next_lock_out_ = now + absl::Milliseconds(kLockOutIntervalMs);
    for (const Id id : table_.PlanLockOut(*CurrentSecurity(), RealClock().WallNow())) Close(id);
  }
  if (now >= next_eviction_) {
    next_eviction_ = now + absl::Milliseconds(kEvictionIntervalMs);
    const auto received_bytes = [this](Id id) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return TcpStateOf(sockets_.at(id).descriptor.get()).received_bytes;
    };
    for (const Id id : table_.PlanEviction(now, received_bytes)) {
      CloseForLimit(id, "time or bytes of anonymous connections");
    }
  }
}

void PortListener::Close(Id id) {
  const int socket = sockets_.at(id).descriptor.get();
  Watch(EPOLL_CTL_DEL, socket, id, 0);
  shutdown(socket, SHUT_RDWR);
  table_.Remove(id);
  sockets_.erase(id);
}

void PortListener::CloseForLimit(Id id, absl::string_view limit) {
  if (const SteadyTime now = RealClock().SteadyNow(); now >= next_warning_) {
    next_warning_ = now + kWarningInterval;
    const std::optional<TcpEndpoint> peer = PeerEndpointOf(sockets_.at(id).descriptor.get());
    LogWarning("rpc.connection_limit", {{"port", port_},
                                        {"limit", std::string(limit)},
                                        {"peer", peer.has_value() ? peer->ToString() : ""}});
  }
  Close(id);
}

bool PortListener::IsOnLoopback() {
  absl::MutexLock lock(&mu_);
  return std::all_of(listeners_.begin(), listeners_.end(), [](const OwnedDescriptor& listener) {
    return LocalEndpointOf(listener.get()).value_or(TcpEndpoint()).IsLoopback();
  });
}

bool PortListener::MoveTo(absl::string_view host) {
  absl::MutexLock lock(&mu_);
  Accept();  // closing a listener resets the connections in its backlog
  CloseListeners();
  Adopt(ListenOnTcp(absl::StrCat(host, ":", port_)));
  if (!listeners_.empty()) return true;
  Adopt(ListenOnTcp(absl::StrCat(host_, ":", port_)));
  return false;
}

absl::Status ListenOnAllInterfaces() {
  Registry& registry = TheRegistry();
  absl::MutexLock lock(&registry.mu);
  std::vector<PortListener*> moved;
  for (PortListener* listener : registry.listeners) {
    if (!listener->IsOnLoopback()) continue;
    if (!listener->MoveTo("0.0.0.0")) {
      for (PortListener* earlier : moved) earlier->MoveTo(earlier->host_);
      return MakeError(v1::REASON_NOT_READY,
                       absl::StrCat("cannot listen on all interfaces: port ", listener->port_,
                                    " is in use on another address"));
    }
    moved.push_back(listener);
  }
  return absl::OkStatus();
}

std::optional<ConnectionTable::Id> ConnectionTable::Add(Id id, const std::string& address,
                                                        SteadyTime now) {
  CHECK(by_address_.emplace(address, id).second);
  connections_[id] = {.address = address, .silent_since = now, .admitted = std::nullopt};
  anonymous_[std::string(HostOfAddress(address))].insert(id);
  if (++anonymous_count_ <= limits_.anonymous_max) return std::nullopt;
  const auto busiest =
      std::max_element(anonymous_.begin(), anonymous_.end(), [](const auto& a, const auto& b) {
        if (a.second.size() != b.second.size()) return a.second.size() < b.second.size();
        return *a.second.begin() > *b.second.begin();
      });
  return *busiest->second.begin();
}

void ConnectionTable::ForgetAnonymous(Id id, const Connection& connection) {
  const auto host = anonymous_.find(std::string(HostOfAddress(connection.address)));
  host->second.erase(id);
  if (host->second.empty()) anonymous_.erase(host);
  --anonymous_count_;
}

void ConnectionTable::Remove(Id id) {
  const Connection& connection = connections_.at(id);
  if (!connection.admitted.has_value()) {
    ForgetAnonymous(id, connection);
  } else if (IsClient(*connection.admitted)) {
    --client_count_;
  }
  by_address_.erase(connection.address);
  connections_.erase(id);
}

std::optional<ConnectionTable::Id> ConnectionTable::Find(absl::string_view address) const {
  const auto found = by_address_.find(address);
  if (found == by_address_.end()) return std::nullopt;
  return found->second;
}

void ConnectionTable::OnFirstByte(Id id) { connections_.at(id).silent_since.reset(); }

bool ConnectionTable::Admit(Id id, const Peer& peer) {
  Connection& connection = connections_.at(id);
  if (connection.admitted.has_value()) return true;
  if (connections_.size() - anonymous_count_ >= limits_.admitted_max ||
      (IsClient(peer) && client_count_ >= limits_.admitted_max * 3 / 4)) {
    return false;
  }
  ForgetAnonymous(id, connection);
  connection.admitted = peer;
  if (IsClient(peer)) ++client_count_;
  return true;
}

std::vector<ConnectionTable::Id> ConnectionTable::PlanLockOut(const ProcessSecurity& security,
                                                              absl::Time now) const {
  std::vector<Id> refused;
  for (const auto& [id, connection] : connections_) {
    if (connection.admitted.has_value() && !connection.admitted->signs_calls &&
        !Authenticate(*connection.admitted, security, now).ok()) {
      refused.push_back(id);
    }
  }
  return refused;
}

std::vector<ConnectionTable::Id> ConnectionTable::PlanEviction(
    SteadyTime now, const std::function<uint64_t(Id)>& received_bytes) const {
  std::vector<Id> evicted;
  std::vector<std::pair<uint64_t, Id>> senders;
  uint64_t total_bytes = 0;
  for (const auto& [host, ids] : anonymous_) {
    for (const Id id : ids) {
      const std::optional<SteadyTime> silent_since = connections_.at(id).silent_since;
      if (!silent_since.has_value()) {
        total_bytes += senders.emplace_back(received_bytes(id), id).first;
      } else if (now - *silent_since > limits_.first_byte_timeout) {
        evicted.push_back(id);
      }
    }
  }
  std::sort(senders.begin(), senders.end());
  for (; total_bytes > limits_.anonymous_bytes_max; senders.pop_back()) {
    total_bytes -= senders.back().first;
    evicted.push_back(senders.back().second);
  }
  return evicted;
}

}  // namespace ballast
