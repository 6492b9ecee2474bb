// SPDX-License-Identifier: Apache-2.0
#include "s3/integrations/brokers/transport.h"

#include <sys/socket.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/cli/text_file.h"
#include "common/env/files/system_authorities.h"

namespace ballast::s3::brokers {

bool Deadline::passed() const {
  return RealClock().SteadyNow() >= end_ || (cancel_ != nullptr && cancel_->cancelled());
}

int Deadline::WaitMs(absl::Duration at_most) const {
  const absl::Duration left = end_ - RealClock().SteadyNow();
  return static_cast<int>(
      absl::ToInt64Milliseconds(std::clamp(left, absl::Milliseconds(1), at_most)));
}

std::string TrustedAuthorities(const Tls& tls) {
  const std::string system = cli::ReadTextFile(SystemAuthoritiesFile()).value_or("");
  return tls.authorities.empty() ? system : absl::StrCat(tls.authorities, "\n", system);
}

void DiscardUnsentAtClose(int socket, bool discard) {
  const linger option{.l_onoff = discard ? 1 : 0, .l_linger = 0};
  ::setsockopt(socket, SOL_SOCKET, SO_LINGER, &option, sizeof(option));
}

}  // namespace ballast::s3::brokers
