// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "protos/chunkserver_control_service.pb.h"
#include "services/chunkserver/control/copies/chunk_source.h"
#include "services/chunkserver/control/copies/stripe_assembler.h"
#include "services/chunkserver/control/copies/traffic_control.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/core/source_plan.h"
#include "services/chunkserver/store/chunk_store.h"

namespace ballast::chunkserver {

struct ChunkCopierOptions {
  // Copies at a time; kept by who orders them (CommandQueue).
  size_t copies_max = 8;
  // A source from which nothing comes for so long, though more was asked for, is left for the next.
  absl::Duration stall_timeout = absl::Seconds(20);
  // Longest that one source may take for the chunk, however slow; at most an hour.
  absl::Duration source_timeout = absl::Minutes(45);
  // Data a message, where no gate asks for less.
  uint64_t message_bytes = KiB(512);
  // As in CommandLimits.
  size_t small_copies_max = 32;
  uint64_t small_copy_bytes_max = MiB(48);
};

// What to copy: Command.Replicate, or CopyChunk.
struct CopyOrder {
  ChunkHandle handle;
  uint32_t length_bytes = 0;     // 1..kChunkBytesMax
  std::optional<Crc32c> crc32c;  // absent: only blocks are checked
  // Of a new chunk: the other one that has its bytes, from a multiple of kBlockBytes on. Absent: a replica.
  std::optional<ChunkHandle> source_handle;
  uint64_t source_offset_bytes = 0;
  std::vector<v1::ReplicaLocation> sources;                  // best first
  v1::TrafficClass traffic = v1::TRAFFIC_CLASS_UNSPECIFIED;  // sources are told
  std::shared_ptr<TrafficGate> gate;                         // what is received; null: no limit
  std::optional<v1::Command::Derivation> derivation;         // instead of sources; valid
  bool uses_reserve = false;                                 // as in Command.Replicate
};

struct CopyResult {
  // OK; ALREADY_EXISTS / CHUNK_EXISTS; RESOURCE_EXHAUSTED / NO_SPACE; CANCELLED; otherwise
  // UNAVAILABLE / COPY_FAILED, which says what went wrong with which source.
  absl::Status status;
  uint64_t bytes = 0;  // received and kept; 0: it was here already
  Crc32c crc32c = {};  // of the chunk, if OK
};

class CopyBatcher;
class CopyTask;

// Makes replicas here of chunks that other chunk servers hold.
//
// Guarantees: a copy reserves its bytes before it asks anybody; every block and in the end the
// whole chunk are checked against their checksums and the order's before the chunk becomes visible,
// which it does durably; whatever fails leaves nothing behind. Sources are tried in turn, each from
// the front. A copy holds at most CopyTask::kHeldMax messages and what the connection reads ahead,
// and takes a disk thread only while there is something to do on the disk. Concurrency:
// thread-safe, does not block except WaitIdle. Several copies of one chunk at a time are the
// caller's to prevent: the second is refused as CHUNK_EXISTS. Lifetime: everything it is given
// outlives it. To stop: Cancel, WaitIdle while disk threads, sources and executor still work,
// destroy.
class ChunkCopier {
 public:
  using OnDone = absl::AnyInvocable<void(const CopyResult&)>;

  // `executor`: for timers.
  ChunkCopier(ChunkStore& store, PostBlocking post_blocking, ChunkSources& sources,
              Executor& executor, Clock& clock, const ChunkCopierOptions& options);
  ~ChunkCopier();
  ChunkCopier(const ChunkCopier&) = delete;
  ChunkCopier& operator=(const ChunkCopier&) = delete;

  const ChunkCopierOptions& options() const { return options_; }

  // `on_done` is called once, on any thread, possibly before this returns; it must not block.
  void Copy(CopyOrder order, OnDone on_done) ABSL_LOCKS_EXCLUDED(mu_);

  // For reads that need no copy. They must have ended before the sources or the disk threads do.
  std::shared_ptr<StripeAssembler> Assemble(v1::Stripe stripe,
                                            const StripeAssembler::Options& options) {
    return std::make_shared<StripeAssembler>(std::move(stripe), options, sources_, post_blocking_);
  }

  // Running copies end soon with CANCELLED, their bytes removed; new ones are refused likewise.
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);
  // Blocks until no copy is under way. Their callbacks have returned.
  void WaitIdle() ABSL_LOCKS_EXCLUDED(mu_);
  size_t running() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  friend class CopyTask;

  ChunkStore& store_;
  const PostBlocking post_blocking_;
  ChunkSources& sources_;
  Executor& executor_;
  Clock& clock_;
  const ChunkCopierOptions options_;
  const std::shared_ptr<CopyBatcher> batcher_;

  absl::Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  absl::flat_hash_set<std::shared_ptr<CopyTask>> tasks_ ABSL_GUARDED_BY(mu_);
};

// One copy of the ChunkCopier: its sources one after the other, its bytes from network to disk.
//
// A source is open -> its messages are stored as they come -> it has ended, by itself or because it
// was cancelled, and what came is stored or dropped -> the chunk is published, or what was written
// is removed and the next source is opened. So there is one stream at a time, and nothing of a
// source is left when the next begins. Concurrency: events of streams, gates and timers only note
// what happened; everything that blocks runs on the disk pool, one piece at a time. Lifetime: kept
// by the copier until it has ended, and by whatever may still call it.
class CopyTask final : public std::enable_shared_from_this<CopyTask> {
 public:
  // Messages received and not yet stored: the bound on memory, and the back pressure on the source.
  static constexpr uint64_t kHeldMax = 3;

  CopyTask(ChunkCopier& copier, CopyOrder order, ChunkCopier::OnDone on_done);

  void Start() ABSL_LOCKS_EXCLUDED(mu_);
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  enum class Phase {
    kOpening,    // to do: reserve space and open the next source
    kReceiving,  // from stream_
    kStoring,    // collected_ waits for its batch
    kEnding,     // no further source is asked; what is left is removed
    kEnded,      // result_ is final
  };

  // --- events; `attempt` tells those of earlier sources ---
  void OnMessage(uint64_t attempt, SourceMessage message) ABSL_LOCKS_EXCLUDED(mu_);
  void OnEnd(uint64_t attempt, const absl::Status& status) ABSL_LOCKS_EXCLUDED(mu_);
  void OnGranted(uint64_t attempt) ABSL_LOCKS_EXCLUDED(mu_);
  void OnStallTimer(uint64_t attempt) ABSL_LOCKS_EXCLUDED(mu_);

  // --- disk pool ---
  void Work() ABSL_LOCKS_EXCLUDED(mu_);
  void OpenSource() ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<bool> Reserve();
  std::shared_ptr<SourceStream> OpenStream(const SourcePlan::Try& next, uint64_t message_bytes,
                                           SourceEvents events);
  void StoreCollected() ABSL_LOCKS_EXCLUDED(mu_);
  // True if the trial run has decided what comes next; false if its data was wrong.
  bool EndTrial() ABSL_LOCKS_EXCLUDED(mu_);
  void StoreMessage(const SourceMessage& message) ABSL_LOCKS_EXCLUDED(mu_);
  void CloseSource() ABSL_LOCKS_EXCLUDED(mu_);
  void End() ABSL_LOCKS_EXCLUDED(mu_);

  void EndWith(const absl::Status& status, uint64_t bytes) ABSL_LOCKS_EXCLUDED(mu_);
  bool HasWorkLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void KickLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void MaybeReadLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void FailSourceLocked(const absl::Status& why) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void ArmStallTimerLocked(absl::Duration wait) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void DropTimerAndTicketLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ChunkCopier& copier_;
  const CopyOrder order_;
  const uint64_t gate_weight_;  // bytes that are received for each byte of the result

  // Used by Work alone, which runs once at a time.
  ChunkCopier::OnDone on_done_;
  SourcePlan plan_;
  std::unique_ptr<ChunkWriter> writer_;   // null in a trial run, which only computes the checksum
  Crc32c written_crc_;                    // of what writer_ has got
  std::optional<std::string> collected_;  // of a copy for a batch; writer_ then only reserves
  absl::Status fatal_;                    // no other source would do better
  bool verifies_inputs_ = false;          // a derivation from the first choice of inputs was wrong
  CopyResult result_;

  absl::Mutex mu_;
  Phase phase_ ABSL_GUARDED_BY(mu_) = Phase::kOpening;
  bool working_ ABSL_GUARDED_BY(mu_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;

  // The source at hand.
  uint64_t attempt_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<SourceStream> stream_ ABSL_GUARDED_BY(mu_);
  uint64_t message_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<SourceMessage> queue_ ABSL_GUARDED_BY(mu_);
  uint64_t held_ ABSL_GUARDED_BY(mu_) = 0;  // messages received and not yet stored
  uint64_t received_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  bool reading_ ABSL_GUARDED_BY(mu_) = false;  // Next was called and not answered
  SteadyTime reading_since_ ABSL_GUARDED_BY(mu_);
  int64_t credit_bytes_ ABSL_GUARDED_BY(mu_) = 0;  // granted by the gate and not yet received
  int64_t asked_bytes_ ABSL_GUARDED_BY(mu_) = 0;   // while ticket_ waits at the gate
  std::optional<TrafficGate::Ticket> ticket_ ABSL_GUARDED_BY(mu_);
  std::optional<Executor::TimerId> stall_timer_ ABSL_GUARDED_BY(mu_);
  bool ended_ ABSL_GUARDED_BY(mu_) = false;  // on_end has come
  absl::Status end_status_ ABSL_GUARDED_BY(mu_);
  absl::Status failure_ ABSL_GUARDED_BY(mu_);  // why this source is given up, the first reason
};

}  // namespace ballast::chunkserver
