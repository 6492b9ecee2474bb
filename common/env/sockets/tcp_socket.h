// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/socket.h>
#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <istream>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/sockets/byte_stream.h"
#include "common/env/sockets/local_socket.h"

namespace ballast {

// An IP address and a port. An IPv4 address that is mapped into IPv6 is stored as IPv4.
struct TcpEndpoint {
  int family = AF_UNSPEC;
  uint32_t ip[4] = {};  // in network order; IPv4 uses the first word
  uint32_t scope = 0;   // the interface of a link-local IPv6 address
  uint16_t port = 0;

  static TcpEndpoint Of(const sockaddr* address);

  bool IsLoopback() const;
  bool IsWildcard() const;
  std::string Host() const;      // "10.0.0.1" or "[::1]"
  std::string ToString() const;  // with ":PORT"

  friend bool operator==(const TcpEndpoint&, const TcpEndpoint&) = default;
};

std::optional<TcpEndpoint> LocalEndpointOf(int socket);
std::optional<TcpEndpoint> PeerEndpointOf(int socket);

// The addresses of "HOST:PORT"; none if it is malformed or unknown. Blocks while the host is resolved.
std::vector<TcpEndpoint> ResolveTcpAddress(absl::string_view address);

// A non-blocking socket that is connecting; its first write shows whether that worked. Invalid if the
// attempt failed at once.
OwnedDescriptor BeginTcpConnect(const TcpEndpoint& endpoint);

// Non-blocking listening sockets for every address of "HOST:PORT" that can be bound, all on one port
// (0 picks one). A wildcard address covers IPv4 and IPv6. Empty if none can be bound. Accepted
// sockets inherit TCP_NODELAY and a user timeout of 20 s. Blocks while the host is resolved.
std::vector<OwnedDescriptor> ListenOnTcp(absl::string_view address);

// TCP_ESTABLISHED; its header conflicts with the one that has the complete tcp_info.
inline constexpr uint8_t kTcpEstablished = 1;

// What the kernel knows of a connection. Zero values where it does not say.
struct TcpState {
  bool established = false;
  uint64_t received_bytes = 0;
};
TcpState TcpStateOf(int socket);

// Whether this process makes its clients wait, so that background work should yield. Thread-safe.

// A client's request has been queued for this long, because the process or a server is busy.
void NoteQueueDelay(absl::Duration delay);

// A delay of at least 100 ms was noted within the last second.
bool IsProcessCongested();

// The user who owns the other end of an accepted TCP connection. Empty if that end is not in this
// network namespace, or if either end is no longer open.
std::optional<uid_t> PeerUserOf(int socket);

// The owner of the open, established socket from `local` to `remote` in a table that has the format
// of /proc/net/tcp or /proc/net/tcp6.
std::optional<uid_t> FindSocketOwner(std::istream& table, const TcpEndpoint& local,
                                     const TcpEndpoint& remote);

// A ByteStream on a non-blocking TCP socket, which may still be connecting. Destruction shuts the
// connection down, also for duplicates of the descriptor.
class SocketStream final : public ByteStream {
 public:
  explicit SocketStream(OwnedDescriptor socket) : socket_(std::move(socket)) {}
  ~SocketStream() override { Shutdown(); }
  SocketStream(const SocketStream&) = delete;
  SocketStream& operator=(const SocketStream&) = delete;

  // From now on no wait lasts longer than `stall`, and none beyond `total` from now.
  void SetTimeouts(absl::Duration total, absl::Duration stall);

  // Makes Write wait for a slow peer instead of queuing megabytes in the kernel. Bytes in flight are not
  // limited, so a long link stays full.
  void LimitUnsentBytes();

  absl::StatusOr<size_t> ReadSome(char* out, size_t bytes) override;
  absl::Status Write(absl::Span<const absl::string_view> pieces) override;

  // The peer has neither sent anything nor closed the connection. Does not block.
  bool IsIdle() const;
  int descriptor() const { return socket_.get(); }

  // These two are thread-safe. Shutdown makes the current call and all later ones fail.
  void Shutdown();
  std::optional<SteadyTime> WaitingSince() const;

 private:
  absl::Status Wait(short events);

  const OwnedDescriptor socket_;
  SteadyTime deadline_;
  absl::Duration stall_;
  std::atomic<int64_t> waiting_since_ns_{-1};  // since the clock's origin; -1: not waiting
};

}  // namespace ballast
