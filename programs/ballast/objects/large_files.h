// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "programs/ballast/command.h"
#include "programs/ballast/objects/object_path.h"
#include "programs/ballast/objects/trees.h"

// Transfers a large file in parts, several at once, and continues an interrupted transfer. A part from
// the earlier attempt is used only if its CRC32C is right.

namespace ballast::client {

// Stores one part, on a thread of its own.
using SendPart = std::function<absl::StatusOr<StoredPart>(uint32_t number)>;
// Sends what `next` returns until that is null, and completes the upload. After a failure it aborts
// the upload, unless it `may_stay` and was only interrupted.
absl::StatusOr<PutResult> FillUpload(const Command& command, Upload& upload, bool may_stay,
                                     absl::FunctionRef<absl::StatusOr<SendPart>()> next);

// With the `path` of the source, the upload's id is kept in the user's cache for the next attempt.
absl::StatusOr<PutResult> PutInParts(const Command& command, const std::string& key, Source& source,
                                     uint64_t part_bytes, const PutOptions& put,
                                     const std::string& path = "");

inline constexpr uint64_t kDownloadPartBytes = uint64_t{64} << 20;

// Writes a file beside `path`, which stays after an interruption. Until it is complete and renamed, the
// CRC32C of each part follows the object's bytes. Requires: `path` is a regular file, or is missing.
absl::StatusOr<GetResult> GetInParts(const Command& command, const std::string& key,
                                     const TreeEntry& object, const std::string& path,
                                     const GetOptions& get);

}  // namespace ballast::client
