// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/env/clock.h"
#include "s3/integrations/brokers/settings.h"

// What the connections to both kinds of broker share.

namespace ballast::s3::brokers {

// When a call gives up. `cancel` may be null.
class Deadline {
 public:
  Deadline(absl::Duration timeout, const client::Cancellation* cancel)
      : end_(RealClock().SteadyNow() + timeout), cancel_(cancel) {}

  bool passed() const;
  // How long to block before asking again.
  int WaitMs(absl::Duration at_most = absl::Milliseconds(50)) const;

 private:
  SteadyTime end_;
  const client::Cancellation* cancel_;
};

// PEM of the stored authorities and the system's.
std::string TrustedAuthorities(const Tls& tls);

// Without this, the kernel keeps sending after a close or a crash, and an old event could arrive
// after a newer one of its key.
void DiscardUnsentAtClose(int socket, bool discard);

}  // namespace ballast::s3::brokers
