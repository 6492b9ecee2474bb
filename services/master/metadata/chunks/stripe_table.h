// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "common/types/ids.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/chunks/chunk_record.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/packed_map.h"

namespace ballast::master {

// The coded chunks of one shard, each in one entry together with its fragments. A visitor gets a
// ChunkRecord on the stack, and its changes are stored when it returns. Nothing is lost by packing
// but the order of a fragment's replicas. Degraded stripes are packed too, because in a small store
// one lost disk affects them all.
//
// Concurrency: none.
class StripeTable {
 public:
  size_t size() const { return stripes_.size(); }

  // Requires: `chunk` has a stripe, and the fragments have the lengths, wanted replicas and class that follow from it.
  void Insert(uint64_t sequence, const ChunkRecord& chunk, absl::Span<const ChunkRecord> fragments);
  // Requires: it exists.
  void Erase(const CodedChunk& chunk);

  // The stripe that has this fragment, or else the one with the next fragment.
  std::optional<CodedChunk> StripeFrom(uint64_t fragment);
  // Ascending. False if the visitor ended the visit. It must not insert or erase.
  bool Visit(const RecordQuery& query, RecordVisitor visitor);

  size_t memory_bytes() const;

 private:
  class Entry;

  bool VisitRecord(const Entry& entry, uint64_t sequence, const RecordQuery& query,
                   RecordVisitor visitor);
  ChunkRecord Unpack(const Entry& entry, uint64_t sequence);
  void Pack(const Entry& entry, uint64_t sequence, const ChunkRecord& record);

  PackedMap stripes_;  // Entry, by the last fragment
  PackedMap links_;    // the distance to the last fragment, by chunk
  PackedMap
      overflow_;  // by fragment: heat u8, then (server u16, flags u8) for each further replica
};

// A StripeLayout in log commands and images.

inline v1::master_log::StripeLayout ToLogged(const StripeLayout& stripe) {
  v1::master_log::StripeLayout logged;
  logged.set_first_fragment(stripe.first);
  stripe.profile.CopyTo(logged);
  return logged;
}

// Nothing if the codec is unknown, or a chunk of this length cannot have the layout.
inline std::optional<StripeLayout> ParseLayout(const v1::master_log::StripeLayout& logged,
                                               uint64_t chunk_bytes) {
  const StripeLayout stripe{logged.first_fragment(), ErasureProfile::Of(logged)};
  const bool valid = logged.codec() == 0 && StripeGeometry{stripe.profile, chunk_bytes}.valid() &&
                     stripe.first > 0 && stripe.first <= ChunkHandle::kSequenceMax - kFragmentsMax;
  return valid ? std::optional(stripe) : std::nullopt;
}

}  // namespace ballast::master
