// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "importer/minio/disks/byte_stream.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/stored_key.h"

namespace ballast::s3::importer::minio {

// A version as its clients saw it, before MinIO compressed and encrypted it.

struct Content {
  std::vector<uint64_t> parts;  // their sizes, in the order of Coding::parts
  uint64_t size_bytes = 0;      // their sum
  std::string etag;             // as MinIO showed it, which under SSE-KMS is no digest
  Metadata headers;             // of its checksum and its encryption
  bool is_compressed = false;
  std::string key;  // secret; empty unless it is encrypted
  bool has_part_keys = false;
};

// `path` is BUCKET/KEY. Reads no shards. Pure.
//   UNIMPLEMENTED   `master_key` do not open it, or it has a customer's key or an unknown format
//   DATA_LOSS
absl::StatusOr<Content> DescribeContent(const Record& record, absl::string_view path,
                                        const std::string& master_key);

// A range within the content. Each part is decoded from its start, and its size is checked by the read
// that follows its last bytes. The arguments outlive the result. Errors: as VersionReader::Read.
ByteStream ReadContent(const Version& version, const Content& content, uint64_t offset,
                       uint64_t size_bytes);

// MinIO's compression: S2, and the framed Snappy that it extends
// (importer/minio/FORMATS.md#compression). Pure.

// False if the block is malformed or has more than 4 MiB.
[[nodiscard]] bool DecodeS2Block(absl::string_view block, std::string& out);

// Yields only blocks that match their checksums, and holds one. DATA_LOSS.
ByteStream Decompressed(ByteStream stored);

}  // namespace ballast::s3::importer::minio
