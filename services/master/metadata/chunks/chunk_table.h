// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <type_traits>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "common/base/rng.h"
#include "common/types/chunks/erasure_profile.h"
#include "common/types/ids.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/chunk_record.h"
#include "services/master/metadata/chunks/runs.h"

namespace ballast::master {

// How often a chunk was read lately, in one byte.
//
// A chunk's *heat* is the number of its reads, each halved with every half-life that has passed
// since: heat = sum over reads of 2^-(age / half-life). It is kept as a code of one byte on a
// logarithmic scale, code = 8 * log2(1 + heat): 0 is "not read", 8 one read, 53 a hundred, 255 some
// 4 billion. A step is 9 %, fine enough to order chunks by.
//
// Time is counted in whole half-lives (*heat epochs*) from any fixed beginning: reads within one
// epoch weigh the same. All functions are pure.

// Reads weigh half as much after this time.
inline constexpr absl::Duration kHeatHalfLife = absl::Hours(1);

// The code of a heat; rounded to the nearest, at most 255.
uint8_t HeatCode(double heat);

// The heat that a code stands for.
double HeatOfCode(uint8_t code);

// The code after `epochs` more half-lives.
uint8_t DecayedHeat(uint8_t code, uint32_t epochs);

// The code after `reads` more reads. Rounds up or down by chance, so that single reads of a hot
// chunk count on average.
uint8_t HeatedBy(uint8_t code, uint64_t reads, Rng& rng);

class ChunkCut;

// A compressed chunk's bytes before compression. Its record describes the stored bytes.
struct ChunkContent {
  uint32_t length_bytes = 0;
  Crc32c crc32c;
  friend bool operator==(const ChunkContent&, const ChunkContent&) = default;

  bool IsValidFor(uint32_t stored_bytes) const {
    return stored_bytes > 0 && length_bytes > stored_bytes && length_bytes <= kChunkBytesMax;
  }
};

// The sealed chunks of one shard, by sequence: replicated ones in RecordPages, coded ones in a StripeTable.
//
// An erasure-coded chunk appears as a record without replicas, and each of its fragments as a record like that of a
// replicated chunk. Get, Update, FirstFrom and ForEach see what servers store: replicated chunks and fragments.
// GetChunk and ForEachChunk also see coded chunks, and are for the sequences that objects name.
// The pieces of a bundle are replicated chunks.
//
// Records are returned by value, or lent to a callback for the duration of the call. A callback may read the table,
// and changes it only through the record that it was given.
//
// Concurrency: none, not even for const methods.
class ChunkTable {
 public:
  static constexpr uint64_t kPageRecords = 256;

  ChunkTable();

  // All records.
  size_t size() const { return size_; }
  size_t stored_count() const { return size_ - coded_count_; }  // without coded chunks
  size_t chunk_count()
      const;  // without fragments, and without the parity and dead members of bundles
  // Of all that servers store, each counted once.
  uint64_t length_sum() const { return length_sum_; }
  // Of the chunks that chunk_count counts, before compression.
  uint64_t content_bytes() const;

  std::optional<const ChunkRecord> Get(uint64_t sequence) const;
  std::optional<const ChunkRecord> GetChunk(uint64_t sequence) const;
  // Lets `change` alter a live view. False if there is no such chunk.
  bool Update(uint64_t sequence, absl::FunctionRef<void(ChunkRecord&)> change);

  // The first chunk's sequence that is >= `sequence`; none if there is none.
  std::optional<uint64_t> FirstFrom(uint64_t sequence) const;

  // fn(uint64_t sequence, record) for every chunk with begin <= sequence < end, ascending. `fn` may
  // change live views but must not insert or erase. If it returns a bool, false ends the visit.
  template <typename Fn>
  void ForEach(uint64_t begin, uint64_t end, Fn&& fn) const {
    VisitAs<const ChunkRecord>({.begin = begin, .end = end}, fn);
  }
  template <typename Fn>
  void ForEach(uint64_t begin, uint64_t end, Fn&& fn) {
    VisitAs<ChunkRecord>({.begin = begin, .end = end, .writes = true}, fn);
  }
  // Only the chunks with a replica on `server`; the others cost much less than in ForEach.
  template <typename Fn>
  void ForEachOn(ServerIndex server, uint64_t begin, uint64_t end, Fn&& fn) {
    VisitAs<ChunkRecord>({.begin = begin, .end = end, .writes = true, .holder = server}, fn);
  }

  template <typename Fn>
  void ForEachChunk(uint64_t begin, uint64_t end, Fn&& fn) const {
    VisitAs<const ChunkRecord>({.begin = begin, .end = end, .coded = true}, fn);
  }

  // ForEachChunk without fragments.
  template <typename Fn>
  void ForEachWhole(uint64_t begin, uint64_t end, Fn&& fn) const {
    VisitAs<const ChunkRecord>({.begin = begin, .end = end, .coded = true, .fragments = false}, fn);
  }

  // The sequence of the chunk that this is a fragment of, if it is one.
  std::optional<uint64_t> ChunkOfFragment(uint64_t sequence) const;
  std::optional<CodedChunk> StripeOfFragment(uint64_t sequence) const;
  // Makes a replicated chunk a coded one. Requires: the fragments are records that are part of no stripe, have the
  // lengths of StripeGeometry, and want one replica, or without parity as many as the chunk. They have its class.
  void SetStripe(uint64_t sequence, const StripeLayout& stripe);
  // The reverse: the chunk, without replicas, and its fragments become independent records.
  void ClearStripe(uint64_t sequence);

  // None unless the chunk is compressed.
  std::optional<ChunkContent> ContentOf(uint64_t sequence) const;
  // What a chunk with this record contributes to its object, compressed or not.
  ChunkContent ContentOf(uint64_t sequence, const ChunkRecord& record) const;
  // Requires: the chunk was just inserted, and the content is longer than it.
  void SetContent(uint64_t sequence, ChunkContent content);
  // The sum of content length minus stored length.
  uint64_t compression_saved_bytes() const { return compression_saved_bytes_; }

  const BundleTable& bundles() const;
  // Adds a bundle, or changes its dead_mask and draining. Requires: the pieces are records that are part of no
  // stripe and of no other bundle.
  void SetBundle(const Bundle& bundle);
  // The pieces become independent records. Requires: the bundle exists.
  void ClearBundle(uint64_t first_parity);

  struct LayoutCount {
    uint64_t chunks = 0;
    uint64_t bytes = 0;
  };
  // Of the chunks that are long enough to be coded, by profile; no count is 0.
  const std::map<ErasureProfile, LayoutCount>& layouts() const { return layouts_; }
  // Likewise of the live members of bundles, by the bundle's profile.
  const std::map<ErasureProfile, LayoutCount>& bundled() const { return bundled_; }

  // Requires: no such chunk yet; length 1..64 MiB; wanted 1..5. At most 5 different servers are
  // taken. The reference is valid until the record is erased or joins a stripe, unless Shrink is used: it moves
  // records, and so do Insert and ClearStripe in a page that it has shrunk.
  ChunkRecord& Insert(uint64_t sequence, const ChunkFacts& facts,
                      absl::Span<const ServerIndex> logged);

  // False if there was no such chunk. Requires: it is part of no stripe or bundle.
  bool Erase(uint64_t sequence);

  // Logged locations of an existing chunk: drops, then adds while fewer than 5 are logged. True if
  // anything changed.
  bool ChangeLogged(uint64_t sequence, absl::Span<const ServerIndex> add,
                    absl::Span<const ServerIndex> drop);

  // Counts reads of a chunk at a heat epoch. False if there is no such chunk.
  bool AddReads(uint64_t sequence, uint64_t reads, uint32_t epoch, Rng& rng);
  // Brings the heat of all chunks with begin <= sequence < end to `epoch`; epochs never go back.
  void DecayHeat(uint64_t begin, uint64_t end, uint32_t epoch);

  // Replicas wanted, 1..5, of all chunks with begin <= sequence < end. Live views stay. Fragments
  // follow their chunk. Without a class, each keeps its own.
  void SetWanted(uint64_t begin, uint64_t end, uint32_t wanted_replicas,
                 std::optional<StorageClass> storage_class = std::nullopt);

  // For import's proof that every chunk has exactly one owner: false if there is no such chunk, it is
  // a fragment, a bundle owns it or it was marked before. Marks are cleared by ClearMarks.
  bool Mark(uint64_t sequence);
  void ClearMarks();

  // Frees the unused slots of sparse pages.
  void Shrink();

  // Bytes of memory of the records and their indexes, without the allocator's own.
  size_t memory_bytes() const;

 private:
  friend class ChunkCut;
  struct State;

  template <typename Record, typename Fn>
  void VisitAs(const RecordQuery& query, Fn& fn) const {
    Visit(query, [&fn](uint64_t sequence, Record& record) {
      if constexpr (std::is_same_v<std::invoke_result_t<Fn&, uint64_t, Record&>, bool>) {
        return fn(sequence, record);
      } else {
        fn(sequence, record);
        return true;
      }
    });
  }
  void Visit(const RecordQuery& query, RecordVisitor visitor) const;

  // To be called before the durable part of a record changes: whoever reads the table as it was keeps that.
  void Keep(uint64_t sequence, const ChunkRecord& before);
  // `change` is 1 or -1.
  void CountLayout(const ChunkRecord& record, int change);
  void CountBundle(const Bundle& bundle, int change);
  // Like Keep. Returns the present bundle.
  std::optional<Bundle> KeepBundle(uint64_t first_parity);

  std::shared_ptr<State> state_;  // cuts may outlive the table
  size_t size_ = 0;
  uint64_t length_sum_ = 0;
  uint64_t stripe_extra_bytes_ = 0;  // by which fragments are longer than their chunks
  size_t coded_count_ = 0;
  size_t fragment_count_ = 0;
  uint64_t compression_saved_bytes_ = 0;
  uint64_t sequence_end_ = 0;  // above all that were ever inserted
  std::map<ErasureProfile, LayoutCount> layouts_;
  std::map<ErasureProfile, LayoutCount> bundled_;
};

// The durable part of a table as it was when this was made, read by sequence and in parts, while the table
// changes or goes. Costs memory for the records that changed and were not read yet.
class ChunkCut {
 public:
  explicit ChunkCut(const ChunkTable& table);
  ~ChunkCut();
  ChunkCut(const ChunkCut&) = delete;
  ChunkCut& operator=(const ChunkCut&) = delete;

  // read(sequence, record) for the chunks of the next page. False: there is none left.
  bool ReadPage(absl::FunctionRef<void(uint64_t, const ChunkRecord&)> read);
  // Of a chunk that ReadPage is visiting.
  std::optional<ChunkContent> ContentOf(uint64_t sequence) const;
  // The next bundle by first_parity; none if there is none left.
  std::optional<Bundle> ReadBundle();

 private:
  friend class ChunkTable;

  std::shared_ptr<ChunkTable::State> state_;
  uint64_t next_ = 0;  // the sequences [next_, end_) are still to be read
  uint64_t end_ = 0;
  absl::btree_map<uint64_t, ChunkRecord> kept_;  // of those: what was there, empty if nothing was
  std::map<uint64_t, ChunkContent> kept_contents_;
  uint64_t next_parity_ = 0;  // likewise for bundles
  std::map<uint64_t, std::optional<Bundle>> kept_bundles_;
};

// Told of what the log changes in the chunk tables of a machine, from inside Apply, so that a live
// view can be kept in step. It may change live views; it must not call back into the machine
// otherwise. Not called during import: OnShardReplaced stands for everything in it.
class ChunkObserver {
 public:
  virtual ~ChunkObserver() = default;
  virtual void OnChunkAdded(ChunkHandle handle, ChunkRecord& record) = 0;
  virtual void OnLocationsChanged(ChunkHandle handle, ChunkRecord& record) = 0;
  // Trims of this chunk were begun, revoked or finished, or ended with it.
  virtual void OnTrimsChanged(ChunkHandle handle) = 0;
  // `record` is about to go; its holders hold garbage from now on.
  virtual void OnChunkRemoved(ChunkHandle handle, const ChunkRecord& record) = 0;
  // A bundle was formed, lost a member, began to drain or ended. The table shows the new state: a bundle that ended
  // is no longer in it, nor are its parity and dead members.
  virtual void OnBundleChanged(ShardId /*shard*/, const Bundle& /*bundle*/) {}
  // The shard's whole state was replaced or dropped, or it came, was frozen or thawed: what its live
  // views say is of no use any more, nor is what was worked out over all shards served.
  virtual void OnShardReplaced(ShardId shard) = 0;
  // An object with chunks was stored, or its wanted replicas were set, or it was deleted into an undo window.
  virtual void OnObjectChanged(ShardId /*shard*/, absl::string_view /*key*/,
                               Generation /*generation*/) {}
  // A command has changed a key for which WatchesKey is true.
  virtual bool WatchesKey(absl::string_view /*key*/) const { return false; }
  virtual void OnKeyChanged(ShardId /*shard*/, const v1::master_log::QueuedEvent& /*event*/) {}
};

// What the durable metadata says of a handle that some chunk server holds.
enum class HandleStanding {
  kNotOurs,     // its shard is not served by this group now
  kReferenced,  // in the chunk table (objects, sealed chunks of drafts, doomed chunks) or allocated
                // to a draft: must be kept
  kGarbage,     // allocated once, referenced by nothing, and never will be again
  kUnaccounted,  // never allocated here as far as the metadata knows, or quarantined since the
                 // metadata proved to be an old copy: kept and shown, never deleted
};

// How far a shard's handles have gone, as sequences (Shard).
struct HandleMarks {
  uint64_t allocated = 0;
  uint64_t quarantined_below = 0;
};

// What the volatile half of a master asks of the durable half: the chunk tables of the shards this
// group serves, whose records also hold the live view, and how a handle stands.
//
// Concurrency: the master's executor. Pointers are valid until the next command is applied.
class ChunkCatalog {
 public:
  virtual ~ChunkCatalog() = default;

  // Number of shards of the cluster.
  virtual uint32_t shard_count() const = 0;

  // The shards this group serves, ascending.
  virtual const std::vector<ShardId>& owned_shards() const = 0;

  // Null if the shard is not served here.
  virtual ChunkTable* chunks(ShardId shard) = 0;

  // The shard's trims as logged; null if the shard is not served here.
  virtual const TrimSet* trims(ShardId shard) const = 0;

  // Of a shard that is not served here: marks that no handle is above.
  virtual HandleMarks marks(ShardId shard) const = 0;

  // Requires: nothing; any 64 bits may be asked.
  virtual HandleStanding StandingOf(ChunkHandle handle) const = 0;
  // Whether the handle belongs to an unfinished write whose writer has probably ended. Such a chunk is
  // kept and repaired, but it is in no figure of redundancy.
  virtual bool IsOfInterruptedWrite(ChunkHandle /*handle*/) const { return false; }
};

}  // namespace ballast::master
