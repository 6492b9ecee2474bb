// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "client/public/source.h"
#include "common/base/crc.h"
#include "programs/ballast/objects/trees.h"

// The files that the subcommands read and write.

namespace ballast::client {

// Ends the name of an unfinished download. No listing shows such a file.
inline constexpr char kPartialSuffix[] = ".ballast-partial";

// Follows links. INVALID_ARGUMENT unless it is a regular file.
absl::StatusOr<TreeEntry> StatFile(const std::string& path);

// The selected files below `root`, in the order of their names. It follows links only to files.
// `skipped` gets each path that it cannot list, so the result is complete only if that is never called.
std::vector<TreeEntry> ListFiles(
    const std::string& root, const Selection& selection,
    absl::FunctionRef<void(const std::string& path, const absl::Status&)> skipped);

// INVALID_ARGUMENT if a part of `path` after the first `root_bytes` could lead out of that directory.
absl::Status CheckNoLinks(size_t root_bytes, const std::string& path);

// Gives a regular file its StampOf, where the file system allows that.
void StampFile(const std::string& path, const TreeEntry& object);

// FAILED_PRECONDITION if the source ends early.
absl::Status ReadRange(Source& source, uint64_t offset, uint64_t size_bytes,
                       const Cancellation& cancel, absl::FunctionRef<void(absl::string_view)> take);
// Extends `crc`.
absl::StatusOr<Crc32c> Crc32cOfRange(Source& source, uint64_t offset, uint64_t size_bytes,
                                     const Cancellation& cancel, Crc32c crc = {});

// Decides Likeness::kIfChecksum. False also if the file cannot be read.
bool HasChecksumOf(const std::string& path, const TreeEntry& object, const Cancellation& cancel);

// Removes the empty directories above this file, except those in its first `root_bytes`.
void RemoveEmptyParents(size_t root_bytes, std::string path);

}  // namespace ballast::client
