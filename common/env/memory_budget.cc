// SPDX-License-Identifier: Apache-2.0
#include "common/env/memory_budget.h"

#include <algorithm>
#include <atomic>

#include "common/base/byte_units.h"
#include "common/env/process_memory.h"

namespace ballast {
namespace {

std::atomic<uint64_t> configured_memory_bytes{0};

}  // namespace

std::vector<std::pair<const char*, uint64_t>> MemoryBudget::Shares() const {
  return {{"transfers", transfer_bytes},
          {"pipelines", pipeline_bytes},
          {"hashing", hash_bytes},
          {"waiting_connections", waiting_connection_bytes},
          {"bulk_connections", bulk_connection_bytes},
          {"rpc_buffers", rpc_buffer_bytes},
          {"metadata_cache", metadata_cache_bytes},
          {"consensus_log", log_bytes},
          {"queues", queue_bytes},
          {"documents", document_bytes},
          {"connections", connection_bytes}};
}

MemoryBudget PlanMemoryBudget(uint64_t usable_bytes) {
  const uint64_t unit = std::max(usable_bytes, kMemoryBytesMin / 2) / 64;
  // Beyond its ceiling, a share is of more use as page cache.
  return {.usable_bytes = usable_bytes,
          .transfer_bytes = std::min(12 * unit, GiB(4)),
          .pipeline_bytes = std::min(2 * unit, MiB(128)),
          .hash_bytes = std::min(unit, MiB(32)),
          .waiting_connection_bytes = std::min(10 * unit, GiB(4)),
          .bulk_connection_bytes = std::min(4 * unit, GiB(1)),
          .rpc_buffer_bytes = std::min(8 * unit, GiB(4)),
          .metadata_cache_bytes = std::min(8 * unit, MiB(192)),
          .log_bytes = std::min(2 * unit, MiB(64)),
          .queue_bytes = std::min(unit, MiB(32)),
          .document_bytes = std::min(8 * unit, GiB(4)),
          .connection_bytes = std::min(3 * unit, GiB(1)),
          .handler_threads_max = static_cast<int>(std::min<uint64_t>(unit / KiB(8), 4096))};
}

MemoryBudget ProcessMemoryBudget() {
  static const uint64_t kDetectedBytes = UsableMemoryBytes();
  const uint64_t configured = configured_memory_bytes;
  return PlanMemoryBudget(configured != 0 ? configured : kDetectedBytes);
}

void SetProcessMemoryBytes(uint64_t bytes) { configured_memory_bytes = bytes; }

int ProcessCpuCount() {
  static const int kCount = UsableCpuCount();
  return kCount;
}

}  // namespace ballast
