// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

namespace ballast::standalone {

// Brings the small files and the logs that a start reads into the page cache, on all disks at once. The
// start takes the disks one after the other, and would add up their seeks. Changes nothing, and ignores errors.
void PrefetchDisks(const std::vector<std::string>& disks);

}  // namespace ballast::standalone
