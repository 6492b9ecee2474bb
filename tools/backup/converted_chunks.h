// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "common/env/file_system.h"
#include "services/master/maintenance/stripe_search.h"
#include "services/master/metadata/shard.h"
#include "tools/backup/disk_survey.h"

namespace ballast::backup {

// Which of the `lost` chunks of a backup's shard the restored master will find on these disks in another
// layout (stripe_search.h). Reads the headers of the chunk files that the shard does not know.
std::set<uint64_t> FindConvertedChunks(FileSystem& fs, const DiskSurvey& survey,
                                       const master::Shard& shard,
                                       const std::map<uint64_t, master::LostChunk>& lost);

}  // namespace ballast::backup
