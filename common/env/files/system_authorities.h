// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast {

// The file of certificate authorities that this machine trusts: $SSL_CERT_FILE, or else the first
// that exists below `root` of those that distributions use. Empty if there is none. A bundled
// libcurl knows only the path of the distribution that built it.
std::string SystemAuthoritiesFile(const std::string& root = "");

}  // namespace ballast
