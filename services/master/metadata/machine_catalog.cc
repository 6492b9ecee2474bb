// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/machine_catalog.h"

namespace ballast::master {

const std::vector<ShardId>& MachineCatalog::owned_shards() const {
  if (owned_as_of_ == ConfigVersion(0) || owned_as_of_ != machine_.config_version()) {
    owned_.clear();
    machine_.ForEachShard([this](const Shard& shard) {
      if (shard.owned()) {
        owned_.push_back(shard.id());
      }
    });
    owned_as_of_ = machine_.config_version();
  }
  return owned_;
}

ChunkTable* MachineCatalog::chunks(ShardId shard) {
  const Shard* const found = machine_.FindShard(shard);
  return found != nullptr && found->owned() ? machine_.LiveChunks(shard) : nullptr;
}

const TrimSet* MachineCatalog::trims(ShardId shard) const {
  const Shard* const found = machine_.FindShard(shard);
  return found != nullptr && found->owned() ? &found->trims() : nullptr;
}

HandleMarks MachineCatalog::marks(ShardId shard) const {
  const Shard* const found = machine_.FindShard(shard);
  if (found == nullptr || !found->owned()) {
    // Its handles are another group's business: none is above these.
    return {ChunkHandle::kSequenceMax, ChunkHandle::kSequenceMax};
  }
  return {found->allocated_mark(), found->quarantined_below()};
}

bool MachineCatalog::IsOfInterruptedWrite(ChunkHandle handle) const {
  const Shard* const shard = machine_.FindShard(handle.shard());
  const Draft* const draft =
      shard == nullptr ? nullptr : shard->drafts().OwnerOf(handle.sequence());
  // A writer renews its draft three times within the expiry.
  return draft != nullptr && (draft->renewed_ms <= began_ms_ ||
                              draft->renewed_ms + draft->expiry_ms / 2 < machine_.group_time_ms());
}

HandleStanding MachineCatalog::StandingOf(ChunkHandle handle) const {
  const Shard* const shard = machine_.FindShard(handle.shard());
  if (shard == nullptr || !shard->owned()) {
    return HandleStanding::kNotOurs;
  }
  if (shard->IsReferenced(handle.sequence())) {
    return HandleStanding::kReferenced;
  }
  return shard->IsProvableGarbage(handle.sequence()) ? HandleStanding::kGarbage
                                                     : HandleStanding::kUnaccounted;
}

}  // namespace ballast::master
