// SPDX-License-Identifier: Apache-2.0
#include "client/object/draft_writer.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/master/writer_scope.h"
#include "client/object/object_reader.h"
#include "client/object/space_wait.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/env/optional_thread.h"
#include "common/types/chunks/compressed_chunk.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/encryption_names.h"
#include "common/types/objects/storage_class.h"

namespace ballast::client {
namespace {

// A chunk that is sent from memory in one go cannot be cancelled meanwhile.
constexpr uint64_t kUncancellableBytesMax = MiB(8);

// Tries of one chunk that are given up as soon as a server is silent.
constexpr int kImpatientTries = 4;

// Cleaning up must not keep anyone waiting: what is not aborted expires.
constexpr RetryLimits kAbortLimits = {
    .total = absl::Seconds(5), .first_wait = absl::Milliseconds(50), .wait_max = absl::Seconds(1)};

// For a smaller write, asking whether it fits would take a noticeable part of its time.
constexpr uint64_t kCheckedBytesMin = MiB(32);
// Chunks of another object wait in files beyond this much memory, unless a server admitted the copy.
constexpr uint64_t kCopyMemoryBytesMax = MiB(32);

std::string StorageClassOfWrite(const PutOptions& put) {
  const auto entry =
      std::ranges::find(put.metadata, kStorageClassEntry, &MetadataPairs::value_type::first);
  return entry == put.metadata.end() ? "" : entry->second;
}

// Whether the length may say nothing about the space. Of a stream, only the head is known.
bool MayShrink(Source& source, absl::string_view head, const Cancellation& stop) {
  const auto read = [&](uint64_t offset, char* out, size_t bytes) {
    if (source.rereadable()) return source.ReadAt(offset, out, bytes, stop).status();
    head.copy(out, bytes, offset);
    return absl::OkStatus();
  };
  return LooksCompressible(source.rereadable() ? *source.size_bytes() : head.size(), read,
                           /*samples_max=*/1)
      .value_or(true);
}

// A declared length may be any number.
uint64_t LeastDiskBytes(uint64_t size, uint32_t required_replicas,
                        const v1::ChunkPlacement& first) {
  size = std::min(size, UINT64_MAX / kFragmentsMax);
  const v1::Stripe& stripe = first.stripe();
  if (stripe.data_fragments() == 0) return size * required_replicas;
  return std::min(size * required_replicas,
                  size / stripe.data_fragments() * static_cast<uint64_t>(stripe.fragments_size()));
}

// Faults of ours, or of the whole set-up: another server would say the same.
bool IsHopeless(const absl::Status& status) {
  const v1::Reason reason = ReasonOf(status);
  return reason == v1::REASON_INVALID_ARGUMENT || reason == v1::REASON_WRONG_CLUSTER;
}

}  // namespace

DraftWriter::DraftWriter(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
                         const ClientOptions& options, const std::string& key, Source& source,
                         std::string head, const PutOptions& put, UploadPart part)
    : metadata_(metadata),
      transport_(transport),
      health_(health),
      options_(options),
      key_(key),
      source_(source),
      put_(put),
      part_(part),
      chunk_bytes_(ChunkBytes()),
      head_(std::move(head)) {}

absl::StatusOr<PutResult> DraftWriter::Run() {
  const Cancellation::Hook hook(put_.cancel, [this] { stop_.Cancel(); });
  absl::Status status = Begin();
  if (status.ok()) status = LinkChunks();
  const bool is_linked = !linked_.empty() && linked_.size() == next_link_.position &&
                         next_link_.offset_bytes == source_.size_bytes();
  if (status.ok() && !is_linked) status = RunWorkers();
  if (committed_.has_value()) {
    status = absl::OkStatus();  // the commit decides, even if a worker has failed since
  } else if (status.ok()) {
    status = source_.CheckUnchanged();
  }
  const bool complete = status.ok();
  if (complete) {
    auto result = Commit();
    if (result.ok()) {
      return result;
    }
    status = result.status();
  }
  if (draft_id_ != 0) {
    Abort();
  }
  const bool unknown = ReasonOf(status) == v1::REASON_OUTCOME_UNKNOWN;
  if (complete && unknown) {
    return status;
  }
  if (put_.cancel != nullptr && put_.cancel->cancelled()) {
    return absl::CancelledError("cancelled; nothing was stored");
  }
  // Of a step before the commit it does not matter whether it happened.
  return unknown ? absl::UnavailableError(absl::StrCat("nothing was stored: ", status.message()))
                 : status;
}

absl::Status DraftWriter::Begin() {
  v1::BeginWriteRequest request;
  request.set_key(key_);
  request.set_wanted_replicas(put_.replicas);
  request.set_storage_class(StorageClassOfWrite(put_));
  request.set_upload_id(part_.upload_id);
  request.set_part_number(part_.number);
  // With metadata_at_end, only the commit shows whether the object is encrypted.
  request.set_plaintext(part_.upload_id == 0 && !put_.metadata_at_end &&
                        absl::c_none_of(put_.metadata, [](const auto& entry) {
                          return entry.first == kEncryptionEntry;
                        }));
  RETURN_IF_ERROR(PlanLinks());
  *request.mutable_preferred() = PreferredServers();
  {
    absl::MutexLock lock(&mu_);
    request.set_chunk_count(static_cast<uint32_t>(
        std::max<uint64_t>(links_.size(), std::min(ChunksLeftAtMost(), ChunksAhead()))));
  }
  // The mean length, so that a short last chunk does not ask for the space of a whole one.
  const std::optional<uint64_t> size = source_.size_bytes();
  const uint64_t mean_bytes = size.has_value()
                                  ? CeilDiv(*size, std::max<uint64_t>(request.chunk_count(), 1))
                                  : chunk_bytes_;
  request.set_chunk_bytes(static_cast<uint32_t>(std::clamp<uint64_t>(mean_bytes, 1, chunk_bytes_)));
  if (!links_.empty()) request.set_chunk_bytes(LinkedChunkBytes());
  request.set_with_stripes(request.chunk_bytes() >= kCodedChunkBytesMin);
  // What a crash leaves under a spare is kept until it is purged. A batch of links would leave too much.
  request.set_accepts_spare(part_.upload_id == 0 && links_.size() <= 1 && metadata_.CountWrite());
  const std::vector<std::string> avoid = health_.ToAvoid(RealClock().SteadyNow());
  request.mutable_avoid_server_ids()->Assign(avoid.begin(), avoid.end());
  const bool checks_space = size.value_or(0) >= kCheckedBytesMin && part_.upload_id == 0;
  bool may_shrink = false;
  if (checks_space && put_.may_compress) {
    absl::MutexLock lock(&source_mu_);
    may_shrink = MayShrink(source_, head_, stop_);
  }
  // A refused placement ends undo windows already, but only a placement tells the redundancy.
  if (checks_space && !may_shrink) RETURN_IF_ERROR(CheckFits(metadata_, *size, &stop_));
  ASSIGN_OR_RETURN(const auto response,
                   MutateWaitingForSpace<v1::BeginWriteResponse>(metadata_, request, Control()));
  draft_id_ = response.draft_id();
  unbound_ = began_with_spare_ = response.spare();
  required_replicas_ = std::max(response.required_replicas(), 1u);
  wanted_replicas_ = response.wanted_replicas();
  compress_ = response.compress() && put_.may_compress;
  may_link_ = response.may_link();
  renew_every_ = absl::Milliseconds(std::max(response.expiry_ms(), 3u)) / 3;
  if (checks_space && !(may_shrink && compress_) && !response.chunks().empty()) {
    const uint64_t bytes = LeastDiskBytes(*size, required_replicas_, response.chunks(0));
    if (may_shrink || bytes > *size) RETURN_IF_ERROR(CheckFits(metadata_, bytes, &stop_));
  }
  absl::MutexLock lock(&mu_);
  placements_.assign(response.chunks().begin(), response.chunks().end());
  placed_without_ = avoid;
  draft_touched_ = RealClock().SteadyNow();
  return absl::OkStatus();
}

uint64_t DraftWriter::ChunksAhead() const {
  const uint64_t ahead =
      source_.size_bytes().has_value() ? CeilDiv(options_.allocate_ahead_bytes, chunk_bytes_) : 0;
  return std::max<uint64_t>(std::min<uint64_t>(ahead, kAllocateChunksMax),
                            std::max(options_.puts_in_flight, 1));
}

uint64_t DraftWriter::ChunksLeftAtMost() {
  const std::optional<uint64_t> size = source_.size_bytes();
  const uint64_t all = size.has_value() ? CeilDiv(*size, chunk_bytes_) : kChunksPerObjectMax;
  return all - std::min(all, next_position_);
}

// --- workers ---------------------------------------------------------------------------------

absl::Status DraftWriter::RunWorkers() {
  uint64_t count = static_cast<uint64_t>(std::max(options_.puts_in_flight, 1));
  uint64_t extra = source_.rereadable() ? 0 : options_.extra_puts_in_flight;
  {
    absl::MutexLock lock(&mu_);
    count = std::min(count, ChunksLeftAtMost());
    extra = std::min(extra, ChunksLeftAtMost() - count);
  }
  while (extra > 0 && !StreamMemory().TryTakeExtra(extra * chunk_bytes_, MemoryForExtraWorkers())) {
    --extra;
  }
  std::vector<std::thread> threads;
  const bool needs_threads = count + extra > 1 || renew_every_ <= kChunkTimeout;
  while (needs_threads && threads.size() < count &&
         TryStartThread(threads, InWriterScope([this] { WorkerMain(); }))) {
  }
  for (bool started = !threads.empty(); started && extra > 0; --extra) {
    started = TryStartThread(threads, InWriterScope([this] { WorkerMain(/*extra=*/true); }));
  }
  const bool works_itself = threads.empty() && count > 0;
  {
    absl::MutexLock lock(&mu_);
    workers_ += works_itself ? 1 : static_cast<int>(threads.size());  // some may have ended
  }
  if (works_itself) {
    WorkerMain();
  } else {
    RenewUntilWorkersEnd();
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  absl::MutexLock lock(&mu_);
  return failure_;
}

uint64_t DraftWriter::MemoryForExtraWorkers() const {
  const uint64_t all = options_.stream_memory_bytes;
  // The other workers of this Put may not have their buffers yet.
  const uint64_t of_others = static_cast<uint64_t>(options_.puts_in_flight) * chunk_bytes_;
  return all - std::min(all, std::max(all / 4, of_others));
}

void DraftWriter::WorkerMain(bool extra) {
  LimitThreadCache();
  if (const absl::Status status = StoreChunks(extra); !status.ok()) Fail(status);
  absl::MutexLock lock(&mu_);
  --workers_;
  worker_ended_.NotifyAll();
}

absl::Status DraftWriter::StoreChunks(bool extra) {
  std::optional<ChunkBuffer> buffer;
  while (true) {
    // The next chunk may have to wait for a client that has paused.
    if (extra || transfer_ != nullptr) buffer.reset();
    ASSIGN_OR_RETURN(const std::unique_ptr<Job> job, NextJob(buffer, extra));
    if (job == nullptr) return absl::OkStatus();
    RETURN_IF_ERROR(Compress(*job, buffer));
    absl::Status stored = StoreChunk(*job);
    for (SpaceWait wait(metadata_, &stop_); !stored.ok() && wait.ShouldRetry(stored);) {
      stored = StoreChunk(*job);
    }
    RETURN_IF_ERROR(stored);
  }
}

void DraftWriter::RenewUntilWorkersEnd() {
  while (true) {
    {
      absl::MutexLock lock(&mu_);
      const auto ended = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return workers_ == 0; };
      const absl::Duration wait = draft_touched_ + renew_every_ - RealClock().SteadyNow();
      if (worker_ended_.WaitFor(mu_, std::max(wait, absl::ZeroDuration()), ended)) {
        return;
      }
      if (!failure_.ok()) {
        mu_.Await(absl::Condition(&ended));
        return;
      }
      if (RealClock().SteadyNow() - draft_touched_ < renew_every_) {
        continue;
      }
    }
    const auto renewed = Allocate(0, chunk_bytes_, {});
    if (!renewed.ok()) {
      Fail(renewed.status());
    }
  }
}

void DraftWriter::Fail(const absl::Status& status) {
  {
    absl::MutexLock lock(&mu_);
    failure_.Update(status);
  }
  stop_.Cancel();
}

void DraftWriter::TouchDraft() {
  absl::MutexLock lock(&mu_);
  draft_touched_ = RealClock().SteadyNow();
}

// --- one chunk -------------------------------------------------------------------------------

absl::Status DraftWriter::StoreChunk(Job& job) {
  std::optional<RetryLoop> loop;  // from the first failure on, however long that try took
  std::vector<std::string> failed_here;
  std::string culprit;  // of the previous try
  std::set<std::string> full;
  while (true) {
    std::vector<std::string> avoid = failed_here;
    for (std::string& id : health_.ToAvoid(RealClock().SteadyNow())) {
      if (!std::ranges::contains(avoid, id)) {
        avoid.push_back(std::move(id));
      }
    }
    auto& sources = *job.copy.mutable_sources();
    std::stable_partition(sources.pointer_begin(), sources.pointer_end(),
                          [&](const v1::ReplicaLocation* s) {
                            return !std::ranges::contains(avoid, s->server_id());
                          });
    absl::Status failed;
    bool refused_as_full = false;
    auto placement = TakePlacement(job.length_bytes, avoid, std::exchange(culprit, ""));
    if (placement.ok() && placement->servers().empty()) {
      return absl::InternalError("the master placed a chunk on no server");
    }
    if (placement.ok()) {
      const std::vector<v1::ReplicaLocation> chain = ChooseChain(job, *placement);
      const auto roomy = std::ranges::count_if(
          chain, [&](const v1::ReplicaLocation& s) { return !full.contains(s.server_id()); });
      if (!full.empty() && static_cast<uint32_t>(roomy) < required_replicas_) {
        return MakeError(v1::REASON_NO_SPACE, "the disks are full; add disks or delete objects");
      }
      absl::Status source_status;
      // A server that is chosen again although it failed has no substitute, and is waited for. Of several
      // that failed, another one may be back.
      const bool leave_if_silent = (!loop.has_value() || loop->tries() < kImpatientTries) &&
                                   (failed_here.size() > 1 || !NamesAny(*placement, failed_here));
      const auto result =
          placement->has_stripe()
              ? TryStripe(job, *placement->mutable_stripe(), leave_if_silent, &source_status)
              : TryChunk(job, *placement, chain, leave_if_silent, &source_status);
      RETURN_IF_ERROR(source_status);
      absl::Status status = result.status();
      if (result.ok()) {
        status = Seal({{job, *placement, chain, *result}});
        if (ReasonOf(status) != v1::REASON_CHUNK_UNAVAILABLE) {
          return status;
        }
        Progressed(-job.length_bytes);
        failed_here.clear();
        absl::MutexLock lock(&mu_);
        placements_.clear();  // they are as outdated as this one
      } else if (ReasonOf(status) == v1::REASON_COPY_FAILED && !job.copy.sources().empty()) {
        // A reader finds other replicas, reports bad ones, and knows why not.
        job.copy.clear_sources();
        continue;
      } else if (IsHopeless(status)) {
        return status;
      } else {
        culprit = Blame(chain, status);
        if (ReasonOf(status) == v1::REASON_NO_SPACE) {
          full.insert(culprit);
          refused_as_full = true;
        }
        if (!std::ranges::contains(failed_here, culprit)) {
          failed_here.push_back(culprit);
        }
      }
      // Whatever it was there, elsewhere it may succeed.
      failed = MakeError(v1::REASON_CHAIN_FAILED,
                         absl::StrCat("storing chunk ", job.position, ": ", status.message()));
    } else if (ReasonOf(placement.status()) == v1::REASON_TOO_FEW_SERVERS) {
      // In the middle of an object: servers have just failed, and may be back or found alive soon.
      failed = MakeError(v1::REASON_CHAIN_FAILED, placement.status().message());
    } else {
      return placement.status();
    }
    if (!loop.has_value())
      loop.emplace(metadata_.environment(), options_.chunk_write_retry, &stop_);
    if (!loop->AgainUnsent(failed)) {
      if (!placement.ok()) {
        return placement.status();
      }
      // The master insists on a full disk, as it does when a whole machine is full.
      if (refused_as_full && !stop_.cancelled()) {
        failed = MakeError(v1::REASON_NO_SPACE, failed.message());
      }
      return loop->Explain(failed);
    }
  }
}

absl::StatusOr<ChunkWriteResult> DraftWriter::TryChunk(
    const Job& job, const v1::ChunkPlacement& placement,
    const std::vector<v1::ReplicaLocation>& chain, bool leave_if_silent,
    absl::Status* source_status) {
  uint64_t given = 0;
  const auto give = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    const size_t wanted = std::min<uint64_t>(bytes, job.length_bytes - given);
    RETURN_IF_ERROR(*source_status = ReadJob(job, given, out, wanted));
    given += wanted;
    Progressed(wanted);
    return wanted;
  };
  ChunkWriteRequest request;
  request.handle = ChunkHandle(placement.handle());
  request.chain = chain;
  request.length_hint_bytes = job.length_bytes;
  request.timeout = kChunkTimeout;
  request.leave_if_silent = leave_if_silent;
  request.may_batch = true;
  if (job.buffer != nullptr && job.length_bytes <= kUncancellableBytesMax)
    request.data = job.buffer->memory();
  auto result = job.copy.sources().empty() ? transport_.WriteChunk(request, give)
                                           : transport_.CopyChunk(request, job.copy);
  Progressed((result.ok() ? job.length_bytes : 0) - given);
  if (result.ok() && job.crc32c.value_or(result->crc32c) != result->crc32c) {
    *source_status = MakeError(v1::REASON_CHECKSUM_MISMATCH,
                               "what was read does not have its checksum; nothing was stored");
  }
  if (result.ok() && result->length_bytes != job.length_bytes) {
    return absl::InternalError("a chunk was stored with another length");
  }
  return result;
}

v1::SealChunksRequest DraftWriter::MakeSeal() const {
  v1::SealChunksRequest request;
  request.set_draft_id(draft_id_);
  if (began_with_spare_) {
    request.mutable_binding()->set_key(key_);
    request.mutable_binding()->set_wanted_replicas(put_.replicas);
    request.mutable_binding()->set_storage_class(StorageClassOfWrite(put_));
  }
  return request;
}

absl::Status DraftWriter::Bind() {
  if (!unbound_) return absl::OkStatus();
  RETURN_IF_ERROR(metadata_.Mutate<v1::SealChunksResponse>(MakeSeal(), Control()).status());
  unbound_ = false;
  return absl::OkStatus();
}

bool DraftWriter::OnWritten(absl::Span<const Written> chunks) {
  absl::MutexLock lock(&mu_);
  bool rewritten = false;
  for (const auto& [job, placement, chain, result] : chunks) {
    if (done_.size() <= job.position) {
      done_.resize(job.position + 1);
    }
    rewritten = done_[job.position].length_bytes != 0;
    done_[job.position] = job.content.has_value()
                              ? Done{job.content->length_bytes(), Crc32c{job.content->crc32c()}}
                              : Done{result.length_bytes, result.crc32c};
    if (!rewritten) ++written_count_;
    if (job.is_last) chunk_count_ = job.position + 1;
  }
  return part_.upload_id == 0 && written_count_ == chunk_count_ &&
         (chunk_count_ == chunks.size() || (began_with_spare_ && !rewritten));
}

absl::Status DraftWriter::Seal(absl::Span<const Written> chunks) {
  v1::SealChunksRequest request = MakeSeal();
  for (const auto& [job, placement, chain, result] : chunks) {
    v1::SealedChunk& sealed = *request.add_chunks();
    sealed.set_handle(placement.handle());
    sealed.set_position(job.position);
    sealed.set_length_bytes(result.length_bytes);
    sealed.set_crc32c(result.crc32c.value);
    if (job.content.has_value()) *sealed.mutable_content() = *job.content;
    for (const v1::ReplicaLocation& server : chain) {
      if (!placement.has_stripe()) sealed.add_server_indexes(server.server_index());
      health_.Works(server.server_id());
    }
    if (placement.has_stripe()) *sealed.mutable_stripe() = placement.stripe();
  }
  RETURN_IF_ERROR(
      OnWritten(chunks)
          ? SealAndCommit(std::move(request))
          : metadata_.Mutate<v1::SealChunksResponse>(std::move(request), Control()).status());
  unbound_ = false;
  TouchDraft();
  absl::MutexLock lock(&mu_);
  for (const auto& [job, placement, chain, result] : chunks) {
    if (job.content.has_value()) Progressed(job.content->length_bytes() - job.length_bytes);
    const uint32_t replicas =
        placement.has_stripe() ? wanted_replicas_ : static_cast<uint32_t>(chain.size());
    least_replicas_ = least_replicas_ == 0 ? replicas : std::min(least_replicas_, replicas);
  }
  return absl::OkStatus();
}

absl::Status DraftWriter::SealAndCommit(v1::SealChunksRequest seal) {
  RETURN_IF_ERROR(source_.CheckUnchanged());
  std::vector<v1::BatchRequest::Operation> both(2);
  *both[0].mutable_seal_chunks() = std::move(seal);
  *both[1].mutable_commit_object() = MakeCommit(Sum());
  if (put_.guard) {
    ASSIGN_OR_RETURN(const uint64_t epoch, put_.guard(0));
    SetWriteEpoch(epoch, *both[1].mutable_commit_object());
  }
  const auto outcomes = metadata_.Batch(std::move(both), CallControl{put_.cancel, {}});
  const absl::Status commit = outcomes[1].status();
  if (commit.ok()) {
    committed_ = outcomes[1]->commit_object();
    return absl::OkStatus();
  }
  if (ReasonOf(commit) != v1::REASON_OUTCOME_UNKNOWN) {
    RETURN_IF_ERROR(outcomes[0].status());
    if (ReasonOf(commit) == v1::REASON_INVALID_ARGUMENT) {
      return absl::OkStatus();  // it came before a seal that was late or tried again
    }
    if (ReasonOf(commit) == v1::REASON_STALE_WRITE_EPOCH) {
      return absl::OkStatus();  // Commit asks the guard again
    }
  }
  committed_ = commit;
  return absl::OkStatus();
}

// --- the end ---------------------------------------------------------------------------------

template <typename Request>
void DraftWriter::Describe(const PutResult& result, Request& request) const {
  request.set_draft_id(draft_id_);
  request.set_size_bytes(result.size_bytes);
  request.set_crc32c(result.crc32c.value);
  request.set_chunk_count(result.chunk_count);
  AddMetadata(put_, request);
}

PutResult DraftWriter::Sum() {
  PutResult result;
  result.wanted_replicas = wanted_replicas_;
  absl::MutexLock lock(&mu_);
  for (const Done& done : done_) {
    CHECK_GT(done.length_bytes, 0u) << " a chunk is missing";
    result.crc32c = ConcatCrc32c(result.crc32c, done.crc32c, done.length_bytes);
    result.size_bytes += done.length_bytes;
  }
  result.chunk_count = done_.size();
  result.least_replicas = least_replicas_;
  return result;
}

absl::StatusOr<PutResult> DraftWriter::Commit() {
  RETURN_IF_ERROR(Bind());
  PutResult result = Sum();
  if (part_.upload_id != 0) {
    v1::FinishPartRequest request;
    Describe(result, request);
    RETURN_IF_ERROR(
        metadata_.Mutate<v1::FinishPartResponse>(std::move(request), Control()).status());
    return result;
  }
  if (!committed_.has_value()) {
    committed_ = MutateGuarded<v1::CommitObjectResponse>(metadata_, put_.guard, MakeCommit(result),
                                                         Control());
  }
  RETURN_IF_ERROR(committed_->status());
  result.generation = (*committed_)->generation();
  result.version_id = (*committed_)->version_id();
  return result;
}

v1::CommitObjectRequest DraftWriter::MakeCommit(const PutResult& sum) const {
  v1::CommitObjectRequest request;
  Describe(sum, request);
  request.set_key(key_);
  AddPrecondition(put_, request);
  return request;
}

void DraftWriter::Abort() {
  v1::AbortWriteRequest request;
  request.set_draft_id(draft_id_);
  // Best effort: an error was met already, and the draft expires by itself.
  metadata_.Mutate<v1::AbortWriteResponse>(std::move(request), CallControl{nullptr, kAbortLimits})
      .status()
      .IgnoreError();
}

// How a DraftWriter cuts its source into chunks.

uint64_t DraftWriter::ChunkBytes() const {
  if (source_.rereadable()) {
    return source_.in_chunks() != nullptr ? source_.in_chunks()->chunk_bytes()
                                          : options_.chunk_bytes;
  }
  // Chunks of a stream are held until they are stored, so they are shorter: as long as its size, where that is known,
  // needs. A part leaves room for all others that there may be.
  const uint64_t chunks_max = kChunksPerObjectMax / (part_.upload_id != 0 ? kUploadPartsMax : 1);
  const uint64_t needed =
      std::min(CeilDiv(source_.size_bytes().value_or(0), chunks_max), kChunkBytesMax);
  const uint64_t bytes =
      std::max(options_.stream_chunk_bytes, CeilDiv(needed, kBlockBytes) * kBlockBytes);
  // Encryption makes round sizes slightly longer, which should not cost a further chunk.
  const uint64_t rest = source_.size_bytes().value_or(0) % bytes;
  const bool absorbs_rest =
      rest > 0 && rest <= kBlockBytes && bytes >= MiB(4) && bytes < kChunkBytesMax;
  return absorbs_rest ? bytes + kBlockBytes : bytes;
}

absl::StatusOr<std::unique_ptr<DraftWriter::Job>> DraftWriter::NextJob(
    std::optional<ChunkBuffer>& buffer, bool extra) {
  if (stop_.cancelled()) {
    return absl::CancelledError("cancelled");
  }
  absl::MutexLock source_lock(&source_mu_);
  auto job = std::make_unique<Job>();
  do {
    *job = {.offset_bytes = next_offset_};
    RETURN_IF_ERROR(source_.rereadable() ? Locate(*job) : ReadStream(buffer, extra, *job));
    if (job->length_bytes == 0) {
      return nullptr;
    }
    next_offset_ += job->length_bytes;
    absl::MutexLock lock(&mu_);
    if (next_position_ == kChunksPerObjectMax) {
      return InvalidArgument(absl::StrCat(
          "more than ", FormatBytes(chunk_bytes_ * kChunksPerObjectMax),
          " from a source of unknown size; store it from a file, or use a larger chunk size"));
    }
    job->position = next_position_++;
  } while (linked_.contains(job->position));
  return job;
}

absl::Status DraftWriter::ReadJob(const Job& job, uint64_t offset, char* out, size_t bytes) {
  if (stop_.cancelled()) {
    return absl::CancelledError("cancelled");
  }
  if (job.buffer != nullptr) {
    return job.buffer->Read(offset, out, bytes);
  }
  ASSIGN_OR_RETURN(const size_t got, source_.ReadAt(job.offset_bytes + offset, out, bytes, stop_));
  if (got < bytes) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the source became shorter while it was being stored: ", *source_.size_bytes(),
        " bytes at first, now ", job.offset_bytes + offset + got, "; nothing was stored"));
  }
  return absl::OkStatus();
}

absl::Status DraftWriter::FetchCopy(Job& job, std::optional<ChunkBuffer>& buffer) {
  if (job.buffer != nullptr || source_.in_chunks() == nullptr) return absl::OkStatus();
  const uint64_t limit = MemoryLimitFor(job.length_bytes);
  buffer.emplace(job.length_bytes,
                 transfer_ != nullptr ? limit : std::min(limit, kCopyMemoryBytesMax));
  uint64_t offset = 0;
  const auto read = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    RETURN_IF_ERROR(ReadJob(job, std::exchange(offset, offset + bytes), out, bytes));
    return bytes;
  };
  RETURN_IF_ERROR(buffer->Fill(read).status());
  job.buffer = &*buffer;
  if (!job.crc32c.has_value()) job.crc32c = buffer->crc32c();
  return absl::OkStatus();
}

absl::Status DraftWriter::Locate(Job& job) {
  const uint64_t size = *source_.size_bytes();
  job.length_bytes = std::min(chunk_bytes_, size - job.offset_bytes);
  if (job.length_bytes > 0 && source_.in_chunks() != nullptr) {
    ASSIGN_OR_RETURN(job.copy, source_.in_chunks()->PlanCopy(job.offset_bytes));
    job.length_bytes = job.copy.length_bytes();
    if (job.copy.has_crc32c()) {
      job.crc32c = Crc32c{job.copy.crc32c()};
    }
  }
  job.is_last = job.offset_bytes + job.length_bytes == size;
  return absl::OkStatus();
}

uint64_t DraftWriter::MemoryLimitFor(uint64_t bytes) const {
  if (options_.stream_memory_bytes == UINT64_MAX) return UINT64_MAX;
  const MemoryBudget budget = ProcessMemoryBudget();
  const bool disk_stalls =
      WriteMemory::abandoned_bytes() > std::max(budget.pipeline_bytes / 2, MiB(16));
  return disk_stalls || bytes > PlanTransferShape(budget).memory_chunk_bytes_max
             ? 0
             : options_.stream_memory_bytes;
}

absl::Status DraftWriter::ReadStream(std::optional<ChunkBuffer>& buffer, bool extra, Job& job) {
  if (stream_ended_) {
    return absl::OkStatus();
  }
  // Memory may have become free, or a stalled disk may still hold that of the previous chunk.
  if (!buffer.has_value() || !buffer->reuses_memory()) {
    // One byte more than there should be shows the end.
    const uint64_t all =
        std::max<uint64_t>(source_.size_bytes().value_or(chunk_bytes_), head_.size()) + 1;
    const uint64_t capacity = std::min(chunk_bytes_, all);
    const uint64_t limit = MemoryLimitFor(capacity);
    if (!extra) {
      buffer.emplace(capacity, limit);
    } else if (StreamMemory memory;
               memory.TryTakeExtra(capacity, std::min(limit, MemoryForExtraWorkers()))) {
      buffer.emplace(capacity, std::move(memory));
    } else {
      return absl::OkStatus();  // the other workers continue
    }
  }
  uint64_t offset = job.offset_bytes;
  const auto read = [&](char* out, size_t bytes) -> absl::StatusOr<size_t> {
    source_mu_.AssertHeld();
    size_t got = head_.copy(out, bytes);
    head_.erase(0, got);
    if (got < bytes) {
      ASSIGN_OR_RETURN(const size_t more,
                       source_.ReadAt(offset + got, out + got, bytes - got, stop_));
      got += more;
    }
    stream_ended_ = got < bytes;
    offset += got;
    return got;
  };
  ASSIGN_OR_RETURN(job.length_bytes, buffer->Fill(read, transfer_));
  if (began_with_spare_ && !stream_ended_ && offset == source_.size_bytes()) {
    // Finding the end now lets the last seal carry the commit.
    char beyond = 0;
    absl::Status status;
    const auto find_end = [&] { status = read(&beyond, 1).status(); };
    transfer_ == nullptr ? find_end() : transfer_->WhileExchanging([] { return false; }, find_end);
    RETURN_IF_ERROR(status);
  }
  if (offset > source_.size_bytes().value_or(offset)) {
    RETURN_IF_ERROR(source_.CheckUnchanged());  // it may know why
    return absl::FailedPreconditionError(
        "the source grew while it was being stored; nothing was stored");
  }
  job.buffer = &*buffer;
  job.crc32c = buffer->crc32c();
  job.is_last = stream_ended_;
  return absl::OkStatus();
}

}  // namespace ballast::client
