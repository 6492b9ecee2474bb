// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/base/crc.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "common/types/objects/storage_class.h"

namespace ballast::master {

// What is true of a sealed chunk for as long as it exists; only the replicas wanted and the class may change.
struct ChunkFacts {
  uint32_t length_bytes = 0;  // 1..64 MiB
  Crc32c crc32c;
  uint32_t wanted_replicas = 0;  // 1..5
  StorageClass storage_class = StorageClass::kStandard;
  friend bool operator==(const ChunkFacts&, const ChunkFacts&) = default;
};

using ServerList = absl::InlinedVector<ServerIndex, kReplicasMax>;

// The fragments that a chunk is stored as: the records with the sequences [first, end()).
struct StripeLayout {
  uint64_t first = 0;
  ErasureProfile profile;

  uint64_t end() const { return first + profile.fragments(); }
};

struct CodedChunk {
  uint64_t sequence = 0;
  StripeLayout layout;
};

// One chunk in 32 bytes: its facts and up to 7 replicas, each a server and flags.
//
// A replica's flags are of two kinds. kLogged is durable: the replicated log says that the server
// holds the chunk; at most 5 are logged. All others are *live view*: what this leader has heard,
// kept only in memory, never part of an image, lost at any restart, and the business of whoever
// tracks heartbeats. This class gives the flags no meaning but: a slot is in use while any is set,
// and kAwaited ends with kLogged.
//
// Durable parts change only through ChunkTable; the public mutators touch the live view alone.
class ChunkRecord {
 public:
  static constexpr int kSlots = 7;

  enum Flag : uint8_t {
    kLogged = 1 << 0,
    kLive = 1 << 1,      // reported sound by its server, which may be dead by now
    kVerified = 1 << 2,  // its whole-chunk CRC was checked lately
    kCorrupt = 1 << 3,   // reported bad; does not count as a copy
    kAwaited = 1 << 4,   // sealed after its server's last full list, and not reported since
  };
  static constexpr uint8_t kLiveViewMask = 0xFF & ~kLogged;

  uint32_t length_bytes() const { return LengthAndWanted() & kLengthMask; }
  uint32_t wanted_replicas() const { return (LengthAndWanted() >> kLengthBits) & kWantedMask; }
  Crc32c crc32c() const { return Crc32c{Join(crc_low_, crc_high_)}; }
  StorageClass storage_class() const { return static_cast<StorageClass>(storage_class_); }
  ChunkFacts facts() const {
    return {length_bytes(), crc32c(), wanted_replicas(), storage_class()};
  }

  // Present if the chunk is stored as fragments. It then has no replicas, and never will again.
  std::optional<StripeLayout> stripe() const;

  // Flags of the replica on `server`; 0 = none known.
  uint8_t FlagsOf(ServerIndex server) const;

  // Replicas that have every flag of `mask`.
  int CountWith(uint8_t mask) const;

  // fn(ServerIndex, uint8_t flags) for every replica, in no particular order.
  template <typename Fn>
  void ForEachReplica(Fn&& fn) const {
    for (int i = 0; i < kSlots; ++i) {
      if (servers_[i] != 0) fn(ServerIndex(servers_[i]), flags_[i]);
    }
  }

  // Servers whose replica is logged, ascending.
  ServerList LoggedServers() const;

  // Replaces the live flags of one replica (kLogged is kept as it is); 0 forgets them. False if
  // all slots are in use by others: a chunk with more than 7 holders, of which the rest stay
  // unknown until a slot is free.
  bool SetLiveFlags(ServerIndex server, uint8_t flags);

  // How often it was read lately (chunk_table.h), as of its page's last ChunkTable::DecayHeat. Live view.
  uint8_t heat() const { return heat_; }

 private:
  friend class ChunkCut;
  friend class ChunkTable;
  friend class RecordPages;
  friend class StripeTable;
  static constexpr int kLengthBits = 27;
  static constexpr uint32_t kLengthMask = (uint32_t{1} << kLengthBits) - 1;
  static constexpr uint32_t kWantedMask = 7;
  static constexpr uint32_t kCodedBit = uint32_t{1} << 30;  // `flags_` holds a StripeLayout
  static constexpr uint32_t kMarkBit = uint32_t{1} << 31;
  static_assert(kChunkBytesMax <= kLengthMask && kReplicasMax <= kWantedMask);
  static_assert(uint64_t{kWantedMask} << kLengthBits < kCodedBit);
  static_assert(kReplicasMax <= kSlots);

  static uint32_t Join(uint16_t low, uint16_t high) { return low | (uint32_t{high} << 16); }
  uint32_t LengthAndWanted() const { return Join(length_low_, length_high_); }
  bool exists() const { return length_bytes() != 0; }
  bool coded() const { return (LengthAndWanted() & kCodedBit) != 0; }
  void SetStripe(const std::optional<StripeLayout>& stripe);  // forgets all replicas
  int SlotOf(uint16_t server) const;
  // A free slot, else one without kLogged, whose live view is given up; -1 if all are logged.
  int SlotForLogged() const;
  void SetFacts(const ChunkFacts& facts);
  bool AddLogged(ServerIndex server);   // false: was logged already, or 5 are
  bool DropLogged(ServerIndex server);  // false: was not logged

  // Halves, so that the record needs no padding.
  uint16_t length_low_ = 0;
  uint16_t length_high_ = 0;
  uint16_t crc_low_ = 0;
  uint16_t crc_high_ = 0;
  uint16_t storage_class_ = 0;
  std::array<uint16_t, kSlots> servers_{};  // 0 = free slot
  std::array<uint8_t, kSlots> flags_{};
  uint8_t heat_ = 0;
};
static_assert(sizeof(ChunkRecord) == 32);

// Which records a visit sees. Replicated chunks are always included.
struct RecordQuery {
  uint64_t begin = 0;  // begin <= sequence < end
  uint64_t end = 0;
  bool coded = false;
  bool fragments = true;
  bool writes = false;                  // the visitor may change its record
  ServerIndex holder = ServerIndex(0);  // unless 0, only records with a replica there

  bool MatchesHolder(const ChunkRecord& record) const {
    return holder.value() == 0 || record.FlagsOf(holder) != 0;
  }
};

// Receives a sequence and its record, which is valid during the call. False ends the visit.
using RecordVisitor = absl::FunctionRef<bool(uint64_t, ChunkRecord&)>;

}  // namespace ballast::master
