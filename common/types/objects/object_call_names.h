// SPDX-License-Identifier: Apache-2.0
#pragma once

// Metadata entries of the service Objects, besides those of a signature (docs/reference/clients.md).

namespace ballast {

inline constexpr char kCrc32cMetadata[] = "ballast-crc32c";
inline constexpr char kCrc32cOptional[] = "optional";
inline constexpr char kVersionIdMetadata[] = "ballast-version-id";
inline constexpr char kViewMetadata[] = "ballast-view";
inline constexpr char kIfChecksumMetadata[] = "ballast-if-metadata-checksum";
inline constexpr char kS3ErrorTrailer[] = "ballast-s3-error";
inline constexpr char kEncryptsTrailer[] = "ballast-encrypts";

}  // namespace ballast
