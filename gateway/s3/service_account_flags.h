// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/cli/command_line.h"
#include "gateway/s3/openid_settings.h"

namespace ballast::s3 {

// The flags that make the API server of this pod's cluster an OpenID provider
// (docs/s3/service_accounts.md).
struct ServiceAccountFlags {
  std::vector<std::string> rules;
  std::string audience = "ballast";
  std::string directory = "/var/run/secrets/kubernetes.io/serviceaccount";

  void AddTo(FlagSet& flags);

  // Adds the provider if there are rules, without contacting it. `host` and `port` are the values of
  // KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT. INVALID_ARGUMENT names the flag.
  absl::Status AddProvider(absl::string_view host, absl::string_view port,
                           OpenIdSettings& settings) const;
};

}  // namespace ballast::s3
