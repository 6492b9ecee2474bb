// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/sockets/byte_stream.h"
#include "common/env/sockets/local_socket.h"

namespace ballast {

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
