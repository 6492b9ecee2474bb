// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/login_gate.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/env/clock.h"
#include "gateway/s3/ldap/dn.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3::ldap {

absl::Status LoginGate::Enter(absl::string_view peer, const std::string& name,
                              absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (++waiting_ > kWaitingMax) timeout = absl::ZeroDuration();
  const bool has_turn = left_.WaitFor(
      mu_, timeout, [this]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return running_ < kRunningMax; });
  --waiting_;
  if (!has_turn)
    return MakeError(kServiceUnavailable, "too many logins are waiting for the LDAP directory");
  const SteadyTime now = RealClock().SteadyNow();
  absl::Duration wait = addresses_.Attempt(peer, now);
  if (wait == absl::ZeroDuration()) {
    wait = names_.AttemptName(peer, Fold(absl::StripAsciiWhitespace(name)), now);
    if (wait > absl::ZeroDuration()) addresses_.Refund(peer);
  }
  if (wait > absl::ZeroDuration()) {
    return MakeError(kSlowDown, absl::StrCat("too many failed logins; try again in ",
                                             absl::ToInt64Seconds(wait) + 1, " seconds"));
  }
  ++running_;
  return absl::OkStatus();
}

void LoginGate::Leave(absl::string_view peer, const std::string& name, bool refused) {
  const absl::MutexLock lock(&mu_);
  if (!refused) {
    addresses_.Refund(peer);
    names_.RefundName(peer, Fold(absl::StripAsciiWhitespace(name)));
  }
  --running_;
  left_.NotifyAll();
}

}  // namespace ballast::s3::ldap
