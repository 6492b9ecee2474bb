// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/types/ids.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/master/leader/member.h"
#include "services/master/metadata/master_machine.h"
#include "tests/sim/chunks/container_view.h"
#include "tests/sim/committed_logs.h"
#include "tests/support/mem_file_system.h"
#include "tests/support/sim_scheduler.h"

namespace ballast::testing {

// A disk of the simulated world; outlives the processes that use it.
using DiskId = size_t;

// What must hold after every step (DESIGN.md section 7), judged from outside: from the committed
// logs (CommittedLogs, with rules of its own), from the disks' durable bytes, and from what
// clients were told; never from what a master or chunk server believes. The first broken rule goes
// to violation().
//
//   I1  an acknowledged chunk that the log refers to has a durable, sound replica; none is sealed that
//       has lost all of them long before
//   I2  no sound replica of such a chunk is removed but by a logged trim, and only while as many
//       others as the trim is to keep are sound and not trimmed themselves
//       and as long as nothing has gone wrong, only while the chunk's wanted number is left
//   I3  what a server returns are the bytes that were written under that handle
//   I6  nothing is removed that the log cannot account for; no server is declared dead before it
//   was
//       silent for a window of its judge's own running time
//   I7  in the end nothing is left over, and every chunk has its wanted replicas where there is
//   room
//
// A fragment is a chunk whose bytes are those of ReferenceFragment, and for stripes:
//
//   I1  k different fragments are sound; a stripe is logged only when all are stored, and a converted
//       one only when all were read back
//   I3  no logged fragment has other bytes under a valid checksum
//   I7  in the end every chunk has the policy's profile, fragments are spread over servers and zones,
//       and no handle is reserved
//   spread  no fragment is sent to a server that has held a sibling since the stripe was logged
//
// For bundles:
//
//   I1  each live member is sound or k pieces are, also when the bundle is formed or dissolved
//   I3  logged parity has the bytes that the format defines
//   I7  in the end none is draining, each has the policy's parity, and pieces are spread like fragments
//
// Bytes that the faults destroyed are on the faults' account: MayDestroy says what they may. A
// replica that they took counts for I2 only where somebody could know no better: if its server was
// told to read it after the trim was logged and before the fault; and until some time after the
// server noticed, since a delete that was rightly ordered before may be carried out late.
//
// A master that runs on an old copy of its folder holds deleted objects' chunks to its own clock:
// once there was one, doomed chunks, which no object has any more, may go before their time. As
// long as nothing contradicts its metadata it may also move replicas, by trims in its own log,
// which are held to the same numbers.
//
// Concurrency: one thread. Lifetime: outlives the use of the disks it watches.
class ChunkChecker {
 public:
  ChunkChecker(SimScheduler& sim, uint64_t seed, size_t groups, uint32_t shard_count);

  const std::string& violation() const { return violation_; }
  void Violate(const std::string& what);

  // --- the log ---
  using Place = std::pair<ChunkHandle, ServerIndex>;
  // Returns the trims that this logged.
  std::vector<Place> OnCommit(size_t group, RaftIndex index, absl::string_view command);
  const CommittedLogs& log() const { return log_; }

  void OnOldFolder() { old_folder_ = true; }
  // The log of a master that runs on an old copy of its folder has changed; null: it has ended.
  void OnOldTrims(const master::MasterMachine* log);
  // From now on something may have gone wrong.
  void OnFault() { calm_ = false; }

  // --- disks ---
  // Watches what happens to the chunk files of `folder`.
  DiskId AddDisk(MemFileSystem& fs, const std::string& folder, const std::string& cluster_id,
                 uint64_t capacity_bytes);
  void SetServer(DiskId disk, ServerIndex server) { disks_[disk]->server = server; }
  ServerIndex ServerOn(DiskId disk) const { return disks_[disk]->server; }
  // The disk is gone for ever.
  void LoseDisk(DiskId disk);
  // Its process ended, perhaps with the power: everything on it may have changed, and what it
  // verified is to be verified again.
  void OnProcessEnd(DiskId disk);
  void OnRot(DiskId disk, ChunkHandle handle);
  // An order to read the whole replica has reached the server.
  void OnVerifyOrder(DiskId disk, ChunkHandle handle);
  // To be called when the server may have noticed damage to its replicas, or taken one back.
  void LookForNoticed(DiskId disk, chunkserver::ChunkStore& store);
  // True if the log could do without this replica, or this disk.
  bool MayDestroy(DiskId disk, ChunkHandle handle) const;
  bool MayDestroy(DiskId disk) const;
  std::vector<ChunkHandle> ChunksOn(DiskId disk) const;
  std::vector<ContainerView::Replica> PackedOn(DiskId disk, ChunkHandle handle) const;
  // Those with a sound replica of it.
  std::vector<DiskId> SoundOn(ChunkHandle handle) const;
  // Any chunk that the log has; none if it has none.
  std::optional<ChunkHandle> SomeChunk() const;

  // --- chunks and clients ---
  void OnChunkMade(ChunkHandle handle, std::shared_ptr<const std::string> bytes);
  // The server says that its replica is durable.
  void OnServerAck(DiskId disk, ChunkHandle handle);
  // The whole chain has said so, and the client was told.
  void OnChunkAcked(ChunkHandle handle);
  // Its writer stands still before it has it sealed, until then. Nobody else knows of the chunk, so all
  // servers that have it may be lost; but then it must not be sealed.
  void OnHeldBack(ChunkHandle handle, absl::Duration until);
  // Before a loss that the status claims to survive. The claim does not cover deleted objects, nor chunks that
  // are not sealed; those must not be sealed once they are lost.
  void ExcuseUnclaimed() {
    for (auto& [handle, chunk] : chunks_) {
      if (IsDoomed(handle)) chunk.acked = false;
      if (chunk.acked && !chunk.stripe && !log_.StoredChunk(handle).has_value()) {
        chunk.held_back = absl::ZeroDuration();
        held_back_.insert(handle);
      }
    }
  }
  void SetOnHeldBack(std::function<void(ChunkHandle)> on_held_back) {
    on_held_back_ = std::move(on_held_back);
  }
  void OnRead(ChunkHandle handle, absl::string_view bytes);
  const std::string* BytesOf(ChunkHandle handle) const;
  // Of a chunk of an object, also if it was written as a stripe.
  const std::string& ContentOf(ChunkHandle chunk) const;

  // --- stripes ---
  using Bytes = std::shared_ptr<const std::string>;
  // A client is about to write `chunk` as the fragments that begin with `first`. Returns their bytes.
  std::vector<Bytes> OnStripeMade(ChunkHandle chunk, ChunkHandle first, ErasureProfile profile,
                                  const Bytes& whole);
  // An order to copy or derive has reached the server.
  void OnCopyOrder(DiskId disk, ChunkHandle handle, const v1::Command::Replicate& order);
  // Told when a fragment of a conversion has become durable.
  void SetOnDerived(std::function<void(ChunkHandle, DiskId)> on_derived) {
    on_derived_ = std::move(on_derived);
  }
  // The fragments of each logged stripe that has parity.
  std::vector<std::vector<ChunkHandle>> LoggedStripes() const;
  // The pieces of each logged bundle.
  std::vector<std::vector<ChunkHandle>> LoggedBundles() const;

  // --- liveness ---
  // A master process began; `running` is its own running time.
  void OnHeartbeat(const std::string& master, ServerIndex server, absl::Duration running);
  void CheckLiveness(const std::string& master, master::Member& member, absl::Duration running);
  void ForgetMaster(const std::string& master) { judges_.erase(master); }

  // --- after every step ---
  void AfterStep();

  // --- when the faults are over ---
  // What is not as it should be yet; empty when all is well.
  std::string Unfinished() const;
  // The same for a chunk that could be in more zones than it is.
  std::string Unspread(const std::map<DiskId, std::string>& zones) const;
  // The same for the protection settings and the places of fragments.
  std::string Unprotected(const v1::Registry& registry,
                          const std::map<DiskId, std::string>& zones) const;

  struct Counts {
    uint64_t chunks_acked = 0;
    uint64_t reads = 0;
    uint64_t removed = 0;  // chunk files
    uint64_t removed_by_trim = 0;
    uint64_t deaths = 0;
    uint64_t moved = 0;  // within a disk, by compaction or conversion
    uint64_t stripes_written = 0;
    uint64_t conversions = 0;  // to another profile
    uint64_t rebuilds = 0;     // of fragments without a sound replica
    uint64_t bundles_formed = 0;
    uint64_t bundles_dissolved = 0;
    uint64_t pieces_rebuilt = 0;
    uint64_t links = 0;  // of chunk files
  };
  const Counts& counts() const { return counts_; }

 private:
  // A replica that the faults took.
  struct Rotten {
    absl::Duration until;       // a delete that relies on it may be carried out
    absl::Duration read_order;  // the last one that its server had got by then
  };
  struct Trim {
    int keep = 0;          // how many others
    absl::Duration since;  // when it was logged
  };
  struct Chunk {
    std::shared_ptr<const std::string> bytes;
    bool server_acked = false;  // by any server
    bool acked = false;
    size_t acked_on = 0;     // servers, at that time
    std::set<DiskId> sound;  // durable and whole
    std::map<DiskId, Rotten> rotten;
    std::optional<absl::Duration> held_back;  // until then; none once it is sealed
    std::optional<ChunkHandle> stripe;        // its key in stripes_
  };
  // Of any profile, including 1+0.
  struct Stripe {
    ErasureProfile profile;
    Bytes whole;
    bool converted = false;  // by servers, and not written by a client
    bool logged = false;
    // Fragments that have been sound, logged and untrimmed on one disk since the stripe was logged.
    std::map<ChunkHandle, DiskId> homes;
  };
  struct Disk {
    MemFileSystem* fs = nullptr;
    std::string folder;
    std::string cluster_id;
    uint64_t capacity_bytes = 0;
    ServerIndex server;
    bool lost = false;
    std::unique_ptr<ContainerView> containers;
    std::set<ChunkHandle> touched;  // names that changed and were not synced
    std::set<ChunkHandle> rotting;  // rot that the process has not noticed
    std::set<ChunkHandle> unseen;   // likewise, nor one after it
    // Replicas that the process began to remove by right and no longer reports. If the disk failed then, their bytes
    // are still there: they count for nothing, and may go at any time.
    std::set<ChunkHandle> given_up;
  };
  struct Judge {
    RaftTerm term;
    absl::Duration term_began = absl::ZeroDuration();
    std::map<ServerIndex, absl::Duration> heard;
    std::set<ServerIndex> dead;
  };

  void OnDiskOperation(DiskId disk, const std::string& what);
  void OnContainerOperation(DiskId disk, const std::vector<absl::string_view>& words);
  // In any state, in a file or a container.
  bool Holds(const Disk& disk, ChunkHandle handle) const;
  bool HasSoundFile(const Disk& disk, ChunkHandle handle) const;
  size_t SoundRecords(const Disk& disk, ChunkHandle handle) const;
  void CheckRemoval(DiskId disk, ChunkHandle handle);
  std::string Describe(ChunkHandle handle, const Chunk& chunk) const;
  // Of those that were held back: none may be sealed without a replica.
  void CheckHeldBack();
  // Whether the log needs sound replicas of it.
  bool Needed(ChunkHandle handle, const Chunk& chunk) const;
  bool IsDoomed(ChunkHandle handle) const;
  absl::Duration Entitled() const;
  // This replica's trim, if it is logged.
  std::optional<Trim> TrimOf(ChunkHandle handle, ServerIndex server) const;
  Rotten TakenNow(DiskId disk, ChunkHandle handle, absl::Duration until) const;
  // Sound ones that were not trimmed before, and those that seemed so when they were read for this
  // trim.
  int OthersThatCount(DiskId disk, ChunkHandle handle, const Chunk& chunk,
                      const std::optional<Trim>& trim) const;
  void Examine(DiskId disk, ChunkHandle handle);
  void CheckNotLost(ChunkHandle handle, const Chunk& chunk);
  std::string PathOf(const Disk& disk, ChunkHandle handle) const;
  // Another server has room for a replica of it, and no damaged one in the way.
  bool CouldHaveOneMore(ChunkHandle handle, const Chunk& chunk) const;
  uint64_t FreeBytes(const Disk& disk) const;

  void AddStripe(ChunkHandle first, ErasureProfile profile, const Bytes& whole, bool converted);
  void CheckNewStripes();
  void CheckNewFragment(ChunkHandle handle, Stripe& stripe);
  // Of a stripe with parity.
  bool IsFragment(const Chunk& chunk) const;
  // Before `chunk.sound` is updated.
  void ExamineFragment(DiskId disk, ChunkHandle handle, Chunk& chunk, bool sound);
  void LeaveHome(ChunkHandle handle, ServerIndex server);
  bool IsDecodable(ChunkHandle first) const;
  // True if at most m fragments are lost without those on this disk, or without `only` there.
  bool MayDestroyFragments(DiskId disk, ChunkHandle first, std::optional<ChunkHandle> only) const;

  std::optional<master::Bundle> BundleOf(ChunkHandle piece) const;
  // Of a logged chunk, not counting what a draining bundle has yet to copy.
  uint32_t WantedOf(ChunkHandle handle) const;
  void AddParity(ChunkHandle handle, const v1::Command::Derivation& derivation);
  // Before `chunk.sound` gets the disk.
  void OnSoundPiece(DiskId disk, ChunkHandle handle, const Chunk& chunk);
  void CheckBundleChanges();
  void CheckNewBundle(ShardId shard, const master::Bundle& bundle);
  void CheckMembersNotLost(ShardId shard, const master::Bundle& bundle);
  // MayDestroy for a piece of a bundle, alone or with all others on the disk.
  bool MayDestroyPiece(DiskId disk, ChunkHandle piece, bool whole_disk) const;

  SimScheduler& sim_;
  const uint64_t seed_;
  CommittedLogs log_;
  std::map<ChunkHandle, Chunk> chunks_;
  std::vector<ChunkHandle> made_;
  std::vector<std::unique_ptr<Disk>> disks_;
  std::set<std::pair<DiskId, ChunkHandle>> dirty_;
  std::map<std::string, Judge> judges_;
  struct OldTrim {
    uint32_t keep = 0;
    absl::Duration since;
    absl::Duration until;  // a delete for it may be carried out
  };
  std::map<Place, absl::Duration> trims_since_;  // logged ones
  std::map<std::pair<ChunkHandle, DiskId>, absl::Duration> read_orders_;
  std::map<std::pair<ChunkHandle, ServerIndex>, OldTrim> old_trims_;
  std::set<ChunkHandle> held_back_;  // those that have been and are not sealed
  std::function<void(ChunkHandle)> on_held_back_;
  std::map<ChunkHandle, Stripe> stripes_;      // by their first fragment
  std::map<ChunkHandle, Bytes> coded_inline_;  // chunks that a client has encoded
  // By Stripe::whole. Attempts to convert a chunk share them.
  std::map<std::pair<const std::string*, ErasureProfile>, std::vector<Bytes>> encodings_;
  std::function<void(ChunkHandle, DiskId)> on_derived_;
  std::map<ChunkHandle, master::Bundle> bundles_;  // as of the last commit, by first parity
  std::set<ChunkHandle> awaited_parity_;           // ordered, and not yet stored
  bool old_folder_ = false;
  bool calm_ = true;
  Counts counts_;
  std::string violation_;
};

}  // namespace ballast::testing
