// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// Hashes, random bytes and authenticated encryption. All texts are raw bytes. Thread-safe.

namespace ballast::security {

inline constexpr size_t kSealingKeyBytes = 32;

std::string RandomBytes(size_t count);
std::string Sha256(absl::string_view data);
std::string HmacSha256(absl::string_view key, absl::string_view data);
// Takes the same time wherever the texts differ.
bool SecretsEqual(absl::string_view a, absl::string_view b);
// 32 bytes from a secret that a person chose; deliberately slow (PBKDF2).
std::string StretchSecret(absl::string_view secret);

// 16 hexadecimal digits that name a sealing key in public; also its fingerprint as the master key of SSE-S3.
std::string SealingKeyId(absl::string_view key);

// AES-256-GCM: a random nonce, the ciphertext and the tag. `context` is authenticated, so a sealed
// text cannot be moved to another place. Requires: a key of kSealingKeyBytes.
std::string Seal(absl::string_view key, absl::string_view context, absl::string_view plain);
// DATA_LOSS: another key or context, or a changed text.
absl::StatusOr<std::string> Unseal(absl::string_view key, absl::string_view context,
                                   absl::string_view sealed);

}  // namespace ballast::security
