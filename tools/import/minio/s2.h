// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/strings/string_view.h"
#include "tools/import/minio/byte_stream.h"

// MinIO's compression: S2, and the framed Snappy that it extends
// (docs/internals/formats/minio_disk.md#compression). Pure.

namespace ballast::s3::importer::minio {

// False if the block is malformed or has more than 4 MiB.
[[nodiscard]] bool DecodeS2Block(absl::string_view block, std::string& out);

// Yields only blocks that match their checksums, and holds one. DATA_LOSS.
ByteStream Decompressed(ByteStream stored);

}  // namespace ballast::s3::importer::minio
