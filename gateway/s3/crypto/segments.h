// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "gateway/s3/crypto/cipher.h"

// Where the plaintext of an encrypted object is in its stored bytes. An object has one segment, or one
// for each part. A segment is a series of full frames, one shorter frame, and a trailer with its
// plaintext size (docs/internals/formats/encrypted_object.md).

namespace ballast::s3::crypto {

inline constexpr size_t kFramePlainBytes = 64 * 1024;
inline constexpr size_t kFrameHeaderBytes = 16;
inline constexpr size_t kFrameOverheadBytes = kFrameHeaderBytes + kTagBytes;
inline constexpr size_t kFrameBytes = kFramePlainBytes + kFrameOverheadBytes;
inline constexpr size_t kTrailerBytes = 8;

constexpr uint64_t SegmentStoredBytes(uint64_t plain_bytes) {
  return plain_bytes + (plain_bytes / kFramePlainBytes + 1) * kFrameOverheadBytes + kTrailerBytes;
}
// The inverse; absent if no segment has this size.
std::optional<uint64_t> SegmentPlainBytes(uint64_t stored_bytes);

std::string EncodeTrailer(uint64_t plain_bytes);

// Summarizes any number of segments in less than 1 KiB, as groups of consecutive ones.
std::string EncodeSegmentGroups(absl::Span<const uint64_t> plain_sizes);

// A segment, or a group of segments.
struct Extent {
  uint64_t plain_offset = 0;
  uint64_t plain_bytes = 0;
  uint64_t stored_offset = 0;
  uint64_t stored_bytes = 0;

  uint64_t plain_end() const { return plain_offset + plain_bytes; }
  uint64_t stored_end() const { return stored_offset + stored_bytes; }
};

// Finds the segments of one object. A group is resolved when it is first needed, by following the
// trailers from its end. Concurrency: none. Failure: DATA_LOSS, and the errors of the reader.
class SegmentMap {
 public:
  // Returns the kTrailerBytes at this offset of the stored bytes.
  using TrailerReader = std::function<absl::StatusOr<std::string>(uint64_t stored_offset)>;

  static SegmentMap OfSizes(absl::Span<const uint64_t> plain_sizes);
  static absl::StatusOr<SegmentMap> OfGroups(absl::string_view groups, TrailerReader read);

  uint64_t plain_bytes() const { return extents_.empty() ? 0 : extents_.back().plain_end(); }
  uint64_t stored_bytes() const { return extents_.empty() ? 0 : extents_.back().stored_end(); }

  // The segment that holds this byte. Requires: the object has it.
  absl::StatusOr<Extent> AtPlain(uint64_t offset) { return Find(&Extent::plain_end, offset); }
  absl::StatusOr<Extent> AtStored(uint64_t offset) { return Find(&Extent::stored_end, offset); }

 private:
  void Append(uint64_t plain_bytes, uint64_t stored_bytes);
  absl::StatusOr<Extent> Find(uint64_t (Extent::*end)() const, uint64_t offset);
  absl::StatusOr<std::vector<Extent>> Resolve(Extent group) const;

  std::vector<Extent> extents_;  // in order, without gaps
  TrailerReader read_;
};

}  // namespace ballast::s3::crypto
