// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "node/hold/holding_file_system.h"

namespace ballast::hold {

// Writes DIRECTORY/file-holds/NAME in each directory: the state that changes in place and the list of
// the other files, as a crash at one moment would have left them. Writers wait for half a second
// at most. Requires that files are held. After a failure it can be called again.
//   DEADLINE_EXCEEDED    that time was not enough
//   RESOURCE_EXHAUSTED   a disk has no space for it
absl::Status Capture(HoldingFileSystem& fs, const std::vector<std::string>& directories,
                     const std::string& name);

}  // namespace ballast::hold
