// SPDX-License-Identifier: Apache-2.0
// How a ChunkReader reads a compressed chunk.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/object/chunk_reader.h"
#include "common/base/status_macros.h"
#include "common/types/compressed_chunk.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

// Collects one range of a chunk from deliveries, which are in order but may go back to replace wrong bytes.
class StoredRange {
 public:
  void Reset(uint64_t begin, uint64_t bytes) {
    begin_ = begin;
    end_ = begin + bytes;
    collected_.clear();
  }

  // The whole range, if these bytes complete it. Valid as long as they are, and until the next call.
  std::optional<absl::string_view> Take(uint64_t offset, absl::string_view bytes) {
    const uint64_t from = std::max(offset, begin_);
    const uint64_t to = std::min(offset + bytes.size(), end_);
    if (from >= to || from > begin_ + collected_.size()) return std::nullopt;
    bytes = bytes.substr(from - offset, to - from);
    if (from == begin_ && to == end_) return bytes;
    collected_.resize(from - begin_);
    collected_.reserve(end_ - begin_);
    collected_.append(bytes.data(), bytes.size());
    return to == end_ ? std::optional<absl::string_view>(collected_) : std::nullopt;
  }

 private:
  uint64_t begin_ = 0;
  uint64_t end_ = 0;
  std::string collected_;
};

}  // namespace

// One round over a compressed chunk. Each frame is decompressed and verified as soon as it has arrived.
class ChunkReader::CompressedRead {
 public:
  CompressedRead(ChunkReader& reader, const Piece& piece, Leave leave, Rng& rng, Deliver deliver,
                 Attempt& attempt)
      : reader_(reader),
        piece_(piece),
        chunk_{piece.chunk.length_bytes(), Crc32c{piece.chunk.crc32c()},
               piece.chunk.stored().length_bytes(), Crc32c{piece.chunk.stored().crc32c()}},
        leave_(leave),
        rng_(rng),
        deliver_(deliver),
        attempt_(attempt),
        stored_{piece.chunk} {
    stored_.chunk.set_length_bytes(piece.chunk.stored().length_bytes());
    stored_.chunk.set_crc32c(piece.chunk.stored().crc32c());
  }

  void Run() {
    if (!chunk_.valid()) {
      attempt_.fatal = MakeError(v1::REASON_CHECKSUM_MISMATCH,
                                 "a compressed chunk is recorded with impossible lengths");
      return;
    }
    index_ = reader_.health_.frame_indexes().Find(piece_.chunk.handle());
    if (index_ == nullptr || index_->chunk() != chunk_) {
      index_ = nullptr;
      if (chunk_.stored_bytes <= std::clamp(piece_.length(), kSeekWorthBytes, kHeldBytesMax)) {
        return ReadAtOnce();
      }
      if (!ReadIndex()) return;
    }
    ReadFrames();
  }

 private:
  // Reading so much in vain is cheaper than a separate read of the index.
  static constexpr uint64_t kSeekWorthBytes = KiB(256);
  static constexpr uint64_t kHeldBytesMax = MiB(1);

  void ReadAtOnce() {
    const auto memory = std::make_unique_for_overwrite<char[]>(chunk_.stored_bytes);
    stored_.destination = memory.get();
    const auto keep = [&](uint64_t offset, absl::string_view bytes) {
      if (bytes.data() != memory.get() + offset) bytes.copy(memory.get() + offset, bytes.size());
      return absl::OkStatus();
    };
    if (!Fetch(0, chunk_.stored_bytes, keep)) return;
    const absl::string_view bytes(memory.get(), chunk_.stored_bytes);
    ParseIndex(bytes.substr(chunk_.index_offset()));
    if (index_ != nullptr) {
      ExpectNextFrame();
      attempt_.fatal = TakeFrames(0, bytes);
    }
    attempt_.fatal.Update(invalid_);
  }

  bool ReadIndex() {
    range_.Reset(chunk_.index_offset(), chunk_.index_bytes());
    const auto take = [this](uint64_t offset, absl::string_view bytes) {
      if (const auto whole = range_.Take(offset, bytes)) ParseIndex(*whole);
      return absl::OkStatus();
    };
    FetchValid(chunk_.index_offset(), chunk_.stored_bytes, take);
    return index_ != nullptr && attempt_.fatal.ok();
  }

  void ReadFrames() {
    ExpectNextFrame();
    const CompressedFrame last = index_->FrameAt(piece_.end - 1);
    FetchValid(
        frame_.stored_offset, last.stored_offset + last.stored_bytes,
        [this](uint64_t offset, absl::string_view bytes) { return TakeFrames(offset, bytes); });
  }

  // Bytes that pass their block checksums can still be wrong. Only a read of the whole chunk shows
  // which replica or fragment they are from, and replaces them.
  void FetchValid(uint64_t begin, uint64_t end, Deliver take) {
    if (Fetch(begin, end, take) && !invalid_.ok() && Fetch(0, chunk_.stored_bytes, take)) {
      attempt_.fatal = invalid_;
    }
  }

  // `take` gets offsets in the stored chunk. False: attempt_ says why not all of the range came.
  bool Fetch(uint64_t begin, uint64_t end, Deliver take) {
    stored_.begin = begin;
    stored_.end = end;
    Attempt part;
    part.reported.swap(attempt_.reported);
    reader_.TryStored(
        stored_, leave_, rng_,
        [&](uint64_t offset, absl::string_view bytes) { return take(begin + offset, bytes); },
        part);
    part.reported.swap(attempt_.reported);
    attempt_.fatal = part.fatal;
    attempt_.last = part.last;
    attempt_.all_wrong = part.all_wrong;
    attempt_.maybe_bundled |= part.maybe_bundled;
    return part.complete;
  }

  void ParseIndex(absl::string_view bytes) {
    absl::StatusOr<FrameIndex> parsed = FrameIndex::Parse(chunk_, bytes);
    invalid_ = parsed.status();
    if (!parsed.ok()) return;
    index_ = std::make_shared<const FrameIndex>(*std::move(parsed));
    if (!piece_.IsWholeChunk()) {
      reader_.health_.frame_indexes().Add(piece_.chunk.handle(), index_, bytes.size());
    }
  }

  void ExpectNextFrame() {
    frame_ = index_->FrameAt(piece_.begin + attempt_.delivered);
    range_.Reset(frame_.stored_offset, frame_.stored_bytes);
  }

  // After an invalid frame, it ignores all bytes until that frame comes again.
  absl::Status TakeFrames(uint64_t offset, absl::string_view bytes) {
    while (!attempt_.complete) {
      const std::optional<absl::string_view> whole = range_.Take(offset, bytes);
      if (!whole.has_value()) break;
      const uint64_t skipped = piece_.begin + attempt_.delivered - frame_.content_offset;
      const uint64_t wanted =
          std::min(frame_.content_bytes - skipped, piece_.length() - attempt_.delivered);
      const bool all_wanted = wanted == frame_.content_bytes;
      char* const out = all_wanted && piece_.destination != nullptr
                            ? piece_.destination + attempt_.delivered
                            : FrameBuffer();
      invalid_ = DecompressFrame(frame_, *whole, out);
      if (!invalid_.ok()) break;
      const absl::string_view content(out + skipped, wanted);
      RETURN_IF_ERROR(deliver_(attempt_.delivered, content));
      attempt_.crc32c = all_wanted ? ConcatCrc32c(attempt_.crc32c, frame_.content_crc32c, wanted)
                                   : ExtendCrc32c(attempt_.crc32c, content);
      attempt_.delivered += wanted;
      attempt_.complete = attempt_.delivered == piece_.length();
      if (!attempt_.complete) ExpectNextFrame();
    }
    return absl::OkStatus();
  }

  char* FrameBuffer() {
    if (buffer_ == nullptr) {
      buffer_.reset(new char[std::min(kFrameContentBytes, chunk_.content_bytes)]);
    }
    return buffer_.get();
  }

  ChunkReader& reader_;
  const Piece& piece_;
  const CompressedChunk chunk_;
  const Leave leave_;
  Rng& rng_;
  const Deliver deliver_;
  Attempt& attempt_;  // counts content
  Piece stored_;      // of the chunk as its servers know it
  std::shared_ptr<const FrameIndex> index_;
  CompressedFrame frame_;  // the next to deliver
  StoredRange range_;      // of the index, then of frame_
  absl::Status invalid_;   // why the bytes of range_ were refused
  std::unique_ptr<char[]> buffer_;
};

void ChunkReader::TryContent(const Piece& piece, Leave leave, Rng& rng, Deliver deliver,
                             Attempt& attempt) {
  if (!piece.chunk.has_stored()) return TryStored(piece, leave, rng, deliver, attempt);
  CompressedRead(*this, piece, leave, rng, deliver, attempt).Run();
  if (attempt.complete && piece.IsWholeChunk() && attempt.crc32c.value != piece.chunk.crc32c()) {
    attempt = {};  // the frames are verified, so a view delivered the wrong part
    attempt.last = MakeError(v1::REASON_CHECKSUM_MISMATCH, "an assembler returned wrong bytes");
  }
}

}  // namespace ballast::client
