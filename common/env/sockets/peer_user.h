// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <istream>
#include <optional>

#include "common/env/sockets/tcp_socket.h"

namespace ballast {

// The user who owns the other end of an accepted TCP connection. Empty if that end is not in this
// network namespace, or if either end is no longer open.
std::optional<uid_t> PeerUserOf(int socket);

// The owner of the open, established socket from `local` to `remote` in a table that has the format
// of /proc/net/tcp or /proc/net/tcp6.
std::optional<uid_t> FindSocketOwner(std::istream& table, const TcpEndpoint& local,
                                     const TcpEndpoint& remote);

}  // namespace ballast
