// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

// A snapshot or an image of a disk equals its original in every byte, so only the machine that runs it
// differs. A machine is known by the permanent addresses of its network adapters
// (docs/internals/formats/start_records.md#restore). Both functions ignore errors.

namespace ballast::hold {

// Records this machine in the file `path`, unless it has no such adapter, as in most containers.
void RenewHardwareMark(const std::string& path);

// Whether this machine has adapters, and none of those that the file names.
bool IsMarkOfOtherHardware(const std::string& path);

}  // namespace ballast::hold
