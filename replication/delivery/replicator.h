// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "catalog/keys/key_ring_store.h"
#include "client/public/client.h"

namespace ballast::replication {

// Delivers what the shards have recorded for other stores (docs/design/replication.md#delivery). One thread polls
// the master groups, and starts a Lane for each group and target that has pending keys. Any number of endpoints
// may run one. The destructor interrupts the transfers, and acknowledges what has arrived.
class Replicator {
 public:
  // Both outlive it.
  Replicator(client::Client& client, s3::KeyRingStore& ring);
  ~Replicator();

 private:
  class Poller;
  const std::unique_ptr<Poller> poller_;
};

// Makes the replicators of this process look for pending keys now, instead of within a second. Thread-safe.
void WakeReplicators();

}  // namespace ballast::replication
