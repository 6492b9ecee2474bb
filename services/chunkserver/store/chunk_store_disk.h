// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/types/ids.h"

// The file `damaged` of a chunk server's folder: which chunks were found damaged, so that a
// restart, which reads headers only, does not take them for whole.

namespace ballast::chunkserver {

inline constexpr size_t kDamagedListMax = 4096;  // of more, those with the lowest handles

std::string EncodeDamagedList(const std::vector<ChunkHandle>& chunks);
// Ascending. DATA_LOSS if it is damaged. Any input is safe.
absl::StatusOr<std::vector<ChunkHandle>> DecodeDamagedList(absl::string_view content);

}  // namespace ballast::chunkserver
