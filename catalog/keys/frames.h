// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/keys/envelope.h"

namespace ballast::s3::crypto {

// Where the plaintext of an encrypted object is in its stored bytes. An object has one segment, or one
// for each part. A segment is a series of full frames, one shorter frame, and a trailer with its
// plaintext size (catalog/FORMATS.md).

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

// The header of all frames of a new segment: its part number (0 outside an upload) and random bytes.
std::string NewFrameHeader(uint32_t part_number);

// Produces one segment from a stream of plaintext. It encrypts in the caller's buffer and keeps no
// copy. Concurrency: none. Failure: the errors of the stream, after which it must not be used.
class Encryptor {
 public:
  // Fills up to `bytes` at `out` and returns how many; fewer only at the end.
  using PlainReader = absl::FunctionRef<absl::StatusOr<size_t>(char* out, size_t bytes)>;

  // A `header` must never be used twice with one data key.
  Encryptor(const Key& data_key, std::string header);

  // The next stored bytes; fewer than `bytes` only at the end.
  absl::StatusOr<size_t> Read(PlainReader read, char* out, size_t bytes);

 private:
  Gcm gcm_{Gcm::Direction::kEncrypt};
  const std::string header_;
  std::string framing_;  // what precedes the next ciphertext
  uint64_t plain_bytes_ = 0;
  bool ended_ = false;
};

// Turns stored bytes into a range of an object's plaintext.
//
// Guarantees: only bytes of authenticated frames are written, and the last ones only after all stored
// bytes of the range were verified. Memory: at most five frames. Concurrency: none.
// Failure: DATA_LOSS, and the errors of the map and the writer; it must not be used afterwards.
class Decryptor {
 public:
  using PlainWriter = absl::FunctionRef<absl::Status(absl::string_view plain)>;

  // Requires: the range is within the plaintext, and is empty only if the plaintext is.
  static absl::StatusOr<std::unique_ptr<Decryptor>> Open(const Key& data_key, SegmentMap map,
                                                         uint64_t offset, uint64_t bytes);

  // The range of stored bytes that Add must receive.
  uint64_t stored_offset() const { return stored_offset_; }
  uint64_t stored_bytes() const { return stored_end_ - stored_offset_; }

  // Takes the next stored bytes, in pieces of any size.
  absl::Status Add(absl::string_view stored, PlainWriter write);

 private:
  Decryptor(const Key& data_key, SegmentMap map) : data_key_(data_key), map_(std::move(map)) {}

  size_t FramePlainBytes() const;
  size_t FrameStoredBytes() const;  // with the trailer, for the last frame of a segment
  absl::Status AcceptHeader(absl::string_view header);
  absl::Status DecryptFrame(absl::string_view frame, PlainWriter write);
  absl::Status Flush(PlainWriter write);

  const Key data_key_;
  SegmentMap map_;
  Gcm gcm_{Gcm::Direction::kDecrypt};
  uint64_t plain_offset_ = 0;
  uint64_t plain_end_ = 0;
  uint64_t stored_offset_ = 0;
  uint64_t stored_end_ = 0;

  // The next frame: position_ = segment_.stored_offset + frame_ * kFrameBytes.
  Extent segment_;
  uint64_t frame_ = 0;
  uint64_t position_ = 0;
  std::string header_;   // of the previous frame
  std::string partial_;  // the start of the next frame, if a piece ended within it

  // out_[out_begin_, out_end_) is verified and not yet written.
  std::unique_ptr<char[]> out_;
  size_t out_capacity_ = 0;
  size_t out_begin_ = 0;
  size_t out_end_ = 0;
};

}  // namespace ballast::s3::crypto
