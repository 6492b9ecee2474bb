// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "importer/minio/disks/data_keys.h"
#include "importer/minio/disks/disk_files.h"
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

// Reads a version's stored bytes. It checks the hash of each shard, and uses parity for shards that
// are missing or damaged. It holds about one block. For one thread; `version` outlives it.
class VersionReader {
 public:
  // Requires: the version has no problem, and the range is within its size.
  VersionReader(const Version& version, uint64_t offset, uint64_t size_bytes);

  // The next bytes, valid until the next call; none at the end. DATA_LOSS if a block has too few
  // intact shards; the errors of IsDiskFault that are not.
  absl::StatusOr<absl::string_view> Read();

 private:
  struct Source {
    std::unique_ptr<PartFile> file;  // of the current part
    std::string buffer;
  };

  absl::Status ReadBlock();
  // Empty if the source does not have it intact.
  absl::StatusOr<absl::string_view> ReadShard(size_t source, uint64_t offset, size_t bytes);

  const Version& version_;
  const Coding& coding_;
  size_t part_ = 0;
  uint64_t position_;  // in the part
  uint64_t left_;
  std::vector<Source> sources_;            // as version_.shards
  std::vector<std::string> computed_;      // by index
  std::vector<absl::string_view> pieces_;  // of the block, last first
};

// The whole version. RESOURCE_EXHAUSTED if it is larger than `bytes_max`; its problem; those of Read.
absl::StatusOr<std::string> ReadVersion(const Version& version, uint64_t bytes_max);

// MinIO's hashes and erasure code. Pure.

inline constexpr size_t kShardHashBytes = 32;

// What precedes `shard` in a part file.
std::string HashOfShard(absl::string_view shard);

struct KnownShard {
  uint32_t index = 0;
  const char* bytes = nullptr;
};

// Computes the shard `index` of a block from as many others as the block has data shards. The
// indexes differ and are below 256, and each shard has `shard_bytes` bytes.
void ComputeShard(absl::Span<const KnownShard> known, uint32_t index, size_t shard_bytes,
                  char* out);

}  // namespace ballast::s3::importer::minio
