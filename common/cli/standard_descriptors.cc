// SPDX-License-Identifier: Apache-2.0
// Part of every program (cmake/targets.cmake) and of no library: the linker omits an unreferenced
// member of an archive, and only an executable may have a .preinit_array.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "common/cli/descriptors.h"

namespace ballast {

void HoldStandardDescriptors() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd) {
    if (::fcntl(fd, F_GETFD) < 0 && errno == EBADF) {
      // The lowest free number is this one. Open in the direction that is not its own, so that
      // reading or writing it fails.
      (void)::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    }
  }
}

// Runs before the libraries' initializers, because gRPC's opens a descriptor.
[[gnu::section(".preinit_array"), gnu::used]] void (*const kHoldEarly)() = HoldStandardDescriptors;

}  // namespace ballast
