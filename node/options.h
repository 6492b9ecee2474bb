// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/access_keys.h"
#include "gateway/s3/console/console.h"
#include "gateway/s3/endpoint_flags.h"
#include "node/join.h"
#include "node/store.h"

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
  bool verbose = false;
  std::string metrics_address;       // empty: none
  std::vector<std::string> buckets;  // created if missing
  std::vector<std::string> notes;    // for the operator, about options that have no effect
};

// Prints and exits where the command line asks for it or is wrong (exit code 2).
Options ParseOptionsOrExit(int argc, char** argv);

// The disks that the same arguments name now, with the config file as it is now.
absl::StatusOr<std::vector<std::string>> ReadDisksAgain(const Options& options);

}  // namespace ballast::standalone
