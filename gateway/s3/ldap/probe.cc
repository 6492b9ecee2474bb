// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/ldap/probe.h"

#include "common/base/status_macros.h"
#include "gateway/s3/ldap/lookup.h"

namespace ballast::s3::ldap {

absl::StatusOr<std::vector<std::string>> Probe(const Settings& settings,
                                               client::Cancellation* cancel) {
  ASSIGN_OR_RETURN(const auto lookup, Lookup::Open(settings, cancel));
  RETURN_IF_ERROR(lookup->CheckBases());
  RETURN_IF_ERROR(lookup->CheckAnyUser());
  RETURN_IF_ERROR(lookup->CheckAccountStates());
  std::vector<std::string> verified = {
      settings.transport == Settings::Transport::kPlain ? "connected without TLS"
      : settings.skip_verify ? "connected with TLS, without verifying the certificate"
                             : "connected with TLS",
      settings.bind_password.empty() ? "bound anonymously" : "bound as " + settings.bind_dn,
      "the filter matches users"};
  if (!settings.group_bases.empty()) {
    ASSIGN_OR_RETURN(const std::string groups, lookup->CheckGroupFilter());
    verified.push_back(groups);
  }
  return verified;
}

}  // namespace ballast::s3::ldap
