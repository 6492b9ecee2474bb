// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"
#include "common/cli/command_line.h"
#include "common/env/periodic_job.h"
#include "s3/integrations/oidc/provider.h"

// OpenID providers that MinIO's environment variables describe (docs/s3/sso.md#openid-connect).

namespace ballast::v1 {
class ListNodesResponse;
}  // namespace ballast::v1

namespace ballast::s3 {

struct OpenIdSettings {
  std::vector<oidc::Provider> providers;  // by name
  std::set<std::string> understood;       // the names of the variables that were used
  std::vector<std::string> warnings;      // one line each, without secrets
};

// Reads MINIO_IDENTITY_OPENID_* and MINIO_BROWSER_REDIRECT_URL from `variables`, which may hold the whole
// environment. INVALID_ARGUMENT with one line that names the variable. Pure.
absl::StatusOr<OpenIdSettings> ReadOpenIdSettings(
    const std::map<std::string, std::string>& variables);

// Whether `node` is the id of a node that was removed, or that a restore has locked out or renumbered.
// Its variables no longer count, since it will not start again to withdraw them. Pure.
bool HasLeftCluster(const v1::ListNodesResponse& cluster, const std::string& node);

// Stores the providers without contacting them, and writes nothing if they are unchanged. Call it at every
// start, also with no provider: one that came from variables is removed with its users and their keys once no
// node's variables describe it. `node` identifies this node across restarts. A provider that was added by a
// command is kept as it is, with a warning in the log. Failure: the client's; the same call completes it.
// If a provider could not be withdrawn, `retry` becomes a job that repeats that until it
// succeeds. `client` must outlive the job.
absl::Status ApplyOpenIdSettings(const OpenIdSettings& settings, const std::string& node,
                                 client::Client& client, std::unique_ptr<PeriodicJob>& retry);

// The flags that make the API server of this pod's cluster an OpenID provider
// (docs/s3/sso.md#kubernetes-service-accounts).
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
