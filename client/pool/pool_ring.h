// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/routing/hash_ring.h"
#include "protos/pool_service.pb.h"

namespace ballast::client {

// The ring of a pool as clients build it: docs/reference/clients.md#route-keys-in-a-pool. Fails as HashRing::Make.
inline absl::StatusOr<HashRing> RingOf(const v1::Pool& pool) {
  std::vector<HashRing::Server> servers;
  for (const v1::PoolServer& server : pool.servers()) {
    servers.push_back({server.id(), server.points()});
  }
  return HashRing::Make(std::move(servers));
}

}  // namespace ballast::client
