// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "common/rpc/process_security.h"

// How servers and channels follow the setting of process_security.h. Thread-safe.

namespace ballast {

// GetProcessSecurity without a copy.
std::shared_ptr<const ProcessSecurity> CurrentSecurity();

// Changes whenever new connections are made differently: with or without TLS, or with other
// credentials. A channel that was made under another value must not start further calls.
uint64_t DialGeneration();

// Calls a function after each change of the setting, for as long as it exists. The function runs
// under a lock: it must not block, change the setting, or create or destroy a watch.
class SecurityWatch {
 public:
  enum class Of { kAnything, kDialing };
  SecurityWatch(Of what, std::function<void()> on_change);
  ~SecurityWatch();
  SecurityWatch(const SecurityWatch&) = delete;
  SecurityWatch& operator=(const SecurityWatch&) = delete;

 private:
  friend void SetProcessSecurity(ProcessSecurity security);
  const Of what_;
  const std::function<void()> on_change_;
};

}  // namespace ballast
