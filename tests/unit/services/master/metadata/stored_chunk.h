// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>

#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// The record of a replicated chunk or a fragment, if the machine has it.
inline std::optional<const ChunkRecord> StoredChunk(const MasterMachine& machine,
                                                    ChunkHandle handle) {
  const Shard* const shard = machine.FindShard(handle.shard());
  return shard == nullptr ? std::nullopt : shard->chunks().Get(handle.sequence());
}

}  // namespace ballast::master
