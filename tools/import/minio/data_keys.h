// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The keys that MinIO's master key wraps (docs/internals/formats/minio_disk.md#encryption). Pure.

namespace ballast::s3::importer::minio {

// Every error about a wrong or missing master key names it.
inline constexpr char kMasterKeyVariable[] = "MINIO_KMS_SECRET_KEY";

using KeyContext = std::map<std::string, std::string>;
// The exact bytes that a data key is bound to.
std::string ContextText(const KeyContext& context);

// Requires: a key of 32 bytes and an input of 16.
std::string HChaCha20(absl::string_view key, absl::string_view input);

// `kms_secret_key` is NAME:BASE64, or empty. UNIMPLEMENTED, naming `key_id`, unless it opens `sealed`.
absl::StatusOr<std::string> OpenDataKey(absl::string_view kms_secret_key, absl::string_view key_id,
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

}  // namespace ballast::s3::importer::minio
