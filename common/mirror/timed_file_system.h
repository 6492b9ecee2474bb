// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "common/env/file_system.h"
#include "common/mirror/disk_set.h"

namespace ballast::mirror {

// The disks under their real paths, for work on single copies. Each call runs on a thread of its
// disk. One that exceeds the timeout drops the disk and returns DEADLINE_EXCEEDED, as further calls
// do at once until the disk responds again. For one thread; `disks` outlives it.
std::unique_ptr<FileSystem> MakeTimedFileSystem(DiskSet& disks);

}  // namespace ballast::mirror
