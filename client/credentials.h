// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/security/certificates.h"

// How a client process gets its certificate. The result applies to the whole process
// (common/rpc/process_security.h).

namespace ballast::client {

// FAILED_PRECONDITION: the certificate has expired, which a server could only answer by hanging up.
absl::Status UseCredentials(const security::Credentials& credentials);

// The files that `ballast credentials` writes. Also the errors of security::ReadCredentials.
absl::Status UseCredentialsDirectory(const std::string& directory);

// Asks the controllers for the credentials that they give to root and their own user on their
// machine. NOT_FOUND: one of them would, but has none yet. PERMISSION_DENIED: none would.
absl::Status UseLocalCredentials(const std::vector<std::string>& controllers,
                                 const std::string& cluster_id);

}  // namespace ballast::client
