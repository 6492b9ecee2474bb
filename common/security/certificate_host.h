// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace ballast::security {

// A host by which clients accept the first certificate of a PEM file: the IP address `ip` if the
// certificate covers it, or else its first DNS name without a wildcard. Also `ip` if there is no
// such name, or the file is unreadable.
std::string HostOfCertificate(const std::string& path, const std::string& ip);

}  // namespace ballast::security
