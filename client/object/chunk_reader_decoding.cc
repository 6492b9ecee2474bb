// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/object/chunk_reader.h"
#include "client/object/transfer_memory.h"
#include "common/base/reed_solomon.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/compressed_chunk.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"

namespace ballast::client {

// How a ChunkReader reads a compressed chunk.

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
    if (!Fetch(0, chunk_.stored_bytes, DeliverTo(memory.get()))) return;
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

// How a ChunkReader reads an erasure-coded chunk.

// One round over a stripe, in which a fragment that has failed is not tried again.
class ChunkReader::StripeRead {
 public:
  StripeRead(ChunkReader& reader, const v1::Stripe& stripe, Leave leave, Rng& rng)
      : reader_(reader),
        stripe_(stripe),
        geometry_(GeometryOf(stripe)),
        leave_(leave),
        rng_(rng),
        sets_(geometry_.profile.data) {
    for (uint32_t i = 0; i < geometry_.profile.fragments(); ++i) {
      if (!Replicas(i).empty()) usable_.push_back(i);
    }
    all_wrong_ = usable_.size() >= geometry_.profile.data;
  }

  // Delivers the extent, with offsets from its start.
  Attempt Read(const StripeGeometry::Extent& extent, char* destination, Deliver deliver) {
    const Piece piece = PieceOf(extent, destination);
    Attempt attempt;
    const bool decodes_first =
        absl::c_linear_search(usable_, extent.index) && FailedLately(extent.index);
    if (decodes_first) Decode(extent.index, piece, deliver, attempt);
    if (!Ended(attempt)) Fetch(extent.index, piece, deliver, attempt);
    if (!Ended(attempt) && !decodes_first) Decode(extent.index, piece, deliver, attempt);
    return attempt;
  }

  // Reads a whole chunk that lacks data fragments into `out`, reading each of k fragments once. False if that
  // is not the case or does not work; `fatal` is then an error that ends the piece, if there is one.
  bool ReadWhole(char* out, absl::Status& fatal) {
    const ErasureProfile profile = geometry_.profile;
    const uint64_t piece = geometry_.piece_bytes();
    std::vector<uint32_t> indexes = Candidates();
    if (indexes.size() < profile.data) return false;
    indexes.resize(profile.data);
    std::vector<uint32_t> missing;
    for (uint32_t i = 0; i < profile.data; ++i) {
      if (!absl::c_linear_search(indexes, i)) missing.push_back(i);
    }
    if (missing.empty()) return false;

    // Parity, and a last data fragment that needs padding, do not fit into `out`.
    const uint32_t last = profile.data - 1;
    const uint64_t last_bytes = geometry_.FragmentBytes(last);
    const std::unique_ptr<char[]> aside(
        new char[(missing.size() + (last_bytes < piece ? 1 : 0)) * piece]);
    char* const last_data =
        last_bytes < piece ? aside.get() + missing.size() * piece : out + last * piece;
    std::memset(last_data + last_bytes, 0, piece - last_bytes);
    const auto data = [&](uint32_t i) { return i == last ? last_data : out + i * piece; };
    std::vector<const char*> inputs;
    char* parity = aside.get();
    for (const uint32_t index : indexes) {
      char* const input =
          index < profile.data ? data(index) : std::exchange(parity, parity + piece);
      if (!FetchInto({index, 0, geometry_.FragmentBytes(index)}, input, fatal)) return false;
      inputs.push_back(input);
    }
    const ReedSolomon decoder(indexes, missing);
    std::vector<char*> outputs(missing.size());
    absl::c_transform(missing, outputs.begin(), data);
    std::vector<Crc32c> checksums(missing.size());
    for (uint64_t offset = 0; offset < piece; offset += kCachedStepBytes) {
      const uint64_t bytes = std::min(kCachedStepBytes, piece - offset);
      decoder.Apply(inputs, outputs, bytes);
      for (const char*& input : inputs) input += bytes;
      for (size_t i = 0; i < missing.size(); ++i) {
        checksums[i] = ExtendCrc32c(checksums[i],
                                    {outputs[i], geometry_.StoredBytes(missing[i], offset, bytes)});
        outputs[i] += bytes;
      }
    }
    if (last_bytes < piece) std::memcpy(out + last * piece, last_data, last_bytes);
    return absl::c_equal(missing, checksums, [&](uint32_t index, Crc32c crc32c) {
      return crc32c.value == stripe_.fragments(static_cast<int>(index)).crc32c();
    });
  }

  bool all_wrong() const { return all_wrong_; }
  absl::Status Failure(ChunkHandle chunk) const {
    const std::string count =
        absl::StrCat("only ", usable_.size(), " of ", geometry_.profile.fragments(),
                     " fragments can be read, and ", geometry_.profile.data, " are needed");
    const bool too_few = usable_.size() < geometry_.profile.data;
    return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                     absl::StrCat("chunk ", chunk.ToString(), ": ", too_few ? count : "",
                                  too_few && !last_.ok() ? "; " : "", last_.message()));
  }

 private:
  // What is decoded in one step is still in the processor's cache when it is checked.
  static constexpr uint64_t kCachedStepBytes = KiB(64);

  static bool Ended(const Attempt& attempt) { return attempt.complete || !attempt.fatal.ok(); }

  const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& Replicas(uint32_t index) const {
    return stripe_.fragments(static_cast<int>(index)).replicas();
  }

  bool FailedLately(uint32_t index) const { return reader_.AllFailedLately(Replicas(index)); }

  Piece PieceOf(const StripeGeometry::Extent& extent, char* destination) const {
    const v1::Stripe::Fragment& fragment = stripe_.fragments(static_cast<int>(extent.index));
    Piece piece{{}, extent.offset, extent.offset + extent.bytes, 0, destination};
    piece.chunk.set_handle(fragment.handle());
    piece.chunk.set_length_bytes(static_cast<uint32_t>(geometry_.FragmentBytes(extent.index)));
    piece.chunk.set_crc32c(fragment.crc32c());
    *piece.chunk.mutable_replicas() = fragment.replicas();
    return piece;
  }

  void Fetch(uint32_t index, const Piece& piece, Deliver deliver, Attempt& attempt) {
    if (!absl::c_linear_search(usable_, index)) return;
    const bool has_spare = leave_ != Leave::kNone && usable_.size() > geometry_.profile.data;
    reader_.TryReplicas(piece, has_spare ? Leave::kAll : leave_, rng_, deliver, attempt);
    if (Ended(attempt)) return;
    std::erase(usable_, index);
    all_wrong_ &= attempt.all_wrong;
    last_ = attempt.last;
  }

  bool FetchInto(const StripeGeometry::Extent& extent, char* out, absl::Status& fatal) {
    Attempt attempt;
    Fetch(extent.index, PieceOf(extent, out), DeliverTo(out), attempt);
    fatal = attempt.fatal;
    return attempt.complete;
  }

  // The usable fragments, best first.
  std::vector<uint32_t> Candidates() const {
    std::vector<uint32_t> candidates = usable_;
    std::stable_partition(candidates.begin(), candidates.end(),
                          [&](uint32_t i) { return !FailedLately(i); });
    return candidates;
  }

  // Decodes at most one step of a missing fragment. False if one of the inputs failed.
  bool DecodeStep(const StripeGeometry::Extent& missing, const std::vector<uint32_t>& inputs,
                  char* out, absl::Status& fatal) {
    std::vector<const char*> buffers;
    for (const uint32_t index : inputs) {
      char* const input = Buffer(buffers.size());
      const uint64_t stored = geometry_.StoredBytes(index, missing.offset, missing.bytes);
      std::memset(input + stored, 0, missing.bytes - stored);
      if (stored > 0 && !FetchInto({index, missing.offset, stored}, input, fatal)) return false;
      buffers.push_back(input);
    }
    ReedSolomon(inputs, {missing.index}).Apply(buffers, {out}, missing.bytes);
    return true;
  }

  // Whether the whole fragment, decoded from `inputs`, has its checksum. The rest of the piece is left in its
  // destination, if it has one.
  bool Verify(uint32_t index, const std::vector<uint32_t>& inputs, const Piece& piece,
              Attempt& attempt) {
    char* const out = Buffer(inputs.size());
    const uint64_t length = geometry_.FragmentBytes(index);
    Crc32c crc32c;
    for (uint64_t offset = 0; offset < length; offset += StepBytes()) {
      const uint64_t bytes = std::min(StepBytes(), length - offset);
      if (!DecodeStep({index, offset, bytes}, inputs, out, attempt.fatal)) return false;
      crc32c = ExtendCrc32c(crc32c, {out, bytes});
      const uint64_t from = std::max(offset, piece.begin + attempt.delivered);
      const uint64_t to = std::min(offset + bytes, piece.end);
      if (piece.destination != nullptr && from < to) {
        std::memcpy(piece.destination + (from - piece.begin), out + (from - offset), to - from);
      }
    }
    if (crc32c.value == piece.chunk.crc32c()) return true;
    sets_.MarkWrong(inputs);
    last_ =
        MakeError(v1::REASON_CHECKSUM_MISMATCH, "a decoded fragment does not have its checksum");
    const uint32_t parity = *absl::c_max_element(inputs);
    Attempt unreported;
    reader_.Report(PieceOf({parity, 0, 0}, nullptr), Replicas(parity)[0].server_id(), last_,
                   unreported);
    return false;
  }

  static void DeliverNext(absl::string_view bytes, Deliver deliver, Attempt& attempt) {
    attempt.fatal = deliver(attempt.delivered, bytes);
    attempt.crc32c = ExtendCrc32c(attempt.crc32c, bytes);
    attempt.delivered += bytes.size();
  }

  // Ends early if an input fails, or the inputs prove to be wrong.
  void DecodeFrom(uint32_t index, const std::vector<uint32_t>& inputs, const Piece& piece,
                  Deliver deliver, Attempt& attempt) {
    VerifiedDecodes& verified = reader_.health_.decodes();
    if (!verified.Contains(piece.chunk.handle(), sets_.ParityOf(inputs))) {
      if (!Verify(index, inputs, piece, attempt)) return;
      verified.Add(piece.chunk.handle(), sets_.ParityOf(inputs));
      if (piece.destination != nullptr) {
        DeliverNext({piece.destination + attempt.delivered, piece.length() - attempt.delivered},
                    deliver, attempt);
      }
    }
    while (attempt.fatal.ok() && attempt.delivered < piece.length()) {
      const uint64_t offset = piece.begin + attempt.delivered;
      const uint64_t bytes = std::min(StepBytes() - offset % StepBytes(), piece.end - offset);
      char* const out = piece.destination != nullptr ? piece.destination + attempt.delivered
                                                     : Buffer(inputs.size());
      if (!DecodeStep({index, offset, bytes}, inputs, out, attempt.fatal)) return;
      DeliverNext({out, bytes}, deliver, attempt);
    }
    attempt.complete = attempt.fatal.ok();
  }

  void Decode(uint32_t index, const Piece& piece, Deliver deliver, Attempt& attempt) {
    while (geometry_.profile.coded() && !Ended(attempt)) {
      std::vector<uint32_t> candidates = Candidates();
      std::erase(candidates, index);
      const std::vector<uint32_t> inputs = sets_.Next(candidates);
      if (inputs.empty()) return;
      DecodeFrom(index, inputs, piece, deliver, attempt);
    }
  }

  uint64_t StepBytes() const {
    return geometry_.profile.data <= 4 ? step_bytes_max_ : step_bytes_max_ / 2;
  }

  // Buffers 0..k-1 are for inputs, and buffer k for the output.
  char* Buffer(size_t number) {
    if (buffers_ == nullptr) buffers_.reset(new char[(geometry_.profile.data + 1) * StepBytes()]);
    return buffers_.get() + number * StepBytes();
  }

  ChunkReader& reader_;
  const v1::Stripe& stripe_;
  const StripeGeometry geometry_;
  const Leave leave_;
  const uint64_t step_bytes_max_ =
      std::min(MiB(1), 2 * PlanTransferShape(ProcessMemoryBudget()).step_bytes);
  Rng& rng_;
  DecodeSets sets_;
  std::vector<uint32_t> usable_;  // fragments that have a replica and have not failed
  bool all_wrong_ = false;        // enough were listed, and each failure was a wrong checksum
  absl::Status last_;
  std::unique_ptr<char[]> buffers_;
};

void ChunkReader::TryStripe(const Piece& piece, Leave leave, Rng& rng, Deliver deliver,
                            Attempt& attempt) {
  StripeRead stripe(*this, piece.chunk.stripe(), leave, rng);
  const StripeGeometry geometry = GeometryOf(piece.chunk.stripe());
  if (piece.IsWholeChunk() && piece.destination != nullptr && attempt.delivered == 0 &&
      stripe.ReadWhole(piece.destination, attempt.fatal)) {
    std::vector<uint32_t> checksums;
    for (const auto& fragment : piece.chunk.stripe().fragments())
      checksums.push_back(fragment.crc32c());
    attempt.crc32c = Crc32c{CombineFragments(geometry, checksums)};
    attempt.delivered = piece.length();
    attempt.fatal = deliver(0, {piece.destination, piece.length()});
  }
  if (!attempt.fatal.ok()) return;
  while (attempt.delivered < piece.length()) {
    const uint64_t base = attempt.delivered;
    const Attempt part = stripe.Read(
        geometry.Locate(piece.begin + base, piece.end),
        piece.destination == nullptr ? nullptr : piece.destination + base,
        [&](uint64_t offset, absl::string_view bytes) { return deliver(base + offset, bytes); });
    attempt.fatal = part.fatal;
    if (!part.complete) {  // the extent is delivered again, so that a whole fragment is checked as one
      attempt.last = stripe.Failure(ChunkHandle(piece.chunk.handle()));
      attempt.all_wrong = stripe.all_wrong();
      return;
    }
    attempt.crc32c = ConcatCrc32c(attempt.crc32c, part.crc32c, part.delivered);
    attempt.delivered += part.delivered;
  }
  attempt.complete = !piece.IsWholeChunk() || attempt.crc32c.value == piece.chunk.crc32c();
  if (!attempt.complete) {
    attempt = {};
    attempt.last =
        MakeError(v1::REASON_CHECKSUM_MISMATCH, "the fragments do not have the chunk's checksum");
  }
}

}  // namespace ballast::client
