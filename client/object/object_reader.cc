// SPDX-License-Identifier: Apache-2.0
#include "client/object/object_reader.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/object/chunk_pages.h"
#include "client/object/transfer_memory.h"
#include "common/base/status_macros.h"
#include "common/env/memory_budget.h"
#include "common/env/optional_thread.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

// One Get of an object with chunks: workers fetch pieces, in any order into an unordered sink, or
// into buffers that the calling thread hands to an ordered one.
//
// After TransferMemory::Release it holds one piece at a time, of the usual length.
//
// Lock order: plan_mu_, then mu_.
class RangeReader {
 public:
  RangeReader(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
              const ClientOptions& options, const v1::GetObjectResponse& object, uint64_t begin,
              uint64_t end, Sink& sink, const GetOptions& get)
      : shape_(sink.unordered()
                   ? ReadShape{kChunkBytesMax,
                               static_cast<uint64_t>(std::max(options.gets_in_flight, 1))}
                   : ChooseOrderedShape(options, transport, object, end - begin, memory_)),
        usual_piece_bytes_(options.ordered_piece_bytes),
        sink_(sink),
        get_(get),
        end_(end),
        pages_(metadata, object, CallControl{&stop_, {}}, end),
        read_ahead_(pages_, end),
        reader_(metadata, transport, health, options, get.replica_choice, pages_, stop_,
                &read_ahead_),
        begin_(begin),
        next_(begin) {}

  absl::Status Run() {
    const Cancellation::Hook hook(get_.cancel, [this] { stop_.Cancel(); });
    RETURN_IF_ERROR(pages_.Check());
    RETURN_IF_ERROR(pages_.Holding(begin_).status());  // the first page may be for another range
    std::vector<std::thread> threads;
    const uint64_t pieces = pages_.CountPieces(begin_, end_, PieceBytes());
    const uint64_t count = std::min(pieces, shape_.in_flight);
    while (count > 1 && threads.size() < count &&
           TryStartThread(threads, [this] { WorkerMain(); })) {
    }
    const bool works_itself = threads.empty() && count > 0;
    {
      absl::MutexLock lock(&mu_);
      workers_ += works_itself ? 1 : static_cast<int>(threads.size());  // some may have ended
    }
    if (!sink_.unordered()) {
      DeliverInOrder(/*fetches=*/works_itself);
    } else if (works_itself) {
      WorkerMain();
    }
    for (std::thread& thread : threads) {
      thread.join();
    }
    absl::MutexLock lock(&mu_);
    return failure_;
  }

 private:
  struct Buffer {
    std::unique_ptr<char[]> bytes;  // null: dropped, and to be read again
    uint64_t length = 0;
    Piece piece;
    Crc32c crc32c;
  };

  uint64_t PieceBytes() const { return released_ ? usual_piece_bytes_ : shape_.piece_bytes; }

  // The next piece in order and its number; false at the end or after a failure.
  absl::StatusOr<bool> NextPiece(Piece* piece, uint64_t* index) {
    absl::MutexLock plan_lock(&plan_mu_);
    if (next_ >= end_ || stop_.cancelled()) {
      return false;
    }
    *index = next_index_;
    if (!sink_.unordered() && !WaitForRoom(*index)) {
      return false;
    }
    ASSIGN_OR_RETURN(piece->chunk, pages_.Holding(next_));
    read_ahead_.MoveTo(next_);
    piece->begin = next_ - piece->chunk.offset_bytes();
    // Pieces end at multiples of their size in the chunk, so that they are whole blocks.
    const uint64_t piece_bytes = PieceBytes();
    const uint64_t boundary = (piece->begin / piece_bytes + 1) * piece_bytes;
    piece->end = std::min(
        {boundary, uint64_t{piece->chunk.length_bytes()}, end_ - piece->chunk.offset_bytes()});
    piece->out_offset = next_ - begin_;
    next_ += piece->length();
    ++next_index_;
    return true;
  }

  // Ordered sinks: at most gets_in_flight + 1 pieces exist at once. False: stopped.
  bool WaitForRoom(uint64_t index) {
    absl::MutexLock lock(&mu_);
    const uint64_t window = shape_.in_flight + 1;
    const auto room = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return !failure_.ok() || index < next_delivery_ + (released_ ? 1 : window);
    };
    mu_.Await(absl::Condition(&room));
    return failure_.ok();
  }

  // False: there is no more, or the Get has failed.
  bool FetchNext() {
    Piece piece;
    uint64_t index = 0;
    const auto more = NextPiece(&piece, &index);
    absl::Status status = more.status();
    if (more.value_or(false)) {
      status = sink_.unordered() ? ReadIntoSink(piece) : ReadIntoBuffer(std::move(piece), index);
    } else if (status.ok() && stop_.cancelled()) {
      status = absl::CancelledError("cancelled");
    }
    if (!status.ok()) {
      Fail(status);
    }
    return status.ok() && *more;
  }

  void WorkerMain() {
    LimitThreadCache();
    while (FetchNext()) {
    }
    absl::MutexLock lock(&mu_);
    --workers_;
  }

  absl::Status ReadIntoSink(const Piece& piece) {
    uint64_t counted = 0;
    return reader_
        .Read(piece,
              [&](uint64_t offset, absl::string_view bytes) {
                if (offset < counted) {
                  Progressed(offset - counted);  // delivered anew; wraps on purpose
                }
                counted = offset + bytes.size();
                Progressed(bytes.size());
                return sink_.WriteAt(piece.out_offset + offset, bytes);
              })
        .status();
  }

  absl::Status ReadIntoBuffer(Piece piece, uint64_t index) {
    Buffer buffer = TakeBuffer(piece.length());
    piece.destination = buffer.bytes.get();
    ASSIGN_OR_RETURN(buffer.crc32c, reader_.Read(piece, DeliverTo(piece.destination)));
    buffer.piece = std::move(piece);
    absl::MutexLock lock(&mu_);
    if (released_ && index > next_delivery_) buffer.bytes.reset();
    ready_[index] = std::move(buffer);
    return absl::OkStatus();
  }

  Buffer TakeBuffer(uint64_t length) {
    Buffer buffer;
    {
      absl::MutexLock lock(&mu_);
      if (!spare_.empty()) {
        buffer.bytes = std::move(spare_.back());
        spare_.pop_back();
      }
    }
    if (buffer.bytes == nullptr) {
      buffer.bytes.reset(
          new char[released_ ? length : std::min(shape_.piece_bytes, end_ - begin_)]);
    }
    buffer.length = length;
    return buffer;
  }

  // `fetches`: there are no workers.
  void DeliverInOrder(bool fetches) {
    Crc32c chunk_crc;
    bool from_start = false;  // chunk_crc covers the chunk from its first byte
    for (uint64_t offset = begin_; offset < end_;) {
      if (fetches && !FetchNext()) {
        return;
      }
      Buffer buffer;
      {
        absl::MutexLock lock(&mu_);
        const auto ready = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
          return !failure_.ok() || ready_.contains(next_delivery_) || workers_ == 0;
        };
        mu_.Await(absl::Condition(&ready));
        const auto it = ready_.find(next_delivery_);
        if (!failure_.ok() || it == ready_.end()) {
          return;
        }
        buffer = std::move(it->second);
        ready_.erase(it);
      }
      if (buffer.piece.begin == 0) {
        chunk_crc = Crc32c();
        from_start = true;
      }
      chunk_crc = ConcatCrc32c(chunk_crc, buffer.crc32c, buffer.length);
      if (from_start && buffer.piece.end == buffer.piece.chunk.length_bytes() &&
          chunk_crc.value != buffer.piece.chunk.crc32c()) {
        // Its last piece at least is withheld.
        return Fail(MakeError(
            v1::REASON_CHECKSUM_MISMATCH,
            absl::StrCat(
                "chunk ", ChunkHandle(buffer.piece.chunk.handle()).ToString(),
                " does not have its checksum; read into a file, which tries all replicas")));
      }
      const absl::Status written =
          transfer_ != nullptr
              ? DeliverReleasably(buffer)
              : sink_.WriteAt(buffer.piece.out_offset, {buffer.bytes.get(), buffer.length});
      if (!written.ok()) {
        return Fail(written);
      }
      Progressed(buffer.length);
      offset += buffer.length;
      absl::MutexLock lock(&mu_);
      if (!released_) spare_.push_back(std::move(buffer.bytes));
      ++next_delivery_;
    }
  }

  absl::Status DeliverReleasably(Buffer& buffer) {
    if (buffer.bytes == nullptr) return DeliverAgain(buffer, 0, Crc32c());
    char* const bytes = buffer.bytes.get();
    for (uint64_t at = 0; at < buffer.length; at += step_bytes_) {
      const absl::string_view step(bytes + at, std::min(step_bytes_, buffer.length - at));
      std::optional<Crc32c> delivered;  // with this step; set by a release
      const auto release = [&] {
        delivered = ComputeCrc32c({bytes, at + step.size()});
        DiscardPagesAround({bytes, buffer.length}, {step.data(), step.size()});
        DropOtherBuffers();
        return true;
      };
      absl::Status written;
      transfer_->WhileExchanging(
          release, [&] { written = sink_.WriteAt(buffer.piece.out_offset + at, step); });
      RETURN_IF_ERROR(written);
      if (delivered.has_value()) {
        buffer.bytes.reset();
        return DeliverAgain(buffer, at + step.size(), *delivered);
      }
    }
    return absl::OkStatus();
  }

  void DropOtherBuffers() {
    absl::MutexLock lock(&mu_);
    released_ = true;
    spare_.clear();
    for (auto& [index, buffer] : ready_) buffer.bytes.reset();
    memory_.Return();
  }

  // Reads and delivers a dropped piece step by step from `at`. `crc32c` covers what came before.
  absl::Status DeliverAgain(const Buffer& dropped, uint64_t at, Crc32c crc32c) {
    const auto bytes = std::make_unique_for_overwrite<char[]>(step_bytes_);
    for (Piece step = dropped.piece; at < dropped.length; at += step.length()) {
      step.begin = dropped.piece.begin + at;
      step.end = std::min(step.begin + step_bytes_, dropped.piece.end);
      step.destination = bytes.get();
      ASSIGN_OR_RETURN(const Crc32c of_step, reader_.Read(step, DeliverTo(bytes.get())));
      crc32c = ConcatCrc32c(crc32c, of_step, step.length());
      // The chunk's checksum was computed from the first read.
      if (step.end == dropped.piece.end && crc32c != dropped.crc32c) {
        return MakeError(v1::REASON_CHECKSUM_MISMATCH,
                         absl::StrCat("two reads of chunk ",
                                      ChunkHandle(step.chunk.handle()).ToString(), " differ"));
      }
      RETURN_IF_ERROR(sink_.WriteAt(dropped.piece.out_offset + at, {bytes.get(), step.length()}));
    }
    return absl::OkStatus();
  }

  void Progressed(uint64_t bytes) {
    if (get_.progress != nullptr) {
      get_.progress->bytes_done += bytes;
    }
  }

  void Fail(const absl::Status& status) {
    {
      absl::MutexLock lock(&mu_);
      failure_.Update(status);
    }
    stop_.Cancel();
  }

  StreamMemory memory_;
  const ReadShape shape_;
  const uint64_t usual_piece_bytes_;
  const uint64_t step_bytes_ = PlanTransferShape(ProcessMemoryBudget()).step_bytes;
  TransferMemory* const transfer_ = TransferMemory::Current();  // may be null
  std::atomic<bool> released_{false};                           // written under mu_
  Sink& sink_;
  const GetOptions& get_;
  const uint64_t end_;  // of the range, in the object

  Cancellation stop_;  // the caller's cancellation, or the first failure
  ChunkPages pages_;
  ReadAhead read_ahead_;
  ChunkReader reader_;

  absl::Mutex plan_mu_;  // held while a page of the chunk list is fetched
  const uint64_t begin_;
  uint64_t next_ ABSL_GUARDED_BY(plan_mu_);
  uint64_t next_index_ ABSL_GUARDED_BY(plan_mu_) = 0;

  absl::Mutex mu_;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
  int workers_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t next_delivery_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, Buffer> ready_ ABSL_GUARDED_BY(mu_);
  std::vector<std::unique_ptr<char[]>> spare_ ABSL_GUARDED_BY(mu_);
};

absl::StatusOr<uint64_t> EndOf(ByteRange range, const std::string& key, uint64_t size) {
  const uint64_t begin = range.offset_bytes;
  if (begin > 0 && begin >= size) {
    return MakeError(v1::REASON_OUT_OF_RANGE,
                     absl::StrCat("the range begins at byte ", begin, ", '", key, "' has ", size));
  }
  return begin + std::min(range.length_bytes.value_or(size), size - begin);
}

absl::Status CheckInline(const v1::GetObjectResponse& object) {
  const std::string& value = object.inline_data();
  if (value.size() != object.object().size_bytes() ||
      ComputeCrc32c(value).value != object.object().crc32c()) {
    return MakeError(v1::REASON_CHECKSUM_MISMATCH, "the value does not have its checksum");
  }
  return absl::OkStatus();
}

absl::Status DeliverInline(const v1::GetObjectResponse& object, uint64_t begin, uint64_t end,
                           Sink& sink, const GetOptions& get) {
  RETURN_IF_ERROR(CheckInline(object));
  if (begin < end) {
    RETURN_IF_ERROR(
        sink.WriteAt(0, absl::string_view(object.inline_data()).substr(begin, end - begin)));
  }
  if (get.progress != nullptr) {
    get.progress->bytes_done = end - begin;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<GetResult> ObjectReader::Get(const std::string& key, Sink& sink,
                                            const GetOptions& get) {
  ASSIGN_OR_RETURN(
      const auto object,
      metadata_.GetStoredLayout(key, get.version_id, CallControl{get.cancel, {}}, get.offset_bytes,
                                get.as_of, get.length_bytes.value_or(0)));
  const uint64_t size = object.object().size_bytes();
  ByteRange range{.offset_bytes = get.offset_bytes, .length_bytes = get.length_bytes};
  if (get.choose_range) {
    ASSIGN_OR_RETURN(range, get.choose_range(object.object()));
  }
  const uint64_t begin = range.offset_bytes;
  ASSIGN_OR_RETURN(const uint64_t end, EndOf(range, key, size));
  if (get.progress != nullptr) {
    get.progress->bytes_total = end - begin;
  }
  if (object.object().is_inline()) {
    RETURN_IF_ERROR(DeliverInline(object, begin, end, sink, get));
  } else if (begin < end) {
    RangeReader reader(metadata_, transport_, health_, options_, object, begin, end, sink, get);
    RETURN_IF_ERROR(reader.Run());
  }
  RETURN_IF_ERROR(sink.Finish());
  return GetResult{.object = object.object(), .delivered_bytes = end - begin};
}

absl::StatusOr<std::unique_ptr<Source>> ObjectReader::OpenSource(const v1::ObjectInfo& object,
                                                                 ByteRange range,
                                                                 Cancellation* cancel) {
  ASSIGN_OR_RETURN(
      auto found,
      metadata_.GetStoredLayout(object.key(), object.version_id(), CallControl{cancel, {}},
                                range.offset_bytes, std::nullopt, range.length_bytes.value_or(0)));
  if (found.object().generation() != object.generation()) {
    return MakeError(v1::REASON_GENERATION_GONE,
                     absl::StrCat("'", object.key(), "' was replaced while it was being copied"));
  }
  if (found.object().is_inline()) {
    RETURN_IF_ERROR(CheckInline(found));
  }
  ASSIGN_OR_RETURN(const uint64_t end, EndOf(range, object.key(), found.object().size_bytes()));
  auto source = std::make_unique<ObjectSource>(metadata_, transport_, health_, options_,
                                               std::move(found), range.offset_bytes, end, cancel);
  RETURN_IF_ERROR(source->Check());
  return source;
}

absl::StatusOr<CopyResult> ObjectCopier::Copy(const std::string& source, const std::string& target,
                                              const CopyOptions& copy, uint64_t inline_bytes) {
  constexpr int kTriesMax = 3;
  if (source == target) {
    return InvalidArgument(absl::StrCat("'", source, "' cannot be copied onto itself"));
  }
  for (int tries = 1;; ++tries) {
    ASSIGN_OR_RETURN(const auto stat, metadata_.Stat(source, CallControl{copy.cancel, {}}));
    auto result = TryCopy(stat.object(), target, copy, inline_bytes);
    if (ReasonOf(result.status()) != v1::REASON_GENERATION_GONE || tries == kTriesMax) {
      return result;
    }
    if (copy.progress != nullptr) {
      copy.progress->bytes_done = 0;
    }
  }
}

absl::StatusOr<CopyResult> ObjectCopier::TryCopy(const v1::ObjectInfo& object,
                                                 const std::string& target, const CopyOptions& copy,
                                                 uint64_t inline_bytes) {
  PutOptions put;
  put.replicas = copy.replicas;
  put.if_generation_match = copy.if_generation_match;
  for (const v1::UserMetadata& entry : object.metadata()) {
    put.metadata.emplace_back(entry.name(), entry.value());
  }
  put.cancel = copy.cancel;
  put.progress = copy.progress;
  CopyResult result;
  result.source_generation = object.generation();
  ASSIGN_OR_RETURN(const auto reading, reader_.OpenSource(object, {}, copy.cancel));
  ASSIGN_OR_RETURN(result.put, writer_.Put(target, *reading, put, inline_bytes));
  return result;
}

ObjectSource::ObjectSource(MetadataClient& metadata, ChunkTransport& transport,
                           ServerHealth& health, const ClientOptions& options,
                           v1::GetObjectResponse object, uint64_t begin, uint64_t end,
                           Cancellation* cancel)
    : object_(std::move(object)),
      begin_(begin),
      end_(end),
      hook_(cancel, [this] { stop_.Cancel(); }),
      pages_(metadata, object_, CallControl{&stop_, {}}),
      reader_(metadata, transport, health, options, ReplicaChoice::kPreferred, pages_, stop_) {}

uint64_t ObjectSource::chunk_bytes() const {
  uint64_t longest = kBlockBytes;
  for (const v1::ChunkInfo& chunk : object_.chunks()) {
    longest = std::max<uint64_t>(longest, chunk.length_bytes());
  }
  return longest;
}

absl::StatusOr<Piece> ObjectSource::PieceAt(uint64_t offset, uint64_t bytes_max) {
  Piece piece;
  ASSIGN_OR_RETURN(piece.chunk, pages_.Holding(begin_ + offset));
  piece.begin = begin_ + offset - piece.chunk.offset_bytes();
  piece.end = std::min({uint64_t{piece.chunk.length_bytes()}, end_ - piece.chunk.offset_bytes(),
                        piece.begin + bytes_max});
  return piece;
}

absl::StatusOr<size_t> ObjectSource::ReadAt(uint64_t offset, char* out, size_t bytes,
                                            const Cancellation& stop) {
  offset = std::min(offset, end_ - begin_);
  bytes = std::min<uint64_t>(bytes, end_ - begin_ - offset);
  if (in_chunks() == nullptr) {
    return object_.inline_data().copy(out, bytes, begin_ + offset);
  }
  for (size_t done = 0; done < bytes;) {
    if (stop.cancelled()) {
      return absl::CancelledError("cancelled");
    }
    ASSIGN_OR_RETURN(const Piece piece, PieceAt(offset + done, bytes - done));
    RETURN_IF_ERROR(reader_.Read(piece, DeliverTo(out + done)).status());
    done += piece.length();
  }
  return bytes;
}

absl::StatusOr<v1::CopyChunkRequest> ObjectSource::PlanCopy(uint64_t offset) {
  ASSIGN_OR_RETURN(Piece piece, PieceAt(offset, kChunkBytesMax));
  v1::CopyChunkRequest copy;
  const uint64_t blocks_end =
      piece.end == piece.chunk.length_bytes() ? piece.end : piece.end / kBlockBytes * kBlockBytes;
  if (piece.begin % kBlockBytes == 0 && blocks_end > piece.begin) {
    piece.end = blocks_end;
    const auto& replicas = piece.chunk.replicas();
    const int count = piece.chunk.has_stored() ? 0 : std::min<int>(replicas.size(), kReplicasMax);
    copy.mutable_sources()->Add(replicas.begin(), replicas.begin() + count);
  } else {
    piece.end = std::min(piece.end, (piece.begin / kBlockBytes + 1) * kBlockBytes);
  }
  copy.set_source_handle(piece.chunk.handle());
  copy.set_offset_bytes(static_cast<uint32_t>(piece.begin));
  copy.set_length_bytes(static_cast<uint32_t>(piece.length()));
  if (piece.IsWholeChunk()) {
    copy.set_crc32c(piece.chunk.crc32c());
  }
  return copy;
}

}  // namespace ballast::client
