// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstring>
#include <thread>

namespace ballast::testing {

inline bool MayCreateNetworkNamespace() {
  bool allowed = false;
  std::thread([&] { allowed = unshare(CLONE_NEWNET) == 0; }).join();
  return allowed;
}

// Moves this thread, and those that it starts, into a new network namespace that has only loopback.
inline bool EnterLoopbackNamespace() {
  if (unshare(CLONE_NEWNET) != 0) return false;
  const int control = socket(AF_INET, SOCK_DGRAM, 0);
  ifreq loopback = {};
  std::strcpy(loopback.ifr_name, "lo");
  loopback.ifr_flags = IFF_UP;
  const bool up = ioctl(control, SIOCSIFFLAGS, &loopback) == 0;
  close(control);
  return up;
}

}  // namespace ballast::testing
