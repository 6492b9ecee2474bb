// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// The keys that encrypt the key files of a security directory, and are on no disk in clear
// (docs/internals/formats/security_directory.md). Like RPC security they are a setting of the
// process. Nothing here calls a key service. Thread-safe.

namespace ballast::security {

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
