// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"

// The key from MINIO_KMS_SECRET_KEY, which is on no disk and encrypts the files of the sealing keys
// (docs/internals/formats/security_directory.md). Like RPC security it is a setting of the process.
// Thread-safe.

namespace ballast::security {

// Takes NAME:BASE64; anything else means that there is none. Without a call, the key is that of the
// environment. Afterwards IsWrapping is false.
void SetWrappingKey(absl::string_view kms_secret_key);
// Its public name, as from SealingKeyId; empty if there is none.
std::string WrappingKeyId();

// Sealing keys are stored wrapped after this call, if there is a key, and once one was unwrapped.
void StartWrapping();
bool IsWrapping();

// Deterministic, so that the copies on several disks can be compared. Requires: there is a key.
std::string WrapStoredKey(absl::string_view sealing_key);
// Absent if the wrapping key is missing or another one.
std::optional<std::string> UnwrapStoredKey(absl::string_view wrapped);

}  // namespace ballast::security
