// SPDX-License-Identifier: Apache-2.0
#include "common/env/files/system_authorities.h"

#include <unistd.h>

#include <cstdlib>

namespace ballast {

std::string SystemAuthoritiesFile(const std::string& root) {
  const char* const chosen = std::getenv("SSL_CERT_FILE");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  for (const char* const path : {
           "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Alpine, Arch
           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL, Fedora
           "/etc/pki/tls/certs/ca-bundle.crt",                   // their older name
           "/etc/ssl/ca-bundle.pem",                             // SUSE
           "/etc/ssl/cert.pem",                                  // LibreSSL's default
       }) {
    std::string file = root + path;
    if (::access(file.c_str(), R_OK) == 0) return file;
  }
  return "";
}

}  // namespace ballast
