// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "tools/import/minio/xl_meta.h"

// Which versions a key has, given what its disks say. Pure.

namespace ballast::s3::importer::minio {

class DiskFiles;

// What one disk has of a key.
struct DiskCopy {
  std::string directory;
  std::set<std::string> subdirectories;
  absl::StatusOr<std::vector<Record>> records;  // as from ParseXlMeta
};

// Where one disk has its shards of a version.
struct ShardSource {
  uint32_t index = 0;
  std::string directory;  // of the part files; empty if the shards are inline
  absl::string_view inline_shards;
};

struct Version {
  Record record;                    // with an empty id if no record can be read
  std::vector<ShardSource> shards;  // by index, each at most once
  // UNIMPLEMENTED for a format that cannot be read, DATA_LOSS for a version on too few disks.
  absl::Status problem;
  // So many disks that work do not have it that it may be the remains of a deletion.
  bool is_dangling = false;
  DiskFiles* files = nullptr;  // through which its shards are read
};

struct Versions {
  std::vector<Version> versions;  // oldest first
  // Ids that most disks have dropped or never got, so MinIO does not serve them either.
  std::vector<std::string> stale_ids;
};

// `copies` are those of one set of `set_size` disks, of which `absent` work and do not have the key. The
// result refers to their files.
Versions ResolveSet(absl::Span<const DiskCopy* const> copies, size_t set_size, size_t absent);

// The versions of the first readable copy, without shards, as if the other disks agreed.
Versions ResolvePartialSet(absl::Span<const DiskCopy* const> copies);

// Counts the remains of deletions among the stale versions, as MinIO does.
void DropDangling(Versions& found);

// Adds what another pool has of the same key. Of two versions with one id, the newer stays.
void MergeVersions(Versions more, Versions& all);

}  // namespace ballast::s3::importer::minio
