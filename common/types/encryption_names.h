// SPDX-License-Identifier: Apache-2.0
#pragma once

// What code outside the S3 endpoint must know about encryption at rest (docs/s3/encryption.md).

namespace ballast {

// The metadata entry that marks an object's bytes as ciphertext.
inline constexpr char kEncryptionEntry[] = "x-ballast-encryption";
// The object that holds the keys of all SSE-S3 objects.
inline constexpr char kKeyRingObject[] = ".ballast/s3/key_ring";

}  // namespace ballast
