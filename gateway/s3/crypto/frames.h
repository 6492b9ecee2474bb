// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/crypto/cipher.h"
#include "gateway/s3/crypto/segments.h"

namespace ballast::s3::crypto {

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
