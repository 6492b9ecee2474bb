// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "common/base/steady_time.h"
#include "common/env/local_socket.h"
#include "gateway/s3/ldap/settings.h"

struct ssl_st;

namespace ballast::s3::ldap {

// TCP and TLS below libldap, whose own can outlast a timeout, cannot be cancelled, and verify
// certificates differently in each build. Concurrency: none. Failure: UNAVAILABLE.
class Stream {
 public:
  // `cancel` may be null, and outlives it.
  Stream(absl::Duration timeout, client::Cancellation* cancel);

  absl::Status Connect(const Server& server);
  absl::Status StartTls(const Settings& settings, const std::string& name);

  // Restarts the timeout and the limit of received bytes.
  void BeginStep();
  // Later calls fail instead of waiting.
  void StopWaiting() { deadline_ = SteadyTime(); }
  // Both transfer at least one byte.
  absl::StatusOr<size_t> Read(void* buffer, size_t size);
  absl::StatusOr<size_t> Write(const void* buffer, size_t size);

  int descriptor() const { return socket_.get(); }

 private:
  absl::Status Await(bool writable);
  // Waits until a call with this result is worth repeating.
  absl::Status AwaitRetry(int result, bool writes);

  const absl::Duration timeout_;
  client::Cancellation* const cancel_;
  SteadyTime deadline_;
  size_t received_bytes_ = 0;
  OwnedDescriptor socket_;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> tls_;
};

}  // namespace ballast::s3::ldap
