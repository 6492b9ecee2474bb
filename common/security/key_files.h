// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"

namespace ballast::security {

// The wrapped forms of sealing keys and private keys (common/security/FORMATS.md),
// under the keys of wrapping_key.h.

std::string WithChecksum(const std::string& body);
// The lines between the title and the checksum.
std::optional<absl::string_view> VerifiedBody(absl::string_view text, absl::string_view title);

struct WrappedFile {
  std::string origin;
  bool is_private_key = false;
  std::string sealing_key_id;  // empty in format 2
  std::string wrapped;
  std::string path;
};

// Both require IsWrapping().
std::string WrappedSealingKeyText(const std::string& key);
std::string WrappedPrivateKeyText(const std::string& pem);
// Absent for a file that is in clear or damaged. Without its path.
std::optional<WrappedFile> ParseWrappedFile(absl::string_view text);

bool IsSealingKeyFileName(absl::string_view name);
// Skips what cannot be read.
std::vector<WrappedFile> ListWrappedFiles(FileSystem& fs, const std::string& directory);

// FAILED_PRECONDITION, which says what this process lacks to open the file.
absl::Status LockedFileError(const WrappedFile& file);
bool IsLockedFileError(const absl::Status& status);

// The keys that encrypt the key files of a security directory, and are on no disk in clear
// (common/security/FORMATS.md). Like RPC security they are a setting of the
// process. Nothing here calls a key service. Thread-safe.

inline constexpr char kSecretKeyOrigin[] = "secret-key";

struct WrappingKey {
  // One public line from which the key can be had again; it is stored in each file.
  std::string origin;
  std::string key;  // 32 bytes; empty: none
};

// From NAME:BASE64; anything else gives none.
WrappingKey ParseSecretKey(absl::string_view kms_secret_key);

// Sets MINIO_KMS_SECRET_KEY and forgets all else. Without a call, it is that of the environment.
void SetWrappingKey(absl::string_view kms_secret_key);
// Its public name, as from SealingKeyId; empty if there is none.
std::string WrappingKeyId();
// Wraps with that key, if there is one and nothing else was chosen.
void StartWrapping();

// Files are also read with this key.
void AddUnwrappingKey(WrappingKey key);
// Files are written with this key, or in clear. Until a call, the first key that opens one is used.
void ChooseWrappingKey(WrappingKey key);
bool IsWrappingChosen();

// Of the key with which files are written; empty if there is none.
std::string WrappingOrigin();
bool IsWrapping();

// Deterministic, so that the copies on several disks can be compared. Requires: IsWrapping().
std::string WrapStoredKey(absl::string_view plain);
// Absent if no key opens it.
std::optional<std::string> UnwrapStoredKey(absl::string_view wrapped);

}  // namespace ballast::security
