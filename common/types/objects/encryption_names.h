// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/types/feature_level.h"

// What code outside the S3 endpoint must know about encryption at rest (docs/s3/encryption.md).

namespace ballast {

// The metadata entry that marks an object's bytes as ciphertext.
inline constexpr char kEncryptionEntry[] = "x-ballast-encryption";
// The object that holds the keys of all SSE-S3 objects.
inline constexpr char kKeyRingObject[] = ".ballast/s3/key_ring";
// The text of REASON_OBJECT_ENCRYPTED.
inline constexpr char kObjectEncryptedText[] =
    "the object is encrypted, and this client cannot decrypt it; use S3, the object service or "
    "'ballast get'";
// From this level on, the masters know which buckets have default encryption.
inline constexpr FeatureLevel kEncryptedRuleLevel = 14;

}  // namespace ballast
