// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "client/client.h"
#include "common/cli/command_line.h"
#include "node/minio/variables.h"
#include "node/options.h"

// What MinIO does without being configured, and ballastd only after "server".

namespace ballast::standalone {

// Sets the CORS origins and the access to metrics, unless flags do, and `directory_buckets`.
void ResolveMinioDefaults(const CommandLine::Outcome& parsed, MinioVariables& variables,
                          Options& options);

// With `options.directory_buckets`, creates a bucket for each directory at the top of the disks while
// the store has no access key. So a first start that is killed repeats this, and a deleted bucket stays
// deleted. Adds to `options.notes`, and changes no file.
absl::Status CreateDirectoryBuckets(client::Client& client, Options& options);

}  // namespace ballast::standalone
