// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

// The formats of a hold (docs/internals/formats/file_holds.md), and the decisions of a start. Pure.

namespace ballast::hold {

// What tells a file from its copies.
struct FileIdentity {
  uint64_t inode = 0;
  uint64_t born_ns = 0;  // 0: the file system does not record it
  uint64_t changed_ns = 0;
};

std::string EncodeIdentity(const FileIdentity& identity);
std::optional<FileIdentity> DecodeIdentity(absl::string_view text);

enum class Origin { kOriginal, kCopy, kUnknown };
Origin JudgeOrigin(const FileIdentity& recorded, const FileIdentity& found);

// The files of one directory at the start of a hold. Paths are relative to it.
struct Manifest {
  using Files = std::map<std::string, uint64_t>;  // with their lengths; 0: any

  uint64_t directories = 0;  // that the hold covers
  FileIdentity origin;
  Files saved;  // in the hold's own directory
  Files kept;   // in their places
};

std::string EncodeManifest(const Manifest& manifest);
// DATA_LOSS if it is damaged, or a path leads out of the directory.
absl::StatusOr<Manifest> DecodeManifest(absl::string_view text);

// What a start finds of one hold, summed over its directories.
struct FoundHold {
  std::string id;
  uint64_t directories = 0;    // as in Manifest
  uint64_t copied = 0;         // directories that have a copy of all saved files
  uint64_t missing_files = 0;  // of the kept ones
  bool continued = false;      // a directory is the original, or has been used since
  bool chosen = false;         // a rollback to it has begun
  bool doubtful = false;       // a directory has Origin::kUnknown
};

// The hold to which a start with `given` directories of a store rolls back; null if there is none.
// `holds` are in the order in which they began.
const FoundHold* ChooseHold(const std::vector<FoundHold>& holds, uint64_t given);

// No hold takes the last of this space on a disk.
inline constexpr uint64_t kFreeBytesMin = uint64_t{16} << 20;

// Whether holds that keep `kept_bytes` of deleted data on a disk must end so that writes continue.
bool IsShortOfSpace(uint64_t capacity_bytes, uint64_t free_bytes, uint64_t kept_bytes);

}  // namespace ballast::hold
