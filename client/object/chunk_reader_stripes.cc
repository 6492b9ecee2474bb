// SPDX-License-Identifier: Apache-2.0
// How a ChunkReader reads an erasure-coded chunk.
#include <algorithm>
#include <cstring>
#include <memory>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/object/chunk_reader.h"
#include "common/base/reed_solomon.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/stripe.h"

namespace ballast::client {

// One round over a stripe, in which a fragment that has failed is not tried again.
class ChunkReader::StripeRead {
 public:
  StripeRead(ChunkReader& reader, const v1::Stripe& stripe, Leave leave, Rng& rng)
      : reader_(reader), stripe_(stripe), geometry_(GeometryOf(stripe)), leave_(leave), rng_(rng) {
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
  static bool Ended(const Attempt& attempt) { return attempt.complete || !attempt.fatal.ok(); }

  const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& Replicas(uint32_t index) const {
    return stripe_.fragments(static_cast<int>(index)).replicas();
  }

  bool FailedLately(uint32_t index) const {
    const SteadyTime now = RealClock().SteadyNow();
    return absl::c_all_of(Replicas(index), [&](const v1::ReplicaLocation& replica) {
      return reader_.health_.FailedLately(replica.server_id(), now) ||
             reader_.health_.IsOnSilentHost(replica, now);
    });
  }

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

  // Reads the same range of k other fragments into inputs_, and returns their indexes; fewer on failure.
  std::vector<uint32_t> FetchInputs(const StripeGeometry::Extent& missing, absl::Status& fatal) {
    std::vector<uint32_t> candidates = usable_;
    std::erase(candidates, missing.index);
    std::stable_partition(candidates.begin(), candidates.end(),
                          [&](uint32_t i) { return !FailedLately(i); });
    std::vector<uint32_t> indexes;
    for (const uint32_t index : candidates) {
      if (indexes.size() == geometry_.profile.data) break;
      char* const input = Buffer(indexes.size());
      const uint64_t stored = geometry_.StoredBytes(index, missing.offset, missing.bytes);
      std::memset(input + stored, 0, missing.bytes - stored);
      Attempt attempt;
      const auto keep = [input](uint64_t offset, absl::string_view bytes) {
        if (bytes.data() != input + offset) bytes.copy(input + offset, bytes.size());
        return absl::OkStatus();
      };
      if (stored > 0) Fetch(index, PieceOf({index, missing.offset, stored}, input), keep, attempt);
      fatal = attempt.fatal;
      if (!fatal.ok()) break;
      if (stored == 0 || attempt.complete) indexes.push_back(index);
    }
    return indexes;
  }

  void Decode(uint32_t index, const Piece& piece, Deliver deliver, Attempt& attempt) {
    const uint32_t count = geometry_.profile.data;
    if (!geometry_.profile.coded()) return;
    while (attempt.delivered < piece.length()) {
      const uint64_t offset = piece.begin + attempt.delivered;
      const uint64_t bytes = std::min(StepBytes() - offset % StepBytes(), piece.end - offset);
      const std::vector<uint32_t> indexes = FetchInputs({index, offset, bytes}, attempt.fatal);
      if (indexes.size() < count) return;
      std::vector<const char*> inputs(count);
      for (uint32_t i = 0; i < count; ++i) inputs[i] = Buffer(i);
      char* const out =
          piece.destination != nullptr ? piece.destination + attempt.delivered : Buffer(count);
      ReedSolomon(indexes, {index}).Apply(inputs, {out}, bytes);
      const Crc32c crc32c = ExtendCrc32c(attempt.crc32c, {out, bytes});
      if (piece.IsWholeChunk() && offset + bytes == piece.end &&
          crc32c.value != piece.chunk.crc32c()) {
        last_ = MakeError(v1::REASON_CHECKSUM_MISMATCH,
                          "a decoded fragment does not have its checksum");
        attempt = {};
        return;
      }
      attempt.fatal = deliver(attempt.delivered, {out, bytes});
      if (!attempt.fatal.ok()) return;
      attempt.crc32c = crc32c;
      attempt.delivered += bytes;
    }
    attempt.complete = true;
  }

  uint64_t StepBytes() const { return geometry_.profile.data <= 4 ? MiB(1) : KiB(512); }

  // Buffers 0..k-1 are for inputs, and buffer k for the output.
  char* Buffer(size_t number) {
    if (buffers_ == nullptr) buffers_.reset(new char[(geometry_.profile.data + 1) * StepBytes()]);
    return buffers_.get() + number * StepBytes();
  }

  ChunkReader& reader_;
  const v1::Stripe& stripe_;
  const StripeGeometry geometry_;
  const Leave leave_;
  Rng& rng_;
  std::vector<uint32_t> usable_;  // fragments that have a replica and have not failed
  bool all_wrong_ = false;        // enough were listed, and each failure was a wrong checksum
  absl::Status last_;
  std::unique_ptr<char[]> buffers_;
};

void ChunkReader::TryStripe(const Piece& piece, Leave leave, Rng& rng, Deliver deliver,
                            Attempt& attempt) {
  StripeRead stripe(*this, piece.chunk.stripe(), leave, rng);
  const StripeGeometry geometry = GeometryOf(piece.chunk.stripe());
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
