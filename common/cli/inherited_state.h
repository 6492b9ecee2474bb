// SPDX-License-Identifier: Apache-2.0
#pragma once

namespace ballast {

// Undoes what the process inherited from its parent and cannot work with (docs/operations/README.md#host-requirements):
// variables of gRPC and OpenSSL, a umask that hides files from their owner, and the handling
// of SIGCHLD and SIGXFSZ. For the beginning of main, before any thread.
void ResetInheritedState();

// Raises the soft limit on file sizes to the hard one. For servers.
void AllowLargeFiles();

}  // namespace ballast
