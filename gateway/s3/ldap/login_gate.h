// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "common/env/steady_condition.h"
#include "gateway/s3/auth/login_limiter.h"

namespace ballast::s3::ldap {

// Limits the logins that wait for the directory, and the failed ones of each address. The tighter
// limit is for each name at an address, so that an application with an old password does not lock out
// its neighbors. Thread-safe.
class LoginGate {
 public:
  static constexpr int kRunningMax = 8;
  static constexpr int kWaitingMax = 64;
  static constexpr int kAddressBurst = 50;

  // Waits up to `timeout` for its turn. SlowDown; ServiceUnavailable.
  absl::Status Enter(absl::string_view peer, const std::string& name, absl::Duration timeout);
  // After a successful Enter. Only a refused login stays counted.
  void Leave(absl::string_view peer, const std::string& name, bool refused);

 private:
  // Running logins count as failed.
  static_assert(kRunningMax < LoginLimiter::kBurst);

  absl::Mutex mu_;
  SteadyCondition left_;
  int running_ ABSL_GUARDED_BY(mu_) = 0;
  int waiting_ ABSL_GUARDED_BY(mu_) = 0;
  LoginLimiter addresses_ ABSL_GUARDED_BY(mu_) = LoginLimiter(kAddressBurst, absl::Seconds(6));
  LoginLimiter names_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::ldap
