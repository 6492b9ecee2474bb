// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/http/request.h"

namespace ballast::s3 {

struct LdapLogin {
  iam::Principal principal;  // of a stored user
  std::string display_name;
};

// The login of STS and the console. It waits for the directory and limits its own concurrency, so the
// caller holds no lock or admission slot. Sets `detail` for the audit log once the password is verified.
// AccessDenied for a wrong name or password (`detail` stays empty), no policy, a Deny, or a disabled
// user. SlowDown after too many failures. ServiceUnavailable. InvalidRequest without a directory.
absl::StatusOr<LdapLogin> LogInWithLdap(Rights& rights, const Request& request,
                                        const std::string& name, const std::string& password,
                                        std::string& detail);

}  // namespace ballast::s3
