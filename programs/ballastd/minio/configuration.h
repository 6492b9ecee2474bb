// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "common/cli/command_line.h"
#include "programs/ballastd/minio/variables.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/store.h"
#include "s3/endpoint.h"

// A node's part in the stored configuration (docs/s3/minio_admin.md#configuration).

namespace ballast::standalone {

// Takes the variables of integrations, providers and compression, and notes which stored settings a flag
// or a variable overrides. Call it after the other variables were taken. INVALID_ARGUMENT for a bad file.
absl::Status ResolveMinioConfiguration(const CommandLine::Outcome& parsed,
                                       MinioVariables& variables, Options& options);

// Declares this node's variables early, for a conversion or provisioning that needs their services.
// CANCELLED; ApplyStoredConfiguration reports other failures.
absl::Status DeclareIntegrations(Store& store, const Options& options);

// Declares this node's variables, and applies the stored settings to the store, `options` and
// `endpoint`. A bad setting, an unreadable record or a full store only adds a note; it fails if the
// cluster does not respond. `store` outlives the endpoint.
absl::Status ApplyStoredConfiguration(Store& store, Options& options,
                                      s3::EndpointOptions& endpoint);

// Whether an administrator's restart has ended WaitForStop.
bool IsRestartRequested();

}  // namespace ballast::standalone
