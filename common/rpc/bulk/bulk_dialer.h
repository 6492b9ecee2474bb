// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/base/steady_time.h"
#include "common/env/semaphore.h"
#include "common/env/sockets/byte_stream.h"
#include "common/rpc/peers/address_lookups.h"

namespace ballast {

// Opens bulk connections as the process's security setting says, and keeps idle ones for reuse.
// It remembers for 30 s which servers did not accept one. Thread-safe; outlives its leases.
class BulkDialer {
  struct Connection;

 public:
  BulkDialer(size_t idle_max, absl::Duration connect_timeout,
             AddressLookups::Resolver resolver = ResolveTcpAddress);
  ~BulkDialer();
  BulkDialer(const BulkDialer&) = delete;
  BulkDialer& operator=(const BulkDialer&) = delete;

  // The connection of one request. One thread at a time, except for Interrupt.
  class Lease {
   public:
    // The request may take `timeout` from now, and no wait more than `stall_timeout`.
    Lease(BulkDialer& dialer, std::string address, absl::Duration timeout,
          absl::Duration stall_timeout);
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    // Takes an idle connection or opens one. A second call opens a new one, and drops the idle ones
    // of this server. A server that has too many connections is waited for, up to the stall timeout.
    //   RESOURCE_EXHAUSTED / OVERLOADED   it still has
    //   UNIMPLEMENTED   the server does not offer it, or refuses this caller; use gRPC
    //   UNAVAILABLE     it cannot be reached
    absl::Status Connect();
    // The caller interrupts the lease if the server falls silent, so a slow handshake can be waited for.
    void AllowSlowHandshake() { slow_handshake_ = true; }
    // Requires: Connect succeeded.
    ByteStream& stream();
    // Reading would not wait: the server has sent something, or has closed the connection.
    // Requires: Connect succeeded, and nothing of the response has been read.
    bool HasInput() const;
    // The connection served an earlier request; it may have died since.
    bool reused() const { return reused_; }
    // The response was read to its end.
    void KeepForReuse() { keep_ = true; }
    // Makes the current call and all later ones fail. Does not block.
    void Interrupt();

   private:
    // False if interrupted.
    bool Use(std::unique_ptr<Connection> connection);
    absl::Duration TimeLeft() const;
    absl::Status ReuseOrDial(bool wants_new);
    absl::Status Dial();
    absl::Status Negotiate();

    BulkDialer& dialer_;
    const std::string address_;
    const SteadyTime deadline_;
    const absl::Duration stall_timeout_;
    bool reused_ = false;
    bool keep_ = false;
    bool slow_handshake_ = false;
    Semaphore interrupts_{0};
    absl::Mutex mu_;
    std::unique_ptr<Connection> connection_;  // replaced only under mu_
    std::atomic<bool> interrupted_{false};    // set only under mu_
  };

 private:
  std::unique_ptr<Connection> TakeIdle(const std::string& address);
  void Return(std::unique_ptr<Connection> connection);
  bool RefusedLately(const std::string& address);
  void NoteRefusal(const std::string& address);

  const size_t idle_max_;
  const absl::Duration connect_timeout_;
  AddressLookups lookups_;
  absl::Mutex mu_;
  std::list<std::unique_ptr<Connection>> idle_ ABSL_GUARDED_BY(mu_);  // used last first
  std::map<std::string, SteadyTime> refused_until_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast
