// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "gateway/json/embedded/adopted_chunks.h"

namespace ballast::gateway {

// The adopted chunks with their lock, for the thread that takes heartbeats and the one that carries
// out commands. A leaf: nothing blocks or calls out while holding it.
struct SharedChunks {
  explicit SharedChunks(absl::Duration list_age_max) : chunks(list_age_max) {}

  std::vector<HeldReplica> HeldBy(ServerIndex server) ABSL_LOCKS_EXCLUDED(mu) {
    absl::MutexLock lock(&mu);
    return chunks.HeldBy(server);
  }

  absl::Mutex mu;
  AdoptedChunks chunks ABSL_GUARDED_BY(mu);
};

}  // namespace ballast::gateway
