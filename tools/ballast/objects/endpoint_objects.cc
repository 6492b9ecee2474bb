// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/objects/endpoint_objects.h"

namespace ballast::client {

absl::Status RunAtEndpoint(Command& command, CliOptions& options, const VerbCode& direct) {
  if (options.verb == "replicas") return direct(command);
  return absl::FailedPreconditionError(
      "this subcommand needs --cluster; at an endpoint, use an S3 client");
}

}  // namespace ballast::client
