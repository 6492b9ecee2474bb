// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "common/types/chunks/erasure_profile.h"
#include "protos/internal/master_log.pb.h"

namespace ballast::master {

// Small chunks that share parity (common/types/chunks/FORMATS.md). Its pieces are the members and then the parity
// chunks, each a sequence with a record in the ChunkTable. members.size() == profile.data.
struct Bundle {
  uint64_t first_parity = 0;
  ErasureProfile profile;
  absl::InlinedVector<uint64_t, 8> members;
  uint8_t dead_mask = 0;  // bit i: nothing owns member i, which is kept to decode the others
  bool draining = false;  // the live members want all their replicas again

  uint32_t piece_count() const { return profile.fragments(); }
  uint64_t piece(uint32_t index) const {
    return index < profile.data ? members[index] : first_parity + (index - profile.data);
  }
  // piece_count() if it is no piece.
  uint32_t IndexOf(uint64_t sequence) const;
  bool IsLiveMember(uint32_t index) const {
    return index < profile.data && (dead_mask >> index & 1) == 0;
  }
  friend bool operator==(const Bundle&, const Bundle&) = default;
};

// The bundles of one shard. It changes only through its ChunkTable. Concurrency: none.
class BundleTable {
 public:
  // Bytes are stored lengths, each piece counted once.
  struct Counts {
    uint64_t bundles = 0;
    uint64_t draining = 0;
    uint64_t live_members = 0;
    uint64_t live_bytes = 0;
    uint64_t dead_members = 0;
    uint64_t dead_bytes = 0;
    uint64_t parity_chunks = 0;
    uint64_t parity_bytes = 0;
  };

  BundleTable();
  ~BundleTable();

  size_t size() const { return counts_.bundles; }
  bool empty() const { return size() == 0; }
  const Counts& counts() const { return counts_; }

  // The bundle that has this member or parity chunk.
  std::optional<Bundle> Of(uint64_t piece) const;
  // The bundle with the lowest first_parity that is at least this.
  std::optional<Bundle> FirstFrom(uint64_t first_parity) const;
  // The replicas that a chunk needs now: 1 for a piece, unless it is a live member of a draining bundle, and
  // otherwise `recorded`.
  uint32_t Wanted(uint64_t sequence, uint32_t recorded) const;
  // True for parity and dead members, which only their bundle refers to.
  bool Owns(uint64_t sequence) const;

  size_t memory_bytes() const;

 private:
  friend class ChunkTable;
  struct Maps;

  void Put(const Bundle& bundle);
  void Erase(const Bundle& bundle);

  std::unique_ptr<Maps> maps_;
  Counts counts_;
};

// A Bundle in log commands and images.

v1::master_log::Bundle ToLogged(const Bundle& bundle);

// Nothing unless the profile is valid, the pieces are different sequences, and some member is live.
std::optional<Bundle> ParseBundle(const v1::master_log::Bundle& logged);

// Whether the pieces can have these lengths.
bool HasValidLengths(const Bundle& bundle, absl::Span<const uint32_t> lengths);

}  // namespace ballast::master
