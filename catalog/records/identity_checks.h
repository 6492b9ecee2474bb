// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

// Whether the text of a record can be decoded. Each is defined beside its decoder. Pure.

namespace ballast::client {

bool IsUserRecord(const std::string& text);
bool IsGroupRecord(const std::string& text);
bool IsPolicyRecord(const std::string& text);
bool IsAccessKeyRecord(const std::string& text);

}  // namespace ballast::client
