// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "tools/import/minio/disk_files.h"
#include "tools/import/minio/quorum.h"

namespace ballast::s3::importer::minio {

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

}  // namespace ballast::s3::importer::minio
