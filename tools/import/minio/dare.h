// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "tools/import/minio/byte_stream.h"

// MinIO's encrypted streams, DARE 2.0 (docs/internals/formats/minio_disk.md#encryption). Pure.

namespace ballast::s3::importer::minio {

inline constexpr size_t kCipherKeyBytes = 32;

// The values are those of the format.
enum class Aead : uint8_t { kAes256Gcm = 0, kChaCha20Poly1305 = 1 };

// `sealed` ends with its tag. False, and `plain` must not be used, unless it is authentic.
[[nodiscard]] bool OpenAead(Aead cipher, absl::string_view key, absl::string_view nonce,
                            absl::string_view associated, absl::string_view sealed,
                            std::string& plain);

// Yields only authentic packages, and fails if the stream ends before its last one. DATA_LOSS.
ByteStream Decrypted(std::string key, ByteStream stored);

// Absent if no stream has this size.
std::optional<uint64_t> DecryptedSize(uint64_t stored_bytes);

}  // namespace ballast::s3::importer::minio
