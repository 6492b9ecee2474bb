// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/strings/string_view.h"

namespace ballast {

// Lets this process have as many files and connections open as the system allows without asking,
// since the usual first limit of 1024 is meant for programs that use select: a chunk server serves
// hundreds of streams, each with a connection or two and a file, a master has a connection to every
// chunk server. Best effort: what cannot be raised stays. For the beginning of main.
void AllowManyDescriptors();

// Keeps the numbers of standard input, output and error taken when the process was started without
// them (`2>&-`). Otherwise the next file or connection that is opened gets such a number, and what
// is meant for people is written into it. Using what was closed fails, as it should. Every
// program runs it before main (standard_descriptors.cc).
void HoldStandardDescriptors();

// Writes all of `bytes`, also to what takes less than it is offered (pipes and terminals in
// non-blocking mode). Returns 0 or the errno; EPIPE: whoever read it has gone away, if SIGPIPE is
// ignored.
int WriteAll(int fd, absl::string_view bytes);

// Undoes what the process inherited from its parent and cannot work with (docs/operations/README.md#host-requirements):
// variables of gRPC and OpenSSL, a umask that hides files from their owner, and the handling
// of SIGCHLD and SIGXFSZ. For the beginning of main, before any thread.
void ResetInheritedState();

// Raises the soft limit on file sizes to the hard one. For servers.
void AllowLargeFiles();

}  // namespace ballast
