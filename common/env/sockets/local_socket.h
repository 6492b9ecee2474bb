// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace ballast {

// A descriptor that is closed with its owner; -1: none.
class OwnedDescriptor {
 public:
  OwnedDescriptor() = default;
  explicit OwnedDescriptor(int fd) : fd_(fd) {}
  OwnedDescriptor(OwnedDescriptor&& other) noexcept { std::swap(fd_, other.fd_); }
  OwnedDescriptor& operator=(OwnedDescriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~OwnedDescriptor();
  int get() const { return fd_; }

 private:
  int fd_ = -1;
};

// Messages between two processes of one machine, and with them open files. The name is no file's but one
// of the network namespace (an abstract Unix socket): it is gone with its listener, and a container with a
// network of its own has its own.
//
// Guarantees: messages arrive whole and in order. Concurrency: one sending and one receiving thread;
// Shutdown from any. All methods block, for at most the timeout.
class LocalSocket {
 public:
  static constexpr size_t kMessageBytesMax = 16 << 10;

  // UNAVAILABLE: nobody listens there, or another user.
  static absl::StatusOr<std::unique_ptr<LocalSocket>> Connect(absl::string_view name,
                                                              absl::Duration timeout);
  // ALREADY_EXISTS: somebody listens there. INVALID_ARGUMENT: a name of more than 100 bytes.
  static absl::StatusOr<std::unique_ptr<LocalSocket>> Listen(absl::string_view name);

  // The next connection of this user; others are closed. CANCELLED after Shutdown.
  absl::StatusOr<std::unique_ptr<LocalSocket>> Accept();

  // `fd` goes along if it is not -1, and stays the caller's.
  absl::Status Send(absl::string_view message, int fd = -1);
  struct Received {
    std::string message;
    OwnedDescriptor file;
  };
  // CANCELLED: the other side has ended. DEADLINE_EXCEEDED.
  absl::StatusOr<Received> Receive();

  // False: the other side has ended, or has said something.
  bool IsIdle() const;
  // The other side's process was stopped (SIGSTOP): it is no use to wait for it.
  bool IsPeerStopped() const;

  // Ends what blocks, and everything after it.
  void Shutdown();

 private:
  explicit LocalSocket(OwnedDescriptor socket) : socket_(std::move(socket)) {}
  OwnedDescriptor socket_;
};

}  // namespace ballast
