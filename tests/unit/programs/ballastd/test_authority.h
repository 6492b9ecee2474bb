// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/security/certificates.h"

namespace ballast::security {

struct TestAuthority {
  static constexpr absl::Time kNow = absl::FromUnixSeconds(1'800'000'000);

  Credentials Issue(Role role, const std::string& holder_key = GenerateKey()) const {
    const CertificateInfo info = {
        .holder = {.role = role, .id = "holder"}, .issued = kNow, .expires = kNow + absl::Hours(5)};
    return {.authority = certificate,
            .certificate = *IssueCertificate(certificate, key, *PublicKeyOf(holder_key), info),
            .key = holder_key};
  }

  std::string key = GenerateKey();
  std::string certificate = *MakeAuthority(key, "cluster", kNow);
};

}  // namespace ballast::security
