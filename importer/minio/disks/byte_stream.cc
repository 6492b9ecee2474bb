// SPDX-License-Identifier: Apache-2.0
#include "importer/minio/disks/byte_stream.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"

namespace ballast::s3::importer::minio {

ByteStream StreamOf(absl::string_view bytes) {
  return [bytes]() mutable { return std::exchange(bytes, absl::string_view()); };
}

absl::StatusOr<std::string> ReadStream(const ByteStream& stream, size_t bytes_max) {
  std::string all;
  while (true) {
    ASSIGN_OR_RETURN(const absl::string_view piece, stream());
    if (piece.empty()) return all;
    if (piece.size() > bytes_max - all.size()) return absl::DataLossError("it is too long");
    absl::StrAppend(&all, piece);
  }
}

uint32_t LittleEndian(absl::string_view bytes) {
  uint32_t number = 0;
  for (size_t i = bytes.size(); i-- > 0;) number = number << 8 | static_cast<uint8_t>(bytes[i]);
  return number;
}

absl::StatusOr<bool> FieldReader::AtEnd() {
  if (rest_.empty()) {
    ASSIGN_OR_RETURN(rest_, stream_());
  }
  return rest_.empty();
}

absl::StatusOr<absl::string_view> FieldReader::Take(size_t bytes) {
  joined_.clear();
  while (joined_.size() < bytes) {
    ASSIGN_OR_RETURN(const bool ended, AtEnd());
    if (ended) return absl::DataLossError("its stored bytes are truncated");
    const absl::string_view piece = rest_.substr(0, bytes - joined_.size());
    rest_.remove_prefix(piece.size());
    if (piece.size() == bytes) return piece;
    absl::StrAppend(&joined_, piece);
  }
  return absl::string_view(joined_);
}

}  // namespace ballast::s3::importer::minio
