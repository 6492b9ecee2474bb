// SPDX-License-Identifier: Apache-2.0
#include "common/env/sockets/socket_stream.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"

namespace ballast {
namespace {

absl::Status ConnectionFailed(int error) {
  return absl::UnavailableError(absl::StrCat("the connection failed: ", std::strerror(error)));
}

}  // namespace

void SocketStream::SetTimeouts(absl::Duration total, absl::Duration stall) {
  deadline_ = RealClock().SteadyNow() + total;
  stall_ = stall;
}

void SocketStream::LimitUnsentBytes() {
  constexpr int kUnsentBytesMax = 512 << 10;
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytesMax,
             sizeof kUnsentBytesMax);
}

absl::Status SocketStream::Wait(short events) {
  SteadyTime now = RealClock().SteadyNow();
  const SteadyTime end = std::min(deadline_, now + stall_);
  waiting_since_ns_ = absl::ToInt64Nanoseconds(now.SinceOrigin());
  pollfd socket = {.fd = socket_.get(), .events = events, .revents = 0};
  bool ready = false;
  for (; !ready && now < end; now = RealClock().SteadyNow()) {
    const int64_t wait_ms = absl::ToInt64Milliseconds(std::min(end - now, absl::Hours(1))) + 1;
    ready = poll(&socket, 1, static_cast<int>(wait_ms)) > 0;
  }
  waiting_since_ns_ = -1;
  // A peer that has shut down with a full window reads no more, and sends no reset.
  if (socket.revents == POLLRDHUP) return absl::UnavailableError("the connection was closed");
  if (ready) return absl::OkStatus();
  return absl::DeadlineExceededError(
      end == deadline_ ? "the deadline passed"
                       : absl::StrCat("no progress for ", absl::FormatDuration(stall_)));
}

absl::StatusOr<size_t> SocketStream::ReadSome(char* out, size_t bytes) {
  while (true) {
    const ssize_t got = recv(socket_.get(), out, bytes, 0);
    if (got > 0) return static_cast<size_t>(got);
    if (got == 0) return absl::UnavailableError("the connection was closed");
    if (errno != EAGAIN && errno != EINTR) return ConnectionFailed(errno);
    RETURN_IF_ERROR(Wait(POLLIN));
  }
}

absl::Status SocketStream::Write(absl::Span<const absl::string_view> pieces) {
  absl::InlinedVector<iovec, 4> parts;
  for (const absl::string_view piece : pieces) {
    if (!piece.empty()) parts.push_back({const_cast<char*>(piece.data()), piece.size()});
  }
  for (size_t first = 0; first < parts.size();) {
    msghdr message = {};
    message.msg_iov = &parts[first];
    message.msg_iovlen = parts.size() - first;
    const ssize_t sent = sendmsg(socket_.get(), &message, MSG_NOSIGNAL);
    if (sent < 0) {
      if (errno != EAGAIN && errno != EINTR) return ConnectionFailed(errno);
      RETURN_IF_ERROR(Wait(POLLOUT | POLLRDHUP));
      continue;
    }
    for (auto left = static_cast<size_t>(sent); left > 0;) {
      iovec& part = parts[first];
      const size_t taken = std::min(left, part.iov_len);
      part = {static_cast<char*>(part.iov_base) + taken, part.iov_len - taken};
      left -= taken;
      if (part.iov_len == 0) ++first;
    }
  }
  return absl::OkStatus();
}

bool SocketStream::IsIdle() const {
  pollfd socket = {.fd = socket_.get(), .events = POLLIN, .revents = 0};
  return poll(&socket, 1, 0) == 0;
}

void SocketStream::Shutdown() { shutdown(socket_.get(), SHUT_RDWR); }

std::optional<SteadyTime> SocketStream::WaitingSince() const {
  const int64_t since_ns = waiting_since_ns_;
  if (since_ns < 0) return std::nullopt;
  return SteadyTime::FromOrigin(absl::Nanoseconds(since_ns));
}

}  // namespace ballast
