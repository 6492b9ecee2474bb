// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The encryption of MinIO's admin messages, and of the configuration on the disks of its older
// releases (admin/minio/FORMATS.md).
//
// Concurrency: thread-safe. Argon2id needs 64 MiB, so the process derives one key at a time.

namespace ballast::admin::minio {

// The values are those of the format.
enum class BodyCipher : uint8_t {
  kArgon2idAesGcm = 0,  // the only one that every client reads
  kArgon2idChaCha20 = 1,
  kPbkdf2AesGcm = 2,
};

// RESOURCE_EXHAUSTED if the memory for the key cannot be allocated.
absl::StatusOr<std::string> EncryptBody(absl::string_view password, absl::string_view plain,
                                        BodyCipher cipher = BodyCipher::kArgon2idAesGcm);

// EncryptBody for the access key `caller`, whose secret is `password`. Deriving a key takes far longer than a call, so
// the responses to one caller share their salt and key. Each has a nonce of its own.
absl::StatusOr<std::string> EncryptResponse(const std::string& caller, absl::string_view password,
                                            absl::string_view plain);

// The result is shorter than `body`. INVALID_ARGUMENT for a wrong password, and for a body that is
// damaged, truncated or not encrypted; RESOURCE_EXHAUSTED as above.
absl::StatusOr<std::string> DecryptBody(absl::string_view password, absl::string_view body);

// The same for fragments without a header, under a key of 32 bytes and a nonce of 8.
absl::StatusOr<std::string> DecryptFragments(absl::string_view key, absl::string_view nonce,
                                             BodyCipher cipher, absl::string_view body);

}  // namespace ballast::admin::minio
