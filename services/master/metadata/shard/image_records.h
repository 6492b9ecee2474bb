// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/internal/master_log.pb.h"

namespace ballast::master {

// Builds an image: framed records and a footer (protos/internal/master_log.proto has the format).
class ImageWriter {
 public:
  void Append(const v1::master_log::ImageRecord& record);
  // What was appended there.
  void Append(const ImageWriter& records);
  // What there is and was not taken yet.
  size_t size() const { return bytes_.size(); }
  std::string Take() { return std::exchange(bytes_, {}); }
  // Adds the footer; the writer is empty afterwards.
  std::string Finish();

 private:
  void AppendFrame(const v1::master_log::ImageRecord& record);
  std::string bytes_;
  uint64_t record_count_ = 0;
};

// Reads an image record by record. Trusts nothing: lengths, checksums, the footer's count and that
// nothing follows it are checked; memory is bounded by the longest record.
class ImageReader {
 public:
  // `image` must outlive the reader.
  explicit ImageReader(absl::string_view image) : rest_(image) {}

  // For an image that comes in pieces: what has not been read lies there now, with more behind it.
  void Continue(absl::string_view rest) { rest_ = rest; }
  absl::string_view rest() const { return rest_; }
  // False if more bytes are needed for the next record.
  bool HasNext() const;

  // True: `record` is the next one. False: the footer was reached, the image is complete.
  // DATA_LOSS on anything malformed or cut off.
  absl::StatusOr<bool> Next(v1::master_log::ImageRecord& record);

 private:
  absl::string_view rest_;
  uint64_t record_count_ = 0;
};

}  // namespace ballast::master
