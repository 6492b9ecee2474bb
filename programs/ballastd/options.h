// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/console/console.h"
#include "catalog/identity/access_keys.h"
#include "importer/apply/provision.h"
#include "programs/ballastd/membership/join.h"
#include "programs/ballastd/minio/conversion.h"
#include "programs/ballastd/store.h"
#include "s3/config/endpoint_flags.h"
#include "s3/config/openid_settings.h"

namespace ballast::standalone {

// What ballastd was told. Values are validated where they are used.
struct Options {
  std::vector<std::string> arguments;  // without the program's name
  StoreOptions store;
  std::vector<std::string> metadata;  // the values of --metadata
  JoinOptions join;
  s3::EndpointFlags s3;
  s3::console::ConsoleFlags console;
  client::AccessKey first_key;  // created or updated at start; what is empty is generated
  bool minio_root = false;      // first_key is MinIO's root user and password
  std::string certificate_directory;
  ConversionFlags conversion;
  std::string provision_file;
  std::shared_ptr<const apply::Document> provision;  // its content; null: none
  s3::OpenIdSettings openid;
  bool verbose = false;
  bool quiet = false;
  std::string metrics_address;       // empty: none
  std::vector<std::string> buckets;  // created if missing
  std::vector<std::string> notes;    // for the operator, about options that have no effect
  bool converted = false;            // this start has converted MinIO's data
  uint64_t memory_bytes = 0;         // for AdoptMemoryBudget
  bool ignore_clock_sync = false;
  s3::ServiceAccountFlags service_accounts;
  bool check_config = false;
  bool directory_buckets = false;                      // see CreateDirectoryBuckets
  std::map<std::string, std::string> minio_variables;  // those that have an effect
  std::set<std::string> overriding_flags;  // given, or set by a variable: stored settings yield
  std::string authorities;                 // PEM, from the directory CAs
  std::string sealing_key_wrap;
  std::string previous_kms_secret_key;
};

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

// What a start by this user would make of the arguments, with the files as they are now.
absl::StatusOr<Options> ReadOptionsAgain(const std::vector<std::string>& arguments);

// The disks that the same arguments name now, with the config file as it is now.
absl::StatusOr<std::vector<std::string>> ReadDisksAgain(const Options& options);

}  // namespace ballast::standalone
