// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/chunk_copier.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/blocks.h"
#include "common/types/error.h"
#include "services/chunkserver/core/command_queue.h"

namespace ballast::chunkserver {
namespace {

// How the kinds of CopyOrder differ: replicas, fragments of stripes and pieces of bundles.

bool IsBundlePiece(const CopyOrder& order) {
  return order.derivation.has_value() && order.derivation->has_bundle();
}

// Whether a small result is stored by the CopyBatcher. A client's copy does not wait behind repairs.
bool MayBatch(const CopyOrder& order) {
  return order.derivation.has_value() ? IsBundlePiece(order) : !order.source_handle.has_value();
}

// The output of an assembler as a source for a copy: fragment `index` of `profile`, from its start.
// Its events run on the blocking pool. One piece of work is active at a time.
class FragmentStream final : public SourceStream,
                             public std::enable_shared_from_this<FragmentStream> {
 public:
  FragmentStream(std::shared_ptr<StripeAssembler> assembler, ErasureProfile profile, uint32_t index,
                 uint64_t message_bytes, PostBlocking post_blocking, SourceEvents events)
      : assembler_(std::move(assembler)),
        profile_(profile),
        index_(index),
        length_bytes_(StripeGeometry{profile, assembler_->chunk_bytes()}.FragmentBytes(index)),
        message_bytes_(message_bytes),
        post_blocking_(std::move(post_blocking)),
        events_(std::move(events)) {}

  void Next() override {
    absl::MutexLock lock(&mu_);
    wanted_ = true;
    Schedule();
  }

  void Cancel() override {
    absl::MutexLock lock(&mu_);
    if (!failure_.ok() || ended_) return;
    failure_ = absl::CancelledError("cancelled");
    assembler_->Cancel();
    Schedule();
  }

  bool on_idle_connection() const override { return false; }

 private:
  void Schedule() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (busy_ || ended_ || (!wanted_ && failure_.ok())) return;
    busy_ = true;
    wanted_ = false;
    ended_ = !failure_.ok() || offset_ == length_bytes_;
    post_blocking_([self = shared_from_this(), ends = ended_, status = failure_] {
      ends ? std::exchange(self->events_, {}).on_end(status) : self->Produce();
    });
  }

  void Produce() {
    const uint64_t bytes = std::min(message_bytes_, length_bytes_ - offset_);
    const std::shared_ptr<char[]> data(new char[bytes]);
    assembler_->Read(profile_, index_, offset_, bytes, data.get(),
                     [self = shared_from_this(), data, bytes](const absl::Status& status) {
                       if (status.ok()) self->Deliver(data, bytes);
                       absl::MutexLock lock(&self->mu_);
                       self->failure_.Update(status);
                       self->busy_ = false;
                       self->Schedule();
                     });
  }

  void Deliver(const std::shared_ptr<char[]>& data, uint64_t bytes) {
    const absl::string_view piece(data.get(), bytes);
    SourceMessage message{offset_, ComputeBlocks(piece), {piece}, data};
    offset_ += bytes;
    events_.on_message(std::move(message));
  }

  const std::shared_ptr<StripeAssembler> assembler_;
  const ErasureProfile profile_;
  const uint32_t index_;
  const uint64_t length_bytes_;
  const uint64_t message_bytes_;
  const PostBlocking post_blocking_;
  SourceEvents events_;  // these two belong to the active work
  uint64_t offset_ = 0;

  absl::Mutex mu_;
  bool wanted_ ABSL_GUARDED_BY(mu_) = false;
  bool busy_ ABSL_GUARDED_BY(mu_) = false;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

template <typename Parts>
bool HasRemoteReplica(const Parts& parts, const ChunkSources& sources) {
  for (const auto& part : parts) {
    for (const v1::ReplicaLocation& replica : part.replicas()) {
      if (!sources.IsNeighbor(replica)) return true;
    }
  }
  return false;
}

// Of its sources, for messages.
std::vector<std::string> NamesOf(const CopyOrder& order) {
  if (order.derivation.has_value()) return {IsBundlePiece(order) ? "the bundle" : "the stripe"};
  std::vector<std::string> names;
  names.reserve(order.sources.size());
  for (const v1::ReplicaLocation& source : order.sources) names.push_back(source.address());
  return names;
}

// The bytes that count against the limit for each byte stored.
uint64_t GateWeight(const CopyOrder& order, const ChunkSources& sources) {
  if (!order.derivation.has_value()) return 1;
  const v1::Command::Derivation& derivation = *order.derivation;
  if (derivation.has_bundle()) {
    const v1::Bundle& bundle = derivation.bundle();
    return HasRemoteReplica(bundle.pieces(), sources) ? bundle.data_fragments() : 1;
  }
  const bool combines = derivation.index() >= derivation.data_fragments() ||
                        ErasureProfile::Of(derivation) == ErasureProfile::Of(derivation.source());
  return combines && HasRemoteReplica(derivation.source().fragments(), sources)
             ? derivation.data_fragments()
             : 1;
}

// The result of the order's derivation, as the source of a copy.
std::shared_ptr<SourceStream> StreamDerivation(ChunkCopier& copier, const CopyOrder& order,
                                               bool verifies_inputs, uint64_t message_bytes,
                                               const PostBlocking& post_blocking,
                                               SourceEvents events) {
  const v1::Command::Derivation& derivation = *order.derivation;
  // The timeout is shorter than the copy's, so that one silent server leaves time for another.
  const StripeAssembler::Options options = {.traffic = order.traffic,
                                            .timeout = copier.options().stall_timeout / 2,
                                            .verifies = derivation.is_new() || verifies_inputs,
                                            .recomputes_parity = derivation.is_new(),
                                            .checks_parity = derivation.check_only()};
  if (derivation.has_bundle()) {
    return std::make_shared<FragmentStream>(
        copier.Assemble(DescribeMissingPiece(derivation.bundle(), derivation.index()), options),
        ErasureProfile(), 0, message_bytes, post_blocking, std::move(events));
  }
  return std::make_shared<FragmentStream>(copier.Assemble(derivation.source(), options),
                                          ErasureProfile::Of(derivation), derivation.index(),
                                          message_bytes, post_blocking, std::move(events));
}

}  // namespace

// Stores small copies in containers. All that wait share one sync and one disk thread.
// Thread-safe. The store outlives every `done`.
class CopyBatcher : public std::enable_shared_from_this<CopyBatcher> {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&)>;

  CopyBatcher(ChunkStore& store, PostBlocking post_blocking)
      : store_(store), post_blocking_(std::move(post_blocking)) {}

  // As ChunkStore::WritePacked, without blocking. The data stays valid until `done` runs: on the blocking
  // pool, in the order of the records, and before the next batch is written.
  void Write(const ChunkStore::SmallChunk& chunk, Done done) ABSL_LOCKS_EXCLUDED(mu_) {
    absl::MutexLock lock(&mu_);
    chunks_.push_back(chunk);
    callbacks_.push_back(std::move(done));
    if (!busy_) ScheduleLocked();
  }

 private:
  void WriteBatch() ABSL_LOCKS_EXCLUDED(mu_) {
    std::vector<ChunkStore::SmallChunk> chunks;
    std::vector<Done> callbacks;
    {
      absl::MutexLock lock(&mu_);
      chunks.swap(chunks_);
      callbacks.swap(callbacks_);
    }
    const std::vector<absl::Status> outcomes = store_.WritePacked(chunks);
    for (size_t i = 0; i < outcomes.size(); ++i) std::exchange(callbacks[i], nullptr)(outcomes[i]);
    absl::MutexLock lock(&mu_);
    ScheduleLocked();
  }

  void ScheduleLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    busy_ = !chunks_.empty();
    if (busy_) post_blocking_([self = shared_from_this()] { self->WriteBatch(); });
  }

  ChunkStore& store_;
  const PostBlocking post_blocking_;
  absl::Mutex mu_;
  bool busy_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<ChunkStore::SmallChunk> chunks_ ABSL_GUARDED_BY(mu_);
  std::vector<Done> callbacks_ ABSL_GUARDED_BY(mu_);  // parallel to chunks_
};

ChunkCopier::ChunkCopier(ChunkStore& store, PostBlocking post_blocking, ChunkSources& sources,
                         Executor& executor, Clock& clock, const ChunkCopierOptions& options)
    : store_(store),
      post_blocking_(std::move(post_blocking)),
      sources_(sources),
      executor_(executor),
      clock_(clock),
      options_(options),
      batcher_(std::make_shared<CopyBatcher>(store, post_blocking_)) {
  CHECK(options_.message_bytes >= kBlockBytes && options_.message_bytes <= kBulkPayloadBytesMax &&
        options_.message_bytes % kBlockBytes == 0)
      << options_.message_bytes;
}

ChunkCopier::~ChunkCopier() {
  absl::MutexLock lock(&mu_);
  CHECK(tasks_.empty()) << "copies outlive their copier";
}

void ChunkCopier::Copy(CopyOrder order, OnDone on_done) {
  CHECK(order.length_bytes >= 1 && order.length_bytes <= kChunkBytesMax) << order.length_bytes;
  std::shared_ptr<CopyTask> task;
  {
    absl::MutexLock lock(&mu_);
    if (!cancelled_) {
      task = std::make_shared<CopyTask>(*this, std::move(order), std::move(on_done));
      tasks_.insert(task);
    }
  }
  if (task != nullptr) {
    task->Start();
  } else {
    on_done(CopyResult{.status = absl::CancelledError("this server is stopping"), .bytes = 0});
  }
}

void ChunkCopier::Cancel() {
  std::vector<std::shared_ptr<CopyTask>> tasks;
  {
    absl::MutexLock lock(&mu_);
    cancelled_ = true;
    tasks.assign(tasks_.begin(), tasks_.end());
  }
  for (const std::shared_ptr<CopyTask>& task : tasks) {
    task->Cancel();
  }
}

void ChunkCopier::WaitIdle() {
  absl::MutexLock lock(&mu_);
  const auto idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return tasks_.empty(); };
  mu_.Await(absl::Condition(&idle));
}

size_t ChunkCopier::running() {
  absl::MutexLock lock(&mu_);
  return tasks_.size();
}

namespace {

// Gates with limits below about 20 MB/s ask for shorter pieces than this.
constexpr uint64_t kLowLimitPieceBytes = KiB(256);

// What is wrong on this side: the two reasons a master acts on, and the rest.
absl::Status OwnFailure(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case v1::REASON_NO_SPACE:
    case v1::REASON_CHUNK_EXISTS:
      return status;
    default:
      return MakeError(v1::REASON_COPY_FAILED, absl::StrCat("on this server: ", status.message()));
  }
}

uint64_t BytesOf(const SourceMessage& message) {
  uint64_t bytes = 0;
  for (const absl::string_view piece : message.pieces) {
    bytes += piece.size();
  }
  return bytes;
}

}  // namespace

CopyTask::CopyTask(ChunkCopier& copier, CopyOrder order, ChunkCopier::OnDone on_done)
    : copier_(copier),
      order_(std::move(order)),
      gate_weight_(GateWeight(order_, copier.sources_)),
      on_done_(std::move(on_done)),
      plan_(NamesOf(order_)) {}

void CopyTask::Start() {
  absl::MutexLock lock(&mu_);
  KickLocked();
}

void CopyTask::Cancel() {
  absl::MutexLock lock(&mu_);
  cancelled_ = true;
  if (phase_ == Phase::kReceiving) {
    FailSourceLocked(absl::CancelledError("the copy was cancelled"));
  }
}

// --- what can be done now ------------------------------------------------------------------------

bool CopyTask::HasWorkLocked() const {
  if (phase_ == Phase::kReceiving) return ended_ || (failure_.ok() && !queue_.empty());
  return phase_ == Phase::kOpening || phase_ == Phase::kEnding;
}

void CopyTask::KickLocked() {
  if (!working_ && HasWorkLocked()) {
    working_ = true;
    copier_.post_blocking_([self = shared_from_this()] { self->Work(); });
  }
}

// One piece of work at a time, so that those of other copies and streams come in between.
void CopyTask::Work() {
  Phase phase;
  std::optional<SourceMessage> message;
  {
    absl::MutexLock lock(&mu_);
    phase = phase_;
    if (!HasWorkLocked()) {  // a message was dropped since
      working_ = false;
      return;
    }
    if (phase == Phase::kReceiving && failure_.ok() && !queue_.empty()) {
      message = std::move(queue_.front());
      queue_.pop_front();
    }
  }
  if (phase == Phase::kEnding) {
    End();
    return;
  }
  if (phase == Phase::kOpening) {
    OpenSource();
  } else if (message.has_value()) {
    StoreMessage(*message);
    message.reset();
  } else {
    CloseSource();
  }
  absl::MutexLock lock(&mu_);
  working_ = false;
  KickLocked();
}

void CopyTask::MaybeReadLocked() {
  if (phase_ != Phase::kReceiving || ended_ || !failure_.ok() || reading_ || ticket_.has_value() ||
      held_ >= kHeldMax) {
    return;
  }
  // After the last byte only the end is to come.
  const int64_t wanted =
      static_cast<int64_t>(std::min(message_bytes_, order_.length_bytes - received_bytes_));
  if (order_.gate != nullptr && credit_bytes_ < wanted) {
    asked_bytes_ = wanted - credit_bytes_;
    ticket_ = order_.gate->Ask(static_cast<uint64_t>(asked_bytes_) * gate_weight_,
                               [weak = weak_from_this(), attempt = attempt_] {
                                 if (const auto self = weak.lock()) {
                                   self->OnGranted(attempt);
                                 }
                               });
    if (ticket_.has_value()) {
      return;
    }
    credit_bytes_ += asked_bytes_;
  }
  reading_ = true;
  reading_since_ = copier_.clock_.SteadyNow();
  stream_->Next();
}

void CopyTask::FailSourceLocked(const absl::Status& why) {
  if (!failure_.ok()) {
    return;
  }
  failure_ = why;
  queue_.clear();
  DropTimerAndTicketLocked();
  if (!ended_) {
    stream_->Cancel();
  }
}

void CopyTask::DropTimerAndTicketLocked() {
  CancelTimer(copier_.executor_, stall_timer_);
  if (ticket_.has_value()) {
    order_.gate->Cancel(*ticket_);
    ticket_.reset();
  }
}

// --- events --------------------------------------------------------------------------------------

void CopyTask::OnMessage(uint64_t attempt, SourceMessage message) {
  absl::MutexLock lock(&mu_);
  if (attempt != attempt_ || ended_ || !failure_.ok()) {
    return;
  }
  reading_ = false;
  const uint64_t bytes = BytesOf(message);
  if (message.offset_bytes != order_.source_offset_bytes + received_bytes_ || bytes == 0 ||
      bytes > order_.length_bytes - received_bytes_) {
    FailSourceLocked(absl::InternalError(
        absl::StrCat(bytes, " bytes received at offset ", message.offset_bytes, ", after ",
                     received_bytes_, " of ", order_.length_bytes)));
    return;
  }
  received_bytes_ += bytes;
  credit_bytes_ -= static_cast<int64_t>(bytes);
  ++held_;
  queue_.push_back(std::move(message));
  KickLocked();
  MaybeReadLocked();
}

void CopyTask::OnEnd(uint64_t attempt, const absl::Status& status) {
  absl::MutexLock lock(&mu_);
  CHECK(attempt == attempt_ && !ended_);
  ended_ = true;
  end_status_ = status;
  DropTimerAndTicketLocked();
  KickLocked();
}

void CopyTask::OnGranted(uint64_t attempt) {
  absl::MutexLock lock(&mu_);
  if (attempt != attempt_ || !ticket_.has_value()) {
    return;  // given up meanwhile
  }
  ticket_.reset();
  credit_bytes_ += asked_bytes_;
  MaybeReadLocked();
}

void CopyTask::ArmStallTimerLocked(absl::Duration wait) {
  stall_timer_ = copier_.executor_.RunAfter(wait, [weak = weak_from_this(), attempt = attempt_] {
    if (const auto self = weak.lock()) {
      self->OnStallTimer(attempt);
    }
  });
}

void CopyTask::OnStallTimer(uint64_t attempt) {
  absl::MutexLock lock(&mu_);
  if (attempt != attempt_ || phase_ != Phase::kReceiving || ended_ || !failure_.ok()) {
    return;
  }
  stall_timer_.reset();
  const absl::Duration patience = copier_.options_.stall_timeout;
  // Waiting for the disk or the gate is no fault of the source.
  const absl::Duration waited =
      reading_ ? copier_.clock_.SteadyNow() - reading_since_ : absl::ZeroDuration();
  if (waited >= patience) {
    FailSourceLocked(absl::DeadlineExceededError(
        absl::StrCat("no data received for ", absl::FormatDuration(patience), ", after ",
                     received_bytes_, " of ", order_.length_bytes, " bytes")));
    return;
  }
  ArmStallTimerLocked(patience - waited);
}

// --- disk pool -----------------------------------------------------------------------------------

// False: the chunk is here already. True: writer_ is ready, or a trial run is to be made.
absl::StatusOr<bool> CopyTask::Reserve() {
  written_crc_ = Crc32c();
  collected_.reset();
  const absl::StatusOr<ReplicaFacts> held = copier_.store_.LookFor(order_.handle);
  if (order_.derivation.has_value() &&
      (order_.derivation->check_only() ||
       (order_.crc32c.has_value() && held.ok() && held->state == ReplicaState::kCorrupt))) {
    return true;
  }
  if (held.ok()) {
    if (held->length_bytes == order_.length_bytes && held->crc32c == order_.crc32c &&
        held->state != ReplicaState::kCorrupt) {
      return false;
    }
    return MakeError(v1::REASON_CHUNK_EXISTS,
                     absl::StrCat("chunk ", order_.handle.ToString(), " already exists here, ",
                                  held->state == ReplicaState::kCorrupt
                                      ? "damaged"
                                      : "with a different length or checksum"));
  }
  if (ReasonOf(held.status()) != v1::REASON_CHUNK_NOT_FOUND) {
    return held.status();
  }
  ASSIGN_OR_RETURN(
      writer_, copier_.store_.StartWrite(order_.handle, order_.length_bytes, order_.uses_reserve));
  // A rebuild would otherwise take the cache from new uploads.
  if (order_.length_bytes >= kCodedChunkBytesMin) writer_->KeepOutOfCache();
  if (MayBatch(order_) && order_.length_bytes <= copier_.store_.packed_bytes_max()) {
    collected_.emplace().reserve(order_.length_bytes);
  }
  return true;
}

void CopyTask::OpenSource() {
  const std::optional<SourcePlan::Try> next = plan_.Next();
  if (!next.has_value()) {
    EndWith(plan_.GiveUp(kResultTextBytesMax), 0);
    return;
  }
  const absl::StatusOr<bool> reserved = Reserve();
  if (!reserved.ok() || !*reserved) {
    EndWith(reserved.ok() ? absl::OkStatus() : OwnFailure(reserved.status()), 0);
    return;
  }
  absl::MutexLock lock(&mu_);
  if (cancelled_) {
    result_.status = absl::CancelledError("the copy was cancelled");
    phase_ = Phase::kEnding;
    return;
  }
  phase_ = Phase::kReceiving;
  ++attempt_;
  message_bytes_ = copier_.options_.message_bytes;
  if (order_.gate != nullptr) {
    const uint64_t piece = order_.gate->PieceBytes();
    // Each message of a derivation costs k calls, so it is shortened only for a low limit.
    if (!order_.derivation.has_value() || piece < kLowLimitPieceBytes) {
      message_bytes_ = std::min(message_bytes_, BlockCount(piece / gate_weight_) * kBlockBytes);
    }
  }
  held_ = 0;
  received_bytes_ = 0;
  credit_bytes_ = 0;
  reading_ = false;
  ended_ = false;
  failure_ = absl::OkStatus();
  SourceEvents events{std::bind_front(&CopyTask::OnMessage, shared_from_this(), attempt_),
                      std::bind_front(&CopyTask::OnEnd, shared_from_this(), attempt_)};
  // Its events wait for mu_, so that stream_ is set before the first.
  stream_ = OpenStream(*next, message_bytes_, std::move(events));
  ArmStallTimerLocked(copier_.options_.stall_timeout);
  MaybeReadLocked();
}

std::shared_ptr<SourceStream> CopyTask::OpenStream(const SourcePlan::Try& next,
                                                   uint64_t message_bytes, SourceEvents events) {
  if (order_.derivation.has_value()) {
    return StreamDerivation(copier_, order_, verifies_inputs_, message_bytes,
                            copier_.post_blocking_, std::move(events));
  }
  SourceRequest request;
  request.source = order_.sources[next.source];
  request.handle = order_.source_handle.value_or(order_.handle);
  request.offset_bytes = order_.source_offset_bytes;
  request.length_bytes = order_.source_handle.has_value() ? order_.length_bytes : 0;
  request.traffic = order_.traffic;
  request.message_bytes = message_bytes;
  request.new_connection = next.new_connection;
  request.timeout = copier_.options_.source_timeout;
  return copier_.sources_.Open(request, std::move(events));
}

void CopyTask::StoreMessage(const SourceMessage& message) {
  absl::Status bad_source;
  absl::StatusOr<VerifiedBlocks> blocks = VerifiedBlocks::Verify(message.pieces, message.blocks);
  if (!blocks.ok()) {
    bad_source = blocks.status();
  } else if (const absl::Status stored =
                 writer_ == nullptr || collected_ ? absl::OkStatus() : writer_->Append(*blocks);
             !stored.ok()) {
    // INVALID_ARGUMENT is about what came, all else about the disk.
    (absl::IsInvalidArgument(stored) ? bad_source : fatal_) = stored;
  } else {
    written_crc_ = AppendBlocks(written_crc_, message.blocks, blocks->bytes());
    for (const absl::string_view piece : message.pieces) {
      if (collected_.has_value()) collected_->append(piece.data(), piece.size());
    }
  }
  absl::MutexLock lock(&mu_);
  --held_;
  if (!bad_source.ok() || !fatal_.ok()) {
    FailSourceLocked(bad_source.ok() ? fatal_ : bad_source);
  }
  MaybeReadLocked();
}

void CopyTask::CloseSource() {
  SourcePlan::Failure failure;
  {
    absl::MutexLock lock(&mu_);
    failure.status = failure_;
    failure.connection_was_idle = stream_->on_idle_connection();
    failure.got_bytes = received_bytes_ > 0;
    if (failure_.ok() && received_bytes_ < order_.length_bytes) {
      failure.status =
          !end_status_.ok()
              ? end_status_
              : absl::OutOfRangeError(absl::StrCat("it has only ", received_bytes_, " of ",
                                                   order_.length_bytes, " bytes"));
    }
    stream_.reset();
  }
  if (failure.status.ok() && collected_.has_value()) {
    if (written_crc_ == order_.crc32c.value_or(written_crc_)) return StoreCollected();
    failure.status = MakeError(v1::REASON_CHECKSUM_MISMATCH, "the data does not have its checksum");
  } else if (failure.status.ok() && writer_ == nullptr) {
    if (EndTrial()) return;
    failure.status =
        MakeError(v1::REASON_CHECKSUM_MISMATCH, "the decoded data does not have its checksum");
  } else if (failure.status.ok()) {
    // All of it came, so how the stream ended is of no interest.
    const absl::Status finished =
        writer_->Finish(order_.length_bytes, order_.crc32c.value_or(written_crc_));
    if (ReasonOf(finished) == v1::REASON_CHECKSUM_MISMATCH) {
      failure.status = finished;
    } else {
      fatal_ = finished;
      if (fatal_.ok()) {
        writer_.reset();
        EndWith(absl::OkStatus(), order_.length_bytes);
        return;
      }
    }
  }
  writer_.reset();  // removes what was written
  if (!fatal_.ok()) {
    EndWith(OwnFailure(fatal_), 0);
    return;
  }
  if (!order_.derivation.has_value() || ReasonOf(failure.status) != v1::REASON_CHECKSUM_MISMATCH) {
    plan_.OnFailed(failure);
  } else if (order_.derivation->check_only() || std::exchange(verifies_inputs_, true)) {
    EndWith(failure.status, 0);
    return;
  }
  absl::MutexLock lock(&mu_);
  if (cancelled_) {
    result_.status = absl::CancelledError("the copy was cancelled");
    phase_ = Phase::kEnding;
  } else {
    phase_ = Phase::kOpening;
  }
}

void CopyTask::StoreCollected() {
  writer_.reset();
  {
    absl::MutexLock lock(&mu_);
    phase_ = Phase::kStoring;
  }
  auto stored = [this, self = shared_from_this()](const absl::Status& status) {
    collected_.reset();
    result_ = status.ok() ? CopyResult{status, order_.length_bytes, written_crc_}
                          : CopyResult{OwnFailure(status), 0, {}};
    // Pieces are read back at their end. On this thread, a batch is read in order and without seeks.
    if (IsBundlePiece(order_)) return End();
    absl::MutexLock lock(&mu_);
    phase_ = Phase::kEnding;
    KickLocked();
  };
  copier_.batcher_->Write({order_.handle, *collected_, written_crc_, order_.uses_reserve},
                          std::move(stored));
}

bool CopyTask::EndTrial() {
  if (written_crc_ != order_.crc32c.value_or(written_crc_)) return false;
  if (order_.derivation->check_only()) {
    EndWith(absl::OkStatus(), 0);
  } else if (const absl::Status deleted = copier_.store_.Delete(order_.handle, 0); !deleted.ok()) {
    EndWith(OwnFailure(deleted), 0);
  } else {
    absl::MutexLock lock(&mu_);
    phase_ = Phase::kOpening;
  }
  return true;
}

void CopyTask::EndWith(const absl::Status& status, uint64_t bytes) {
  result_ =
      CopyResult{.status = status, .bytes = bytes, .crc32c = order_.crc32c.value_or(written_crc_)};
  absl::MutexLock lock(&mu_);
  phase_ = Phase::kEnding;
}

void CopyTask::End() {
  writer_.reset();
  {
    absl::MutexLock lock(&mu_);
    phase_ = Phase::kEnded;
    working_ = false;
  }
  if (result_.status.ok()) {
    const bool is_routine =
        order_.source_handle.has_value() || IsBundlePiece(order_) || order_.uses_reserve;
    Log(is_routine ? LogLevel::kDebug : LogLevel::kInfo, "chunk_copier.copied",
        {{"chunk", order_.handle.ToString()}, {"bytes", result_.bytes}});
  } else {
    // A member may be deleted while its bundle forms. A replica that is lost is reported by its server.
    const bool is_routine =
        (IsBundlePiece(order_) || order_.uses_reserve) && plan_.NoSourceHasChunk();
    Log(is_routine ? LogLevel::kDebug : LogLevel::kWarning, "chunk_copier.failed",
        {{"chunk", order_.handle.ToString()}, {"error", result_.status.message()}});
  }
  ChunkCopier::OnDone on_done = std::move(on_done_);
  on_done(result_);
  const std::shared_ptr<CopyTask> self = shared_from_this();
  absl::MutexLock lock(&copier_.mu_);
  copier_.tasks_.erase(self);
}

}  // namespace ballast::chunkserver
