// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::s3::importer::minio {

// Returns the next bytes, valid until the next call; none at the end. Not to be called after an error.
using ByteStream = std::function<absl::StatusOr<absl::string_view>()>;

// `bytes` outlives the result.
ByteStream StreamOf(absl::string_view bytes);
// DATA_LOSS if there are more than `bytes_max`.
absl::StatusOr<std::string> ReadStream(const ByteStream& stream, size_t bytes_max);

// Of at most four bytes.
uint32_t LittleEndian(absl::string_view bytes);

// Cuts a stream into fields, and copies only those that span two of its pieces.
class FieldReader {
 public:
  explicit FieldReader(ByteStream stream) : stream_(std::move(stream)) {}

  // Both invalidate the previous field. DATA_LOSS if the stream ends within the field.
  absl::StatusOr<absl::string_view> Take(size_t bytes);
  absl::StatusOr<bool> AtEnd();

 private:
  ByteStream stream_;
  absl::string_view rest_;
  std::string joined_;
};

}  // namespace ballast::s3::importer::minio
