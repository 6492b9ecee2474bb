// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/cli/command_line.h"
#include "programs/ballastd/minio/variables.h"
#include "programs/ballastd/options.h"
#include "programs/ballastd/store.h"

namespace ballast::standalone {

// What MinIO's flags and variables mean for ballastd (docs/start/from_minio.md). Ballast's own settings
// take precedence. Errors are INVALID_ARGUMENT, name the setting, and quote no variable's value.

// The flags of MinIO that --help does not list. They must outlive the parsing.
class MinioFlags {
 public:
  void AddTo(FlagSet& flags);

  // The ones among `given` that have no effect.
  static std::vector<std::string> IgnoredAmong(const std::set<std::string>& given);
  const std::string& config_directory() const { return config_directory_; }

 private:
  std::string config_directory_;
  bool ignored_switch_ = false;
  std::vector<std::string> ignored_values_;
};

// Completes `options.first_key`, and sets `minio_root` and the root user of `conversion`.
absl::Status ResolveMinioKey(bool minio_form, const CommandLine::Outcome& parsed,
                             MinioVariables& variables, Options& options);

// Root access and automatic encryption. They count in any form of the command line.
absl::Status ResolveMinioProtections(MinioVariables& variables, Options& options);

// The limit and the deadline of requests, unless flags give them.
absl::Status ResolveMinioAdmission(const CommandLine::Outcome& parsed, MinioVariables& variables,
                                   Options& options);

// Turns the positional arguments into disks, with ranges expanded.
absl::Status ResolveMinioDisks(bool minio_form, MinioVariables& variables, Options& options);

// Sets the TLS files from `options.certificate_directory`, or from MinIO's default directory, and the
// authorities of the providers in `options.openid`.
absl::Status ResolveMinioCertificates(bool minio_form, const MinioFlags& flags, Options& options);

// The variables that count only after "server": addresses, region, domains and console.
absl::Status ResolveMinioServer(const CommandLine::Outcome& parsed, MinioVariables& variables,
                                Options& options);

// What MinIO does without being configured, and ballastd only after "server".

// Sets the CORS origins and the access to metrics, unless flags do, and `directory_buckets`.
void ResolveMinioDefaults(const CommandLine::Outcome& parsed, MinioVariables& variables,
                          Options& options);

// With `options.directory_buckets`, creates a bucket for each directory at the top of the disks while
// the store has no access key. So a first start that is killed repeats this, and a deleted bucket stays
// deleted. Adds to `options.notes`, and changes no file.
absl::Status CreateDirectoryBuckets(client::Client& client, Options& options);

// A node's part in the stored configuration (docs/s3/minio_admin.md#configuration).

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
