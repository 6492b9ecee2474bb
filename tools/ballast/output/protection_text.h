// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "client/admin/protection.h"

namespace ballast::client {

// The output of `ballast protection`.
std::string ProtectionText(const ProtectionStatus& status);

// One line without its end; empty if nothing is being converted.
std::string ConversionText(const v1::ProtectionState& state);

}  // namespace ballast::client
