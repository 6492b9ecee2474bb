// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::s3::importer::minio {

// The streams in which stored bytes are decoded.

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

// The keys that MinIO's master key wraps (importer/minio/FORMATS.md#encryption).

// The ErrorCodeOf a data key that MinIO's master key is needed for and does not open.
inline constexpr char kNeedsMasterKeyCode[] = "NeedsMinioMasterKey";

using KeyContext = std::map<std::string, std::string>;

// UNIMPLEMENTED, naming `key_id`, if no key opens `sealed`. `kms_secret_key` is NAME:BASE64, or empty.
absl::StatusOr<std::string> OpenDataKey(const std::string& kms_secret_key, absl::string_view key_id,
                                        const std::string& sealed, const KeyContext& context);

// The header of a file for which IsSealedByKeyService holds.
struct SealedFile {
  std::string key;
  std::string nonce;
  bool is_aes = true;
  absl::string_view fragments;  // within the file
};
// `key` is the file's in .minio.sys. DATA_LOSS, and the error of OpenDataKey.
absl::StatusOr<SealedFile> OpenFileHeader(absl::string_view kms_secret_key, absl::string_view key,
                                          absl::string_view file);

// Empty if it is malformed.
std::string FromBase64(absl::string_view text);

// MinIO's encrypted streams, DARE 2.0 (importer/minio/FORMATS.md#encryption). Pure.

inline constexpr size_t kCipherKeyBytes = 32;

// Yields only authentic packages, and fails if the stream ends before its last one. DATA_LOSS.
ByteStream Decrypted(std::string key, ByteStream stored);

// Absent if no stream has this size.
std::optional<uint64_t> DecryptedSize(uint64_t stored_bytes);

}  // namespace ballast::s3::importer::minio
